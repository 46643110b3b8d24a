package swim

import (
	"net/netip"
	"slices"
	"strconv"

	"github.com/swimguard/memberlist/internal/wire"
)

// Entry is a snapshot of one member of the member list.
type Entry struct {
	Node        *Record
	Incarnation uint32
}

// Wire returns the entry in the wire format. Its byte slices point into room or into the immutable
// Node, and must not be modified.
func (r Entry) Wire(room *Versions) wire.NodeState {
	n := r.Node
	return wire.NodeState{
		Name: wire.Bytes(n.Name), Addr: n.Addr, Port: n.Port, Meta: n.Meta,
		Incarnation: r.Incarnation, State: int(n.State), Vsn: n.Versions(room),
	}
}

// SyncStep is the next message that one side of a delta sync sends. If Sync.Kind is zero, that side
// sends nothing.
type SyncStep struct {
	Sync    wire.Sync
	Entries []Entry
	Cluster ClusterIDs
}

// Ending says how a delta sync (a push/pull of only the differences) has ended.
type Ending uint8

const (
	Unfinished   Ending = iota // the sync continues, or the connection has failed
	Synced                     // both sides have received all states that differ
	TooDifferent               // the whole member lists must be exchanged instead
	WholeTable                 // the listener has no delta sync, and has sent its whole list
)

// Seed is an address that the program gave to Join.
type Seed struct {
	Arg      string         // as the program wrote it
	Addr     netip.AddrPort // invalid if Arg has a host name, or leads to a load balancer
	Answered bool           // another node has answered there
}

// PeerInfo is what a peer has reported in a push/pull in which this node sent no members. This node
// uses it to decide whether the peer belongs to its cluster.
type PeerInfo struct {
	At      Endpoint // the address that was dialed
	Cluster []byte   // the peer's cluster ids, from the header of the push/pull
	Members int      // the length of the peer's member list
	States  []wire.NodeState
}

// Itself returns the peer's entry about itself, or nil if that cannot be identified. Nodes of this
// library, which have a cluster id, send their own entry first.
func (s *PeerInfo) Itself() *wire.NodeState {
	if len(s.States) > 0 && (len(s.Cluster) > 0 || s.Members == 1) {
		return &s.States[0]
	}
	for i := range s.States {
		if r := &s.States[i]; AddrPort(r.Addr, r.Port) == s.At.Addr && State(r.State) < Dead {
			return r
		}
	}
	return nil
}

// HasLeft reports whether the peer has left its cluster, so that a join cannot make it a member.
func (s *PeerInfo) HasLeft() bool {
	if itself := s.Itself(); itself != nil {
		return State(itself.State) == Left
	}
	return slices.ContainsFunc(s.States, func(r wire.NodeState) bool {
		return AddrPort(r.Addr, r.Port) == s.At.Addr && State(r.State) == Left
	})
}

// Names returns the names of the peer's alive and suspect members, for a log line.
func (s *PeerInfo) Names() string {
	var seen NameList
	for i := range s.States {
		if State(s.States[i].State) < Dead {
			seen.Add(string(s.States[i].Name[:min(len(s.States[i].Name), 64)]))
		}
	}
	seen.n += max(0, s.Members-len(s.States))
	return seen.String()
}

// NameList collects names for a log line, which shows the first few.
type NameList struct {
	first string
	n     int
}

const maxNames = 5

func (l *NameList) Add(name string) {
	l.n++
	if l.n == 1 {
		l.first = name
	} else if l.n <= maxNames {
		l.first += ", " + name
	}
}

// Len returns how many names were added.
func (l *NameList) Len() int { return l.n }

func (l *NameList) String() string {
	if l.n > maxNames {
		return l.first + " and " + strconv.Itoa(l.n-maxNames) + " more"
	}
	return l.first
}
