package seeds

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/resolve"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wait"
)

// In each round, only a few members join a seed that is missing from the cluster. But a node cannot
// rely on the others, because their sources may not list that seed. So a node that does not join
// the seed in this round checks whether it answers, and joins if it does. A check is cheaper than a
// join: it sends no user state, and the seed has nothing to merge.
//
// Each member checks a missing seed in each round. With 200 members that is about 12 connections a
// second, and a frozen seed finds them all waiting when it resumes. If the seed answers but refuses
// joins, each member also tries a join that often.

// toCheck returns up to atOnce missing IP addresses to check, the least recently checked first. It
// leaves out those in own, which this node joins in this round anyway.
func (f *follower) toCheck(missing, own []string) []string {
	maps.DeleteFunc(f.checked, func(address string, _ time.Time) bool {
		return f.known[address].IsZero() // a member has the address, or the source has dropped it
	})
	rest := slices.DeleteFunc(slices.Clone(missing), func(address string) bool {
		return resolve.IsName(address) || slices.Contains(own, address)
	})
	slices.SortStableFunc(rest, func(a, b string) int { return f.checked[a].Compare(f.checked[b]) })
	rest = rest[:min(len(rest), atOnce)]
	for _, address := range rest {
		f.checked[address] = time.Now()
	}
	return rest
}

// joinAnswered joins the addresses that have answered a check. A seed that was frozen answers many
// members at once. So most members first wait for a few seconds, and skip the join if the seed has
// become a member meanwhile.
func (f *follower) joinAnswered(ctx context.Context, answered []string) error {
	if len(answered) == 0 {
		return nil
	}
	if !wait.Sleep(ctx, swim.Stagger(f.rng, f.list.NumMembers(), 1, joinTime)) {
		return context.Cause(ctx)
	}
	isMember, err := f.lookUpListed(ctx)
	if err != nil {
		return err
	}
	f.joinAll(ctx, slices.DeleteFunc(answered, func(address string) bool {
		member, named := isMember[address]
		return member || !named
	}))
	return nil
}
