package memberlisttest

import (
	"encoding/binary"
	"net/netip"
	"slices"
	"sync"
	"time"
)

const (
	// DefaultInbox is how many packets can wait for a node if [Options.Inbox] is zero.
	DefaultInbox = 1024

	// Port is the port of every address that the network assigns.
	Port = 7946

	// Any stands for every node in [Network.Cut], [Network.Mend], [Network.SetLink] and
	// [Network.ResetLink]. Do not use it as the name of a node.
	Any = "*"

	acceptBacklog = 128             // streams to one node that wait in StreamCh
	maxPacket     = 65507           // payload of a UDP datagram over IPv4
	maxFlight     = 1 << 16         // packets in flight to one node
	streamWindow  = 256 << 10       // bytes written to a stream and not yet read
	maxSegment    = 16 << 10        // bytes of a stream that arrive together
	maxBacklog    = 2 * time.Second // longest wait of a packet because of Faults.Bandwidth
	assignable    = 254 << 16       // addresses in 10.0.0.0/8 whose last byte is 1 to 254
)

// Options configure a [Network]. The zero value is a network without faults.
type Options struct {
	// Seed determines which packets are lost, duplicated and delayed: the package
	// documentation says how far a run can be repeated. Every value is valid, also zero.
	Seed uint64

	// Faults are the faults of every link until [Network.SetFaults] or [Network.SetLink]
	// changes them.
	Faults Faults

	// Inbox is how many packets can wait until a node reads them. Further packets are
	// dropped and counted in Drops.Inbox. Inbox also limits how many packets wait in each
	// direction while a node is paused. Zero or less means [DefaultInbox].
	Inbox int

	// Tap, if not nil, is called with every packet before the network drops or delivers
	// it. from and to are the names of the nodes. Packets to an address that no node has
	// ever had are left out.
	//
	// Tap runs on the goroutine that sends the packet, so several calls can run at once.
	// It must not block, and must not keep or change the packet. It may call any method
	// of the Network.
	Tap func(from, to string, packet []byte)
}

// Network connects nodes in memory. [New] makes one, and [Network.Transport] adds a node.
// All methods may be called from any goroutine, and only DialContext blocks.
//
// A Network that is used inside a testing/synctest bubble must be made in that bubble.
type Network struct {
	seed  uint64
	inbox int
	tap   func(from, to string, packet []byte)

	outside *Host // the Host from which Network.DialContext dials

	mu       sync.Mutex // never held while waiting
	topology topology
	links    map[linkKey]*link
	live     map[netip.AddrPort]*Transport // running nodes, and listeners of Hosts
	names    map[netip.AddrPort]string     // the latest node at each address
	last     map[string]netip.AddrPort     // the latest address of each name
	inFaults map[string]bool               // every node name that a fault method has been given
	hosts    map[*Host]bool                // the hosts that are still open
	conns    []*conn                       // open ends of streams, oldest first
	changed  broadcast                     // signalled when nodes or faults change
	assigned int
	ports    uint16 // number of ephemeral ports assigned so far
	closed   bool
}

// New returns a network without nodes.
func New(opts Options) *Network {
	if opts.Inbox <= 0 {
		opts.Inbox = DefaultInbox
	}
	n := &Network{
		seed:     opts.Seed,
		inbox:    opts.Inbox,
		tap:      opts.Tap,
		topology: topology{faults: opts.Faults.valid()},
		links:    make(map[linkKey]*link),
		live:     make(map[netip.AddrPort]*Transport),
		names:    make(map[netip.AddrPort]string),
		inFaults: make(map[string]bool),
		last:     make(map[string]netip.AddrPort),
		hosts:    make(map[*Host]bool),
	}
	n.outside = n.newHost(outsider, outsiderIP)
	return n
}

// Transport adds a node and returns its transport, for the Transport field of the node's
// memberlist.Config. The name should be the Config.Name, because [Network.Cut],
// [Network.Pause] and the other methods refer to the node by this name.
//
// The first node gets the address 10.0.0.1:7946, the second 10.0.0.2:7946, and so on. A
// name whose transport has been shut down gets its latest address again, like a process
// that restarts; use [Network.TransportAt] for another address. Two running nodes may
// have the same name, to test name conflicts. They have different addresses and share
// their faults.
//
// After [Network.Close] the returned transport is shut down already.
func (n *Network) Transport(name string) *Transport {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.connect(name, n.addrFor(name))
}

// reserve assigns the address that the next Transport of this name will get, and returns it.
func (n *Network) reserve(name string) netip.AddrPort {
	n.mu.Lock()
	defer n.mu.Unlock()
	addr := n.addrFor(name)
	n.names[addr] = name
	n.last[name] = addr
	return addr
}

