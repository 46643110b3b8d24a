package pushpull

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/backport"
	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/shell/driver"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
	"github.com/swimguard/memberlist/internal/wire"
)

// validate returns an error if the other node's state must not be merged: this node is
// compatible with no living member in it, or the MergeDelegate refuses it, or it belongs to
// another cluster. The delegate is asked in joins only, and only joins make one cluster of
// two.
func (e *Exchanger) validate(remote *Remote) (err error) {
	remote.batches(false, func(states []wire.NodeState) bool {
		var ok bool
		var why *swim.Mismatch
		e.driver.Read(func(s *core.Core) { ok, why = s.Compatible(states) })
		if ok {
			err = nil
		} else if err == nil && why != nil {
			err = e.settings.VersionError(why)
		}
		return !ok
	})
	if err != nil {
		return err
	}
	if !remote.Join {
		return e.checkCluster(remote)
	}
	if err := e.validateIdentity(remote); err != nil {
		return err
	}
	return e.program.NotifyMerge(func() []*swim.Node { return e.AsNodes(remote) })
}

// validateIdentity returns an error if this node would refuse the other node of a join, which comes first in its table.
func (e *Exchanger) validateIdentity(remote *Remote) (err error) {
	if e.identity != nil {
		remote.batches(false, func(states []wire.NodeState) bool {
			err = e.identity.CheckJoin(backport.New(states[0].Alive()))
			return false
		})
	}
	return err
}

// checkCluster returns an error if the state is that of another cluster.
func (e *Exchanger) checkCluster(remote *Remote) error {
	ours := remote.count() == 0
	remote.batches(false, func(states []wire.NodeState) bool {
		e.driver.Read(func(s *core.Core) { ours = s.MayMerge(remote.cluster, remote.host, remote.count(), states) })
		return !ours
	})
	if ours {
		return nil
	}
	if remote.Asked {
		e.driver.Step(func(s *core.Core, now time.Time) { s.RefusedMerge(now, remote.from) })
	}
	return reason.ErrOtherCluster
}

// ReportMerger logs some members of a cluster that becomes one with this node's cluster. It logs
// nothing if the two tables have a member in common: this node has heard of the others by gossip,
// or both nodes have joined through v0.7.0, which passes on no cluster id.
func (e *Exchanger) ReportMerger(remote *Remote) {
	members := make(map[string]*swim.Node)
	for _, n := range e.driver.Running() {
		members[n.Name] = n
	}
	common := func(s wire.NodeState) bool {
		n := members[string(s.Name)]
		return n != nil && n.Addr.Equal(s.Addr) && n.Port == e.portOf(s.Port)
	}
	names, apart := "", true
	remote.batches(false, func(states []wire.NodeState) bool {
		if names == "" { // one batch has enough names for a line
			names = (&swim.PeerInfo{States: states}).Names()
		}
		apart = !slices.ContainsFunc(states, common)
		return apart
	})
	if apart && names != "" {
		e.report.Log.Write(logs.Merged, names)
	}
}

// Merge merges the other node's table. When it returns, the events of the merge are in the queue.
func (e *Exchanger) Merge(remote *Remote) {
	var origin core.Origin
	var members int
	var two bool
	var ownPart []swim.Endpoint
	e.driver.Step(func(s *core.Core, now time.Time) {
		origin, members = s.BeginMerge(remote.host, remote.Asked && remote.Join, remote.sample, remote.count())
		two = s.Reconciler().MergeClusterIDs(remote.cluster, remote.count())
		if two {
			ownPart = s.OwnPart(now)
		}
	})
	if remote.partial {
		origin = origin.Partial()
	}
	if two {
		e.ReportMerger(remote)
		e.merger.Store(newMerger(e.driver.Running()))
	}
	e.inbox.Reserve(members)
	remote.sample = nil // or it would keep the frame in memory until the merge is over
	asked := e.program.Screens()
	own := remote.Join || remote.Asked
	var alive wire.Alive // one for all records, because the call of the program makes it escape
	remote.batches(true, func(states []wire.NodeState) bool {
		if e.identity != nil {
			states = e.identity.CheckStates(origin, states, remote.Asked, own)
			own = false
		}
		states = slices.DeleteFunc(states, func(state wire.NodeState) bool {
			if !asked || swim.State(state.State) != swim.Alive {
				return false
			}
			alive = state.Alive()
			why, err := e.program.Admit(&alive)
			if err != nil {
				e.report.Refused(why, string(alive.Node), err)
			}
			return err != nil
		})
		e.driver.Step(func(s *core.Core, now time.Time) {
			if remote.Asked {
				s.ReadOwnName(now, remote.from, states)
			}
			s.Merge(now, origin, states)
		})
		return true
	})
	remote.nodes = nil
	e.recordMerge()
	if len(ownPart) > 0 {
		e.driver.Step(func(s *core.Core, now time.Time) { s.SyncAfterMerger(now, ownPart) })
	}
}

// portOf returns the port of a member that announces port. 0 means Config.BindPort.
func (e *Exchanger) portOf(port uint16) uint16 {
	if port == 0 {
		return e.settings.Port()
	}
	return port
}

// recordMerge follows the last part of a merge. The first one that leaves this node with another member is its join.
func (e *Exchanger) recordMerge() {
	if e.firstMerge.Load() == nil && !driver.Get(e.driver, (*core.Core).Alone) {
		e.firstMerge.CompareAndSwap(nil, backport.New(e.inbox.Delivered()))
	}
}

// HasMerged reports whether the events of this node's join have been delivered.
func (e *Exchanger) HasMerged() bool {
	delivered := e.firstMerge.Load()
	return delivered != nil && (*delivered)()
}
