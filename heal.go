package memberlist

import (
	"context"
	"errors"
	"math/rand/v2"
	"net/netip"
	"time"

	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/resolve"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// A node searches for lost members, and for the addresses given to Join. The protocol decides when
// to try each (internal/swim/heal.go and heal_seeds.go); this file opens the streams.

// dialLost exchanges tables with a lost member that has answered a ping, if it still
// belongs to this cluster.
func (m *Memberlist) dialLost(d swim.Dial) (notifyUser func(), ok bool) {
	if !m.recognize(d, d.To) {
		return nil, false
	}
	notifyUser, err := m.dialPushPull(d.To, true)
	if err != nil {
		m.notFound(d, d.To, err)
	}
	return notifyUser, err == nil
}

// dialSeed tries to join one address that Join was given. ok says whether another node there
// is a member now.
func (m *Memberlist) dialSeed(d swim.Dial) (notifyUser func(), ok bool) {
	found, err := m.resolve(m.ctx, d.To.Host)
	if err != nil {
		m.notFound(d, nil, err)
		return nil, false
	}
	known := map[netip.AddrPort]bool{}
	for _, n := range m.Members() {
		known[nodeEndpoint(n).Addr] = true
	}
	self := nodeEndpoint(m.LocalNode()).Addr
	tries := 0
	for _, i := range rand.Perm(len(found)) {
		to := found[i]
		if to.Addr == self {
			continue
		}
		if known[to.Addr] {
			m.noteJoin(nil)
			ok = true
			continue
		}
		if tries++; tries > seedTries || d.Peek && !m.recognize(d, to) {
			continue
		}
		notifyUser, err := m.dialPushPull(to, true)
		if err == nil {
			m.noteJoin(nil)
			return notifyUser, true
		}
		m.notFound(d, to, err)
	}
	return nil, ok
}

// seedTries is how many addresses of one host name are tried in one attempt, because each
// can take three times TCPTimeout.
const seedTries = 8

// readTable asks a node for its table, without telling it of any member. The other node merges
// nothing: it gets an empty table in a push/pull that is not a join.
func (m *Memberlist) readTable(ctx context.Context, at swim.Endpoint) (*remoteState, error) {
	return m.askState(ctx, at, func() streamMessage {
		m.mu.Lock()
		defer m.mu.Unlock()
		return (&tableState{cluster: m.swim.ClusterIDs()}).message()
	}, nil)
}

// recognize lets the protocol decide whether a node belongs to this cluster.
func (m *Memberlist) recognize(d swim.Dial, at swim.Endpoint) (ours bool) {
	remote, err := m.readTable(m.ctx, at)
	if err != nil {
		m.notFound(d, at, err)
		return false
	}
	seen := swim.Sighting{At: at, Cluster: remote.cluster, Members: remote.count()}
	remote.batches(false, func(states []wire.NodeState) bool {
		seen.States = states
		return false // the first ones are enough to recognize a cluster
	})
	m.step(func(s *swim.Core, now time.Time) { ours = s.Recognize(now, d.ID, &seen) })
	return ours
}

// notFound logs why an attempt has failed. at is the address, or nil if there is none.
func (m *Memberlist) notFound(d swim.Dial, at any, err error) {
	switch {
	case m.closing.Load():
	case d.Kind != swim.DialSeed, d.Peek && !m.alone(): // a node that has members does not need an old seed
		m.log.Write(logs.JoinFailed, at, err)
	default:
		m.noteJoin([]error{&JoinFailure{Address: d.To.Host, Unresolved: at == nil, Err: err}})
		text, advice := explain(err)
		if e, ok := errors.AsType[*reason.Error](err); ok { // of tlstransport or quictransport
			advice = e.Reason.Advice()
		}
		if at == nil {
			advice = "Check the name and DNS."
		}
		m.log.Write(logs.NotJoined, d.To.Host, text, advice, at)
	}
}

// rememberSeeds keeps the arguments of a Join for later attempts.
func (m *Memberlist) rememberSeeds(args []string, answered []bool) {
	var seeds []swim.Seed
	for i, arg := range args {
		if addr, err := resolve.IPAddress(arg, uint16(m.config.BindPort)); err == nil {
			seeds = append(seeds, swim.Seed{Arg: arg, Addr: addr, Answered: answered[i]})
		}
	}
	if len(seeds) > 0 {
		m.step(func(s *swim.Core, now time.Time) { s.RememberSeeds(now, seeds) })
	}
}

// Forget ends the search for a member that failed, or for an address that was given to
// Join. This node no longer tries to find it (see HealInterval), but accepts it when it joins by
// itself. Forget reports whether this node was looking for it. Other members go on looking. It
// never waits.
func (m *Memberlist) Forget(name string) (found bool) {
	m.step(func(s *swim.Core, now time.Time) { found = s.Forget(name) })
	return found
}

// ForgetMember is Forget for a name that comes from the network. It never takes name for an
// argument of Join, because an attacker can invent a member with such a name.
func (m *Memberlist) ForgetMember(name string) (found bool) {
	m.step(func(s *swim.Core, now time.Time) { found = s.ForgetMember(name) })
	return found
}
