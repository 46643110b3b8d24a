// Package layer connects a node with the packages above it, such as serf, broadcast, seeds and
// status. [Of] gives them what the public API lacks. Nested modules must not import this package,
// because each release would freeze it.
//
// The node calls a layer through a delegate that also has an interface of this package.
// The rules of memberlist.Delegate apply, and these:
//
//   - The methods run beside other callbacks, and TakeMessage and EndSilence while a packet is
//     read. Only Release may wait, or call code of the program.
//   - They can run before Create has returned the node to the layer.
//   - The layer must be the outermost Delegate, because a wrapper hides these methods.
//   - A new method needs an internal type, so that no program implements it by accident.
package layer

import (
	"context"
	"iter"

	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/meter"
	"github.com/swimguard/memberlist/internal/probelog"
	"github.com/swimguard/memberlist/internal/problem"
	"github.com/swimguard/memberlist/internal/shell/driver"
	"github.com/swimguard/memberlist/internal/shell/joining"
	"github.com/swimguard/memberlist/internal/shell/life"
	"github.com/swimguard/memberlist/internal/shell/pushpull"
	"github.com/swimguard/memberlist/internal/shell/report"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
	"github.com/swimguard/memberlist/internal/wait"
)

// Node is what a layer may use of a node. Any goroutine may use it, also after Shutdown.
type Node struct {
	Log      *logs.Logger
	Meter    *meter.Meter
	Problems *problem.List   // behind Status.Problems
	Joiner   *joining.Joiner // checks seeds, and knows whether the node has joined

	driver   *driver.Driver
	pushPull *pushpull.Exchanger
	life     *life.Life
}

// Handle is embedded in a Memberlist. It exports nothing, so it adds nothing to the public API.
type Handle struct{ node Node }

// NewHandle returns the Handle of the node with these parts.
func NewHandle(rep *report.Reporter, d *driver.Driver, e *pushpull.Exchanger, j *joining.Joiner, l *life.Life) Handle {
	return Handle{Node{Log: rep.Log, Meter: rep.Meter, Problems: rep.Log.Problems(), Joiner: j, driver: d, pushPull: e, life: l}}
}

func (h *Handle) forLayer() *Node { return &h.node }

// Memberlist is a *memberlist.Memberlist, which this package cannot import.
type Memberlist interface{ forLayer() *Node }

// Of returns what a layer may use of list.
func Of(list Memberlist) *Node { return list.forLayer() }

// ShareState is [pushpull.Exchanger.ShareState].
func (n *Node) ShareState() { n.pushPull.ShareState() }

// IsShutDown reports whether Shutdown has been called.
func (n *Node) IsShutDown() bool { return n.life.Closing() }

// GroupContext is [life.Life.GroupContext].
func (n *Node) GroupContext() (context.Context, context.CancelFunc) { return n.life.GroupContext() }

// FollowProbes is [driver.Driver.Follow].
func (n *Node) FollowProbes(ctx context.Context, to chan<- probelog.Ended) { n.driver.Follow(ctx, to) }

// FollowRecords is [driver.Driver.FollowRecords].
func (n *Node) FollowRecords(ctx context.Context) *wait.Latest[*swim.Node] {
	return n.driver.FollowRecords(ctx)
}

// LostMembers returns the failed members that the node still looks for, the oldest loss first, and
// the ids of the node's cluster.
func (n *Node) LostMembers() (nodes []*swim.Node, ids swim.ClusterIDs) {
	n.driver.Read(func(c *core.Core) {
		nodes = c.LostMembers()
		ids = c.ClusterIDs()
	})
	return nodes, ids
}

// List is the member list of a Memberlist.
type List[Member any] interface {
	Members() []Member
	FollowMembers(context.Context) iter.Seq2[[]Member, error]
}

// Members is list.Members, but shows suspects in spite of HideSuspicions. It does not count as a
// read by the program, which could then get a NotifyUpdate when a suspect refutes.
func Members[Member any](list List[Member]) []Member {
	for members, err := range list.FollowMembers(context.Background()) {
		if err == nil {
			return members
		}
	}
	return list.Members() // after Shutdown
}
