package serf

import (
	"context"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/layer"
	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/resolve"
	"github.com/swimguard/memberlist/serf/internal/core"
)

// Join connects this node to a cluster, and returns how many of the addresses have answered. For
// addresses, errors and later attempts see [memberlist.Memberlist.Join].
//
// The last user events of the cluster arrive here as if they were new, unless ignoreOld is set.
//
// ignoreOld is best effort. It covers only the members that Join reaches, so old events can come
// from a member that finds this node first, or from a cluster that a restarted seed rejoins later.
// If a seed has sent events that have not spread yet, this node can also ignore the next few events
// of other members.
func (s *Serf) Join(existing []string, ignoreOld bool) (int, error) {
	return s.JoinContext(context.Background(), existing, ignoreOld)
}

// JoinContext is Join limited by ctx.
func (s *Serf) JoinContext(ctx context.Context, existing []string, ignoreOld bool) (int, error) {
	const refusal = "Serf can't Join after Leave or Shutdown"
	switch s.State() {
	case SerfLeaving, SerfLeft:
		return 0, wordedError{refusal, memberlist.ErrLeft}
	case SerfShutdown:
		return 0, wordedError{refusal, memberlist.ErrShutdown}
	}
	if err := s.joinLock.lock(ctx); err != nil {
		return 0, err
	}
	defer s.joinLock.unlock()
	began := time.Now()
	s.step(func(c *core.Core, _ time.Time) {
		c.BeginJoin(ignoreOld)
		s.seeds = slices.Concat(existing, s.seeds)
		s.seeds = s.seeds[:min(len(s.seeds), maxSeeds)]
	})
	joined, err := s.list.JoinContext(ctx, existing)
	s.step(func(c *core.Core, now time.Time) { c.EndJoin(now, began, joined, len(existing)) })
	return joined, err
}

// dial joins a former member, if the node at its address still belongs to this cluster.
func (s *Serf) dial(to core.Dial) {
	if to.FromSnapshot {
		s.log.Write(logs.SerfSnapshotJoining, to.Name, to.Addr)
	} else {
		s.log.Write(logs.SerfReconnecting, to.Name, to.Addr)
	}
	began := time.Now()
	err := layer.Of(s.list).JoinIf(s.ctx, to.Addr, to.Name, func(members []*core.Node) bool { return s.mayJoin(to.Contact, members) })
	if err == nil {
		s.step(func(c *core.Core, now time.Time) { c.Joined(now, began) })
		s.log.Write(logs.SerfRejoined, to.Name, to.Addr)
		if to.FromSnapshot {
			s.log.Write(logs.SerfSnapshotJoined, to.Name, to.Addr)
		}
	} else if s.ctx.Err() == nil {
		s.step(func(c *core.Core, _ time.Time) { c.DialFailed(to.Name) })
		s.log.Write(logs.SerfNotRejoined, to.Name, to.Addr, err)
	}
}

func (s *Serf) mayJoin(to core.Contact, table []*core.Node) bool {
	if found := read(s, func(c *core.Core) core.Recognition { return c.Recognize(to, table) }); found != core.OtherCluster {
		return found == core.Recognized
	}
	m, _ := s.member(to.Name)
	// Accept a seed even among unknown members: it may have restarted, and new nodes may have
	// joined it first. Memberlist's own reconnect would treat them as another cluster.
	if m.Status == core.Failed && s.isSeed(to.Addr) {
		return true
	}
	if m.Status != core.Alive { // another dial may have found the member meanwhile
		s.log.Write(logs.SerfOtherCluster, to.Name, to.Addr)
	}
	return false
}

const maxSeeds = 32

// isSeed reports whether an argument of Join currently resolves to addr.
func (s *Serf) isSeed(addr string) bool {
	s.mu.Lock()
	seeds := s.seeds
	s.mu.Unlock()
	listConf := s.conf.MemberlistConfig
	r := resolve.Resolver{
		Port: uint16(listConf.BindPort), ConfigPath: listConf.DNSConfigPath, System: resolve.LookupNetIP,
		FellBack: func(string, error) {},
	}
	ctx, cancel := context.WithCancel(resolve.On(s.ctx, listConf.Transport))
	defer cancel()
	var matches atomic.Bool
	resolve.NewSlots().Each(seeds, func(_ int, seed string) {
		_, found, _ := r.Resolve(ctx, seed)
		if slices.ContainsFunc(found, func(at netip.AddrPort) bool { return at.String() == addr }) {
			matches.Store(true)
			cancel()
		}
	})
	return matches.Load()
}

// nameIntervals is how many ProbeIntervals yieldName waits. Any member that lists this node under
// the disputed name pings it in that time, and this node then keeps the name.
const nameIntervals = 10

// yieldName shuts this node down if it has joined under the name of a running member. There is no
// vote, because a node that gets no answers would lose it. Memberlist supplies the evidence
// instead: a member lists the other node, the other node answers, and no member pings this one.
func (s *Serf) yieldName() {
	noticed := time.Now()
	s.sleep(s.ctx, nameIntervals*s.conf.MemberlistConfig.ProbeInterval)
	owner := s.list.Status().NameTakenBy
	if owner == "" || !read(s, func(c *core.Core) bool { return c.WasNewMember(noticed) }) {
		return
	}
	// The other node may have stopped by now, for example because this node replaces it. Read its
	// member list, without joining, to check that it still runs.
	there := false
	layer.Of(s.list).JoinIf(s.ctx, owner, s.conf.NodeName, func(members []*core.Node) bool {
		there = slices.ContainsFunc(members, func(member *core.Node) bool {
			n := (*memberlist.Node)(member)
			return n.Name == s.conf.NodeName && n.Address() == owner && n.State == memberlist.StateAlive
		})
		return false
	})
	if there {
		s.log.Write(logs.SerfNameTaken, owner, s.conf.NodeName)
		s.Shutdown()
	}
}