// addrFor returns the latest address of a name if that is free, or else a new one. n.mu is held.
func (n *Network) addrFor(name string) netip.AddrPort {
	addr, known := n.last[name]
	if !known || n.live[addr] != nil {
		return n.unusedAddr()
	}
	return addr
}

// TransportAt is [Network.Transport] for a node at this address. If addr is the zero
// AddrPort, the node gets an address that no node has had.
//
// The error is a *net.OpError. It wraps syscall.EADDRINUSE if a running node has the
// address, and syscall.EADDRNOTAVAIL if other nodes could not reach it: the IP is missing
// or unspecified, or the port is zero.
func (n *Network) TransportAt(name string, addr netip.AddrPort) (*Transport, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if addr == (netip.AddrPort{}) {
		return n.connect(name, n.unusedAddr()), nil
	}
	addr = unmap(addr)
	if !addr.IsValid() || addr.Addr().IsUnspecified() || addr.Port() == 0 {
		return nil, listenError(addr, errAddrNotAvailable)
	}
	if n.live[addr] != nil {
		return nil, listenError(addr, errAddrInUse)
	}
	return n.connect(name, addr), nil
}

// connect adds a node at a free address. n.mu is held.
func (n *Network) connect(name string, addr netip.AddrPort) *Transport {
	t := newTransport(n, name, addr)
	if n.closed {
		t.closed = true
		return t
	}
	n.live[addr] = t
	n.names[addr] = name
	n.last[name] = addr
	n.changed.signal()
	return t
}

// unusedAddr returns an address that no node has had. Once all 16 million addresses have been
// assigned, it reuses one that no running node has. n.mu is held.
func (n *Network) unusedAddr() netip.AddrPort {
	for {
		i := n.assigned % assignable
		fresh := n.assigned < assignable
		n.assigned++
		var ip [4]byte
		binary.BigEndian.PutUint32(ip[:], 10<<24|uint32(i/254)<<8|uint32(i%254+1))
		addr := netip.AddrPortFrom(netip.AddrFrom4(ip), Port)
		_, used := n.names[addr]
		reusable := !fresh && n.live[addr] == nil
		if !used || reusable {
			return addr
		}
	}
}

// Close shuts down the transports and hosts of all nodes, and of all nodes that are added later.
// Calls that are blocked in a stream or in dialing return an error. After Close the
// network has no timers and no goroutines. Close does not shut down a Memberlist; call
// its Shutdown too. Close may be called more than once.
func (n *Network) Close() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.closed = true
	for h := range n.hosts {
		h.shut(time.Now())
	}
	for _, t := range n.live {
		t.shut(time.Now())
	}
}

// change calls f under the lock to change the topology. It then applies the change to all streams,
// and wakes the goroutines that wait in a read or a dial.
func (n *Network) change(f func(now time.Time)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	now := time.Now()
	f(now)
	for _, c := range n.conns {
		c.in.applyTopology(now)
		c.in.changed.signal()
	}
	n.changed.signal()
}

// forget removes a closed connection from n.conns. n.mu is held.
func (n *Network) forget(c *conn) {
	if i := slices.Index(n.conns, c); i >= 0 {
		n.conns = slices.Delete(n.conns, i, i+1)
	}
}

// await waits until b is signalled or the deadline has passed. A zero deadline never
// passes. n.mu is held before and after, but not during the wait: a goroutine that waits
// for a mutex would stop the virtual time of a synctest bubble.
func (n *Network) await(b *broadcast, deadline time.Time) {
	woken := b.wait()
	n.mu.Unlock()
	defer n.mu.Lock()
	if deadline.IsZero() {
		<-woken
		return
	}
	timer := time.NewTimer(time.Until(deadline))
	defer timer.Stop()
	select {
	case <-woken:
	case <-timer.C:
	}
}

// broadcast is a condition variable based on a channel: signal wakes all goroutines that wait.
// Network.mu guards it.
type broadcast struct{ ch chan struct{} }

func (b *broadcast) wait() <-chan struct{} {
	if b.ch == nil {
		b.ch = make(chan struct{})
	}
	return b.ch
}

func (b *broadcast) signal() {
	if b.ch != nil {
		close(b.ch)
		b.ch = nil
	}
}

// earliest returns the earlier of two deadlines. A zero deadline never passes.
func earliest(a, b time.Time) time.Time {
	if a.IsZero() || (!b.IsZero() && b.Before(a)) {
		return b
	}
	return a
}

func unmap(addr netip.AddrPort) netip.AddrPort {
	return netip.AddrPortFrom(addr.Addr().Unmap(), addr.Port())
}
