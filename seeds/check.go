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

// A node cannot rely on other members to join an address, because their sources may not name it.
// So outside its turn, a node checks whether the address answers. Unlike a join, a check sends
// no user state, and the seed has nothing to merge.
//
// Each member checks a missing seed in each round. Among 200 that is about 12 connections a second,
// and a frozen seed finds them all waiting when it resumes. If the seed answers but refuses joins,
// each member also tries a join that often.

// toCheck returns up to atOnce of the missing addresses that are not among own, beginning with
// those whose last check is oldest.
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
// members at once, so most of them wait for some seconds, and find that another one has joined it.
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
