package sim

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
)

// Result is the outcome of a Case.
type Result struct {
	Err  error  // the first violation of a rule; nil if all rules held
	Rule string // the name of that rule; has no meaning if Err is nil

	Events uint64
	Lasted time.Duration
	// Components is 1, plus the number of groups of nodes that were still cut off from their
	// cluster when each group agreed.
	Components int
	Healed     time.Duration // from the end of the faults until each component agreed
	Joined     time.Duration // from joining the components until all nodes agreed
	Deaths     int           // how often a running node that was not leaving was reported gone
	Hash       uint64        // hash of all events: two runs with the same hash are the same
}

// Run runs c until the first violation of a rule. trace may be nil. After the faults have ended,
// each component (a group of nodes that know each other) must agree on its members, and then the
// whole cluster:
//
//	start ── faults ── Ends ── each component agrees ── and still does ── all agree ── idle
func (c *Case) Run(trace *Trace) (r Result) {
	if trace == nil {
		trace = new(Trace)
	}
	link := LocalLink
	link.Loss = c.Loss
	cluster := New(Options{Nodes: c.Nodes, Clusters: c.Clusters, Seed: c.Seed, Link: link, Params: c.configure, Zone: c.zone(), Check: true, Trace: trace})
	cluster.OnNotice = func(n *Node, x swim.Notice) {
		if other := cluster.named(n, x.Node.Name); x.Kind == swim.NoticeLeave && other.up && !other.leaving {
			r.Deaths++
			cluster.checkDeath(c, n, other, x.Node)
		}
	}
	cluster.StartAll()
	for _, f := range c.Faults {
		cluster.Schedule(f)
	}
	cluster.Run(c.Ends)
	cluster.endFaults()
	if live := cluster.live(); len(live) > 0 {
		r.Rule, r.Err = c.checkRecovery(cluster, &live[0].Params, &r)
	}
	if cluster.err != nil {
		r.Rule, r.Err = cluster.rule, cluster.err
	}
	r.Events = cluster.Net.Stats().Events
	r.Lasted = cluster.Net.Now()
	r.Hash = trace.hash
	return r
}

const (
	// agreeLimit is how many push/pull intervals a component may take to agree after the faults
	// have ended.
	agreeLimit = 20

	// healLimit is how many times HealInterval separated groups of nodes may take to reconnect.
	healLimit = 10
)

// checkRecovery checks that a cluster recovers after its faults have ended. It returns the name of
// a violated rule, and the violation.
func (c *Case) checkRecovery(cluster *Cluster, p *swim.Params, r *Result) (rule string, err error) {
	agree := func(limit time.Duration) bool {
		return cluster.RunUntil(limit, p.ProbeInterval, func() bool { return cluster.Disagreement() == "" })
	}
	old := oldUpdateTime(p, c.Nodes)
	limit := agreeLimit*p.PushPullInterval + old
	for _, wait := range []time.Duration{0, old} {
		cluster.Run(wait)
		if !cluster.RunUntil(limit, p.ProbeInterval, func() bool { return cluster.componentsDisagree() == "" }) {
			return "component", fmt.Errorf("at %v, %v after the faults ended: %s", cluster.Net.Now(), cluster.Net.Now()-c.Ends, cluster.componentsDisagree())
		}
		if wait == 0 {
			r.Healed = cluster.Net.Now() - c.Ends
		}
	}

	// Find the components that are separate from the first one of their cluster. They are joined to
	// it below.
	components := cluster.components()
	first := map[int]*Node{}
	var apart []*Node
	for _, nodes := range components {
		if n := nodes[0]; first[n.cluster] == nil {
			first[n.cluster] = n
		} else {
			apart = append(apart, n)
		}
	}
	r.Components = 1 + len(apart)
	if r.Components > 1 && c.heals(p) && !agree(healLimit*p.HealInterval) {
		return "heal", fmt.Errorf("at %v, %d components have not found each other in %v", cluster.Net.Now(), r.Components, healLimit*p.HealInterval)
	}
	start := cluster.Net.Now()
	for _, n := range apart {
		cluster.join(n, first[n.cluster])
	}
	if !agree(limit) {
		return "join", fmt.Errorf("at %v, %v after %d components joined: %s", cluster.Net.Now(), cluster.Net.Now()-start, r.Components, cluster.Disagreement())
	}
	r.Joined = cluster.Net.Now() - start

	deaths := r.Deaths
	cluster.Run(time.Minute)
	if r.Deaths > deaths {
		return "peace", errors.New("a death in a cluster left in peace")
	}
	if d := cluster.Disagreement(); d != "" {
		return "lasting", errors.New("agreement did not last: " + d)
	}
	return "quiet", cluster.checkRest()
}

// oldUpdateTime returns how long suspicions, final probes and old addresses can still have an
// effect after the faults have ended.
func oldUpdateTime(p *swim.Params, nodes int) time.Duration {
	_, _, longest := p.SuspicionTimes(nodes)
	return longest*(1+core.MaxSpared) + time.Duration(p.AwarenessMax)*p.ProbeInterval + p.GossipToDead + 10*time.Second
}

// heals reports whether components must find each other without a join. For that, nodes must
// reconnect to failed members and not forget them, and no fault may end a process. Faults that
// forge messages are excluded too: during a partition a forged leave cannot be refuted, and nodes
// do not reconnect to members that have left.
func (c *Case) heals(p *swim.Params) bool {
	return p.HealInterval > 0 && c.Settings["healfor"] == "" &&
		!slices.ContainsFunc(c.Faults, func(f Fault) bool {
			return endings[f.Verb] != nil || slices.Contains([]string{"rival", "forge", "lie"}, f.Verb)
		})
}

// componentsDisagree is like Disagreement, but compares each node only with its own component.
func (c *Cluster) componentsDisagree() string { return c.firstDisagreement(c.components()) }

// checkRest returns an error if a node still has work or an operation pending.
func (c *Cluster) checkRest() error {
	for _, n := range c.live() {
		if err := n.Core.CheckRest(); err != nil {
			return fmt.Errorf("%s %w", n.Name, err)
		}
	}
	for t := range c.waits {
		if t.node.up && t.node.generation == t.generation {
			return fmt.Errorf("%s still waits for ticket %d", t.node.Name, t.ticket)
		}
	}
	return nil
}
