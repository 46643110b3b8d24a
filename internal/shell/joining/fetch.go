package joining

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/shell/driver"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wait"
)

const (
	fetchDelay = 2 * time.Second // for the program's own join to get an answer
	fetchFrom  = 3               // members
)

// fetchStates stands in for the join of a node that others have found first, because its seeds are
// down or it has none. It joins a few members, one at a time, because large states share the link.
// If that fails, the wait for their states only ends later.
func (j *Joiner) fetchStates() {
	ctx := j.life.Context()
	select {
	case <-j.states.Listed():
	case <-ctx.Done():
	}
	linkIsFree := func() bool { return !j.states.Merges() || !j.states.Collects() }
	if !wait.Sleep(ctx, fetchDelay) || !wait.Until(ctx, linkIsFree) {
		return
	}
	// A program that selects the members for push/pulls may forbid any of them.
	if j.readiness.joined.Load() || j.states.HasAnswer() || !j.states.Collects() || j.pushPull.Selects() {
		return
	}
	defer j.states.BeginJoin()()
	isSelf := func(n *swim.Node) bool { return n.Name == j.driver.Name() }
	members := slices.DeleteFunc(j.driver.Running(), isSelf)
	var chosen []swim.Endpoint
	for _, i := range rand.Perm(len(members))[:min(len(members), fetchFrom)] {
		chosen = append(chosen, driver.NodeEndpoint(members[i]))
	}
	for a := range j.checkAll(ctx, chosen) {
		hasLeft := !slices.ContainsFunc(j.driver.Running(), isSelf)
		if hasLeft || !j.states.Collects() {
			return
		}
		// By now, a node of another cluster may have the address.
		if a.err == nil && slices.ContainsFunc(j.pushPull.AsNodes(a.table), isSelf) {
			j.joinAt(ctx, 0, chosen[a.index])
		}
	}
}
