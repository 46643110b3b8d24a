package seeds

import (
	"context"
	"time"

	"github.com/swimguard/memberlist/internal/layer"
	"github.com/swimguard/memberlist/internal/resolve"
	"github.com/swimguard/memberlist/internal/shell/joining"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wait"
)

// Three steps of a round can be slow: the source, the look-up of host names, and the join of silent
// addresses. During each of them, the node joins the other seeds that answer.

// meanwhile says how to join the addresses that answer during a slow step. A node with members
// checks only new addresses, in turns as in lookUp, because each round tries the missing ones anyway.
func (f *follower) meanwhile(ctx context.Context) joining.Meanwhile {
	members := f.list.NumMembers()
	skip := make(map[string]bool, len(f.wasMember))
	for address, wasMember := range f.wasMember {
		skip[address] = wasMember || members > 1
	}
	return joining.Meanwhile{
		Skip:       skip,
		CheckDelay: swim.Stagger(f.rng, members, joiners, joinTime),
		Join:       func(address string) { f.joinOne(ctx, address) },
	}
}

// joinOne joins an address that has answered a check.
func (f *follower) joinOne(ctx context.Context, address string) {
	f.known[address] = time.Now()
	f.joinAll(ctx, []string{address})
	if f.list.NumMembers() > 1 {
		f.declareReady()
	}
}

// ask returns the answer of the source.
func (f *follower) ask(ctx context.Context) (listed []string, err error) {
	limited, cancel := context.WithTimeout(ctx, sourceTime)
	defer cancel()
	return layer.Of(f.list).Joiner.AskSource(limited, f.meanwhile(ctx), f.source)
}

// lookUpListed returns the result of LookupSeeds.
func (f *follower) lookUpListed(ctx context.Context) (isMember map[string]bool, err error) {
	layer.Of(f.list).Joiner.JoinMeanwhile(ctx, f.meanwhile(ctx), func(ctx context.Context) {
		isMember, err = f.list.LookupSeeds(ctx, f.listed)
	})
	return isMember, err
}

// joinBatch joins batch. If the node is still alone after joinTime, it interrupts that for the
// first address of rest that answers.
func (f *follower) joinBatch(ctx context.Context, batch, rest []string) {
	if len(rest) == 0 || f.list.NumMembers() > 1 {
		f.joinAll(ctx, batch)
		return
	}
	node := layer.Of(f.list).Joiner
	attempt, giveUp := context.WithCancel(ctx)
	defer giveUp()
	found := make(chan string, 1)
	offerRest := func(ctx context.Context) {
		if wait.Sleep(ctx, joinTime) && !node.KnowsOthers() {
			resolve.Offer(ctx, rest)
			<-ctx.Done()
		}
	}
	interrupt := func(address string) {
		if attempt.Err() == nil && !node.KnowsOthers() {
			found <- address
			giveUp()
		}
	}
	go func() {
		defer close(found)
		node.JoinMeanwhile(attempt, joining.Meanwhile{Join: interrupt}, offerRest)
	}()
	f.joinAll(attempt, batch)
	giveUp()
	for address := range found {
		f.joinOne(ctx, address)
		if !node.KnowsOthers() { // a quick refusal must not displace a slow seed
			f.joinAll(ctx, batch)
		}
	}
}
