package overload

import (
	"io"

	theirs "github.com/hashicorp/memberlist"

	"github.com/swimguard/memberlist"
)

// The columns of the table.
const (
	library      = "this library"
	withDelegate = "with a `Delegate`"
	original     = "v0.7.0"
)

// setup says what a child runs.
type setup struct {
	Kind  string
	Floor bool // this library without gossip, probes or periodic push/pulls
}

type member interface{ Join([]string) (int, error) }

// create returns a new member and its address.
func (s setup) create(name string, seen *tally) (member, string) {
	if s.Kind == original {
		c := theirs.DefaultLANConfig()
		c.Name, c.BindAddr, c.BindPort, c.LogOutput, c.Events = name, "127.0.0.1", 0, io.Discard, events[theirs.Node]{seen}
		list := must(theirs.Create(c))
		return list, list.LocalNode().Address()
	}
	c := memberlist.DefaultLANConfig()
	c.Name, c.BindAddr, c.BindPort, c.LogOutput, c.Events = name, "127.0.0.1", 0, io.Discard, events[memberlist.Node]{seen}
	if s.Floor {
		c.GossipInterval, c.ProbeInterval, c.PushPullInterval = 0, 0, 0
	}
	if s.Kind == withDelegate {
		c.Delegate = silent{}
	}
	list := must(memberlist.Create(c))
	return list, list.LocalNode().Address()
}

type events[Node any] struct{ seen *tally }

func (e events[Node]) NotifyJoin(*Node)  { e.seen.joined() }
func (e events[Node]) NotifyLeave(*Node) { e.seen.failed() }
func (events[Node]) NotifyUpdate(*Node)  {}

// silent has nothing to say. It raises the idle need all the same, because each gossip round has to ask a Delegate.
type silent struct{}

func (silent) NodeMeta(int) []byte             { return nil }
func (silent) NotifyMsg([]byte)                {}
func (silent) GetBroadcasts(int, int) [][]byte { return nil }
func (silent) LocalState(bool) []byte          { return nil }
func (silent) MergeRemoteState([]byte, bool)   {}
