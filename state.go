package memberlist

import (
	"context"
	"iter"
	"net"
	"unsafe"

	"github.com/swimguard/memberlist/internal/shell/driver"
	"github.com/swimguard/memberlist/internal/shell/inbox"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
)

// This file has the public view of the members. Their state changes are decided in
// internal/swim/core/state.go and the state_*.go files beside it.

// Node describes a node as it was at one moment. A Node that the library has handed out
// never changes: it may be kept, and read from any goroutine. Programs must not write to
// it, nor to the bytes of Addr and Meta.
type Node struct {
	Name string // unique in the cluster, compared byte by byte
	Addr net.IP // 4 or 16 bytes; both forms of an IPv4 address are the same address
	Port uint16 // of UDP and TCP
	Meta []byte // from Config.Meta, SetMeta or Delegate.NodeMeta there; nil or empty if nothing

	// State is what this node believes: StateAlive or StateSuspect for members, and
	// StateDead or StateLeft in EventDelegate.NotifyLeave. In MergeDelegate.NotifyMerge it
	// is what the other side believes. In AliveDelegate.NotifyAlive it is always StateAlive.
	// See also Config.HideSuspicions.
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

// Address says where a Transport sends a packet or opens a stream, and to which node.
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

// published returns the Node inside a record as the public type, without a copy. The conversion
// stops compiling if the fields of Node and swim.Node ever differ.
func published(r *swim.Record) *Node { return (*Node)(&r.Node) }

// asNodes converts a slice that the caller owns to the public type, without a copy. That is safe
// because Node and swim.Node have the same fields, which the conversion in published checks.
func asNodes(nodes []*swim.Node) []*Node { return *(*[]*Node)(unsafe.Pointer(&nodes)) }

// The build fails if one of these exported constants differs from its counterpart in package swim.
var (
	_ [0]struct{} = [MetaMaxSize - swim.MaxMeta]struct{}{}
	_ [0]struct{} = [ProtocolVersionMin - swim.OldestProtocol]struct{}{}
	_ [0]struct{} = [ProtocolVersionMax - swim.NewestProtocol]struct{}{}
	_ [0]struct{} = [StateLeft - swim.Left]struct{}{}
)

// RunningMembers returns the members that are alive or suspect for this node, in no order. Unlike
// Members, it includes those that are hidden: by Config.FlapHold, by Config.ConfirmNewcomers, or
// because they lose most packets. Use Members to assign work, and RunningMembers for what must
// reach every process, such as a key or a message.
//
// RunningMembers never waits for the network or for callbacks, so it can be ahead of the events. It
// causes no event, and shows suspects in spite of Config.HideSuspicions. The slice belongs to the
// caller, but the nodes must not be modified.
//
// A hidden member changes without an event. To notice that cheaply, call ViewHash first, and keep
// the list while the hash stays the same. Only the State of its nodes can then be out of date.
func (m *Memberlist) RunningMembers() []*Node { return asNodes(m.driver.Running()) }

// ViewHash returns a hash of the members that are alive or suspect for this node. Nodes with the
// same hash have the same members, with the same addresses, metadata and incarnations. So a cluster
// in which all nodes report one hash agrees on its members. After a change the hashes differ until
// the update has reached every member.
//
// The hash also covers protocol versions. It does not cover suspicions, keys or the user state. It
// can differ from what Members shows: it is ahead while events wait, and it includes members that
// Config.FlapHold or Config.ConfirmNewcomers hides, or that lose most packets.
//
// The hash is the same on every platform. It is not cryptographic: a member can make two different
// views hash alike. ViewHash never waits for the network or for callbacks.
func (m *Memberlist) ViewHash() uint64 {
	return driver.Get(m.driver, (*core.Core).ViewHash)
}

// Subscribe returns the members now and all events from now on, without a gap:
//
//	members, events := list.Subscribe(ctx)
//	for event, err := range events {
//		if err != nil {
//			return err
//		}
//		...
//	}
//
// The loop waits for events until the program leaves it, or until it gets an error:
//
//   - the cause of ctx, when ctx has ended
//   - ErrShutdown, after all events before Shutdown
//   - ErrFellBehind, if the loop is too slow. Subscribe again, and begin with the new members.
//     At least a thousand events may wait, and in larger clusters as many as it takes for all
//     members to join or leave at once.
//
// Each subscription has its own events, which can be looped over once. End ctx if the loop may
// never begin, because the events wait for it.
//
// An event comes when Members shows the change. Subscribe never waits, and an event callback
// may call it. But the callback must not wait for the loop, because no event comes before the
// callback returns. The nodes in members are shared, as those of Members, and must not be
// modified.
func (m *Memberlist) Subscribe(ctx context.Context) (members []*Node, events iter.Seq2[NodeEvent, error]) {
	nodes, changes := m.inbox.Subscribe(ctx)
	return asNodes(nodes), func(yield func(NodeEvent, error) bool) {
		changes(func(e inbox.Event, err error) bool {
			event := NodeEvent{Node: (*Node)(e.Node)}
			if err == nil {
				event.Event = eventTypes[e.Kind]
			}
			return yield(event, err)
		})
	}
}

// FollowMembers yields the result of Members now, and again after each change. Unlike the events of
// Subscribe, that includes a member that becomes suspect, and one that refutes, also with
// Config.HideSuspicions:
//
//	for members, err := range list.FollowMembers(ctx) {
//		if err != nil {
//			return err
//		}
//		...
//	}
//
// A slow loop gets the newest list, so it never falls behind, and may skip a state. Two successive
// lists may be equal. The last iteration yields an error: the cause of ctx, or ErrShutdown. An
// event callback must not wait for the loop.
func (m *Memberlist) FollowMembers(ctx context.Context) iter.Seq2[[]*Node, error] {
	return func(yield func([]*Node, error) bool) {
		if err := m.inbox.Follow(ctx, func(nodes []*swim.Node) bool { return yield(asNodes(nodes), nil) }); err != nil {
			yield(nil, err)
		}
	}
}

var eventTypes = [...]NodeEventType{swim.NoticeJoin: NodeJoin, swim.NoticeLeave: NodeLeave, swim.NoticeUpdate: NodeUpdate}
