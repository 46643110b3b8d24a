package memberlist

import (
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"unsafe"

	"github.com/swimguard/memberlist/internal/swim"
)

// internal/swim/core/state.go decides which state a member is in.

// Node describes a node as it was at one moment. A Node that the library has handed out
// never changes: it may be kept, and read from any goroutine. Programs must not write to
// it, nor to the bytes of Addr and Meta.
type Node struct {
	Name string // unique in the cluster, compared byte by byte
	Addr net.IP // 4 or 16 bytes; both forms of an IPv4 address are the same address
	Port uint16 // of packets and streams
	Meta []byte // what Delegate.NodeMeta returned there; nil or empty if nothing

	// State is what this node believes: StateAlive or StateSuspect for members, and
	// StateDead or StateLeft in EventDelegate.NotifyLeave. In MergeDelegate.NotifyMerge it
	// is what the other side believes. In AliveDelegate.NotifyAlive it is always StateAlive.
	State NodeStateType

	PMin uint8 // oldest protocol version that the node understands
	PMax uint8 // newest
	PCur uint8 // the one it speaks

	DMin uint8 // the same for its Delegate
	DMax uint8
	DCur uint8
}

// Address returns Addr and Port in the form of net.JoinHostPort, such as
// "10.0.0.1:7946" or "[fd00::1]:7946".
func (n *Node) Address() string { return (*swim.Node)(n).Address() }

// FullAddress returns Address together with the name.
func (n *Node) FullAddress() Address { return Address{Addr: n.Address(), Name: n.Name} }

// String returns the name.
func (n *Node) String() string { return n.Name }

// NodeStateType is what a node believes about another one.
type NodeStateType = swim.State

// The states travel in push/pull messages and are never renumbered.
const (
	// StateAlive is a member that is not suspected.
	StateAlive NodeStateType = iota
	// StateSuspect is a member that failed a probe and may still refute.
	StateSuspect
	// StateDead is a former member that was found to have failed.
	StateDead
	// StateLeft is a former member that said that it leaves.
	StateLeft
)

// Address says where to send a packet or stream, and to which node.
type Address struct {
	// Addr is a host and port in the form of net.JoinHostPort, or another text
	// that the Transport understands.
	Addr string
	// Name is the name of the node there, empty if it is not known. Transports
	// may route by it; see Config.RequireNodeNames.
	Name string
}

// String returns "name (addr)", or addr alone if there is no name.
func (a *Address) String() string {
	if a.Name != "" {
		return a.Name + " (" + a.Addr + ")"
	}
	return a.Addr
}

// published returns the part of a record that users see, without a copy. The conversion
// stops compiling when the fields of the two types differ.
func published(r *swim.Record) *Node { return (*Node)(&r.Node) }

// The build fails when a limit of the protocol differs from the exported one.
var (
	_ [0]struct{} = [MetaMaxSize - swim.MaxMeta]struct{}{}
	_ [0]struct{} = [ProtocolVersionMin - swim.OldestProtocol]struct{}{}
	_ [0]struct{} = [ProtocolVersionMax - swim.NewestProtocol]struct{}{}
	_ [0]struct{} = [StateLeft - swim.Left]struct{}{}
)

// view is the list that Members copies. A change appears in it after the EventDelegate
// has been told, so it can be older than the table of the protocol.
type view struct {
	count atomic.Int64 // len(roster.Nodes)

	mu     sync.Mutex // leaf; held for one copy of the list at most
	roster swim.Roster
}

// publish lets a notice change the list: see swim.Roster.Publish.
func (v *view) publish(n *swim.Notice) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.roster.Publish(n.Was, n.Node, rand.IntN)
	v.count.Store(int64(len(v.roster.Nodes)))
}

// reserve allocates room for a list of n nodes.
func (v *view) reserve(n int) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.roster.Reserve(n)
}

// members returns a slice that belongs to the caller.
func (v *view) members() []*Node {
	for {
		// Allocate before locking, so that a reader never makes the protocol
		// wait for the garbage collector.
		out := make([]*Node, v.count.Load())
		v.mu.Lock()
		if n := len(v.roster.Nodes); n <= len(out) {
			// The same conversion as in published, for the whole list at once.
			copy(out, *(*[]*Node)(unsafe.Pointer(&v.roster.Nodes)))
			v.mu.Unlock()
			return out[:n:n]
		}
		v.mu.Unlock()
	}
}
