package sim

import (
	"net/netip"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
	"github.com/swimguard/memberlist/internal/wire"
)

// deltaSync is the state of a delta sync: a push/pull in which two cores exchange only the
// differences of their member lists, in several steps. A simnet stream carries only one request and
// one response, so each further step costs a TCP handshake, unlike in a real delta sync.
type deltaSync struct {
	dialer, listener   core.DeltaSync
	listenerGeneration int
	step               swim.SyncStep // the message in flight; its entries are in stream.states
}

const ruleDeltaSync = "comparison"

// setStep stores step as the message in flight, and returns its length in bytes.
func (s *stream) setStep(step swim.SyncStep) int {
	s.deltaSync.step = step
	s.states = wireStates(s.states[:0], step.Entries)
	size := len(wire.PushPullHeader{Nodes: len(s.states), Cluster: step.Cluster, Sync: step.Sync.Append(nil)}.Append(nil))
	for i := range s.states {
		size += s.states[i].Len()
	}
	return size
}

// syncStepArrived handles a message of a delta sync that has reached n.
func (c *Cluster) syncStepArrived(n *Node, id uint64, s *stream) {
	delta, in := s.deltaSync, s.deltaSync.step
	side := &delta.dialer
	from := s.to.Addr()
	at := s.to
	s.answered = !s.answered
	if s.answered {
		side = &delta.listener
		from = s.opener.addr().Addr()
		at = netip.AddrPort{}
		if in.Sync.Kind == wire.SyncHello {
			delta.listenerGeneration = n.generation
		} else if delta.listenerGeneration != n.generation {
			c.Net.Abort(n.i, id)
			return
		}
	}
	out, err := n.Core.Reconciler().Respond(side, &in.Sync, in.Cluster)
	if err != nil {
		c.fail(n, ruleDeltaSync, err)
	}
	n.Core.MarkStale(c.now(n), out.Entries)
	if in.Sync.Kind == wire.SyncGive || in.Sync.Kind == wire.SyncLast {
		if at.IsValid() {
			n.Core.ReadOwnName(c.now(n), at, s.states)
		}
		origin, _ := n.Core.BeginMerge(from, false, nil, len(s.states))
		n.Core.Merge(c.now(n), origin.Partial(), s.states)
	}
	switch {
	case s.answered:
		c.Net.Respond(n.i, id, s.setStep(out))
	case out.Sync.Kind != 0 && c.at(s.to) != nil:
		c.Net.Open(n.i, c.at(s.to).i, id, s.setStep(out), s.deadline)
	case side.Ended == swim.TooDifferent:
		n.Core.Reconciler().DeltaSyncEnded(side)
		delete(c.streams, id)
		c.open(&stream{opener: n, dial: s.dial, name: s.name}, c.at(s.to), streamTimeout)
	default:
		n.Core.Reconciler().DeltaSyncEnded(side)
		c.endStream(id, side.Ended == swim.Synced)
	}
}
