package swim

import (
	"bytes"
	"net"
	"net/netip"
	"strconv"
	"unsafe"

	"github.com/swimguard/memberlist/internal/wire"
)

// State is the state in which a node lists a member.
type State int

// The states travel in push/pull messages and are never renumbered.
const (
	Alive State = iota
	Suspect
	Dead
	Left
)

func (s State) String() string {
	if s < Alive || s > Left {
		return "State(" + strconv.Itoa(int(s)) + ")"
	}
	return [...]string{"alive", "suspect", "dead", "left"}[s]
}

// The oldest and the newest version of the protocol that this package speaks.
const (
	OldestProtocol = 1
	NewestProtocol = 5
)

// Node describes a member at one moment. It has the same fields as memberlist.Node, which
// users see, so that a pointer to one can be converted to the other.
type Node struct {
	Name string
	Addr net.IP
	Port uint16
	Meta []byte

	State State

	// The lowest, the highest and the present version: of the protocol (P), and of what
	// the Delegate speaks (D).
	PMin uint8
	PMax uint8
	PCur uint8

	DMin uint8
	DMax uint8
	DCur uint8
}

func (n *Node) Gone() bool { return n.State >= Dead }

// AddrPort returns where the node listens, in canonical form.
func (n *Node) AddrPort() netip.AddrPort { return AddrPort(n.Addr, n.Port) }

func (n *Node) Endpoint() Endpoint { return Endpoint{Addr: n.AddrPort(), Name: n.Name} }

// ReadsChecksum reports whether packets for the node may have a checksum, which needs protocol
// version 5.
func (n *Node) ReadsChecksum() bool { return n.PMax >= 5 }

// Address returns Addr and Port in the form of net.JoinHostPort.
func (n *Node) Address() string {
	addr, ok := netip.AddrFromSlice(n.Addr)
	if !ok {
		return net.JoinHostPort(n.Addr.String(), strconv.Itoa(int(n.Port)))
	}
	var buf [len("[ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff]:65535")]byte
	return string(netip.AddrPortFrom(addr.Unmap(), n.Port).AppendTo(buf[:0]))
}

// Vsn returns the six version bytes as they are sent. They are the fields PMin to DCur,
// which lie next to each other in this order.
func (n *Node) Vsn() []byte { return (*[6]byte)(unsafe.Pointer(&n.PMin))[:] }

// AliveMessage returns the message that announces n. The message shares memory with n.
func (n *Node) AliveMessage(incarnation uint32, vsn []byte) wire.Alive {
	return wire.Alive{Incarnation: incarnation, Node: wire.Bytes(n.Name), Addr: n.Addr, Port: n.Port, Meta: n.Meta, Vsn: vsn}
}

// SetVersions sets the six version fields. It does nothing if vsn is shorter.
func (n *Node) SetVersions(vsn []byte) {
	if len(vsn) >= 6 {
		copy(n.Vsn(), vsn)
	}
}

// Record is a Node plus the fields that only the protocol needs. Once it is published, it is
// immutable, except that the Roster changes its position. The extra fields cost no memory: a Node
// takes 88 bytes, and Go allocates 96 for it.
type Record struct {
	Node
	ip       [net.IPv4len]byte // where Addr points for IPv4; this saves an allocation
	Flags    uint8             // the KnownFlags that the member has announced
	position [3]byte           // index in the Roster plus 1, little-endian; read with Position
}

// Copy returns a copy that is in no Roster, and may be changed until it is published.
func (r *Record) Copy() *Record { return r.WithAddr(r.Addr) }

// WithAddr returns a copy with another address.
func (r *Record) WithAddr(addr []byte) *Record {
	c := &Record{Node: r.Node, Flags: r.Flags}
	if len(addr) == net.IPv4len {
		c.ip = [net.IPv4len]byte(addr)
		c.Addr = c.ip[:]
	} else {
		c.Addr = bytes.Clone(addr)
	}
	return c
}

// AddrPort returns an address in canonical form: the 4 and the 16 bytes of an IPv4
// address give the same result. It is invalid if ip has any other length.
func AddrPort(ip []byte, port uint16) netip.AddrPort {
	if len(ip) == net.IPv4len {
		return netip.AddrPortFrom(netip.AddrFrom4([net.IPv4len]byte(ip)), port)
	}
	addr, ok := netip.AddrFromSlice(ip)
	if !ok {
		return netip.AddrPort{}
	}
	return netip.AddrPortFrom(addr.Unmap(), port)
}
