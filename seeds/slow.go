package seeds

import (
	"context"
	"time"

	"github.com/swimguard/memberlist/internal/peek"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wait"
)

// Three steps of a round can be slow: the source, the look-up of host names, and the join of silent
// addresses. During each of them, the node joins the other seeds that answer.

// meanwhile calls work. If that is slow, the node joins the offered addresses that answer. Members
// take turns, as in lookUp and joinAnswered.
func (f *follower) meanwhile(ctx context.Context, work func(offer func([]string))) {
	members := f.list.NumMembers()
	peek.SeedsOf(f.list).JoinMeanwhile(ctx, peek.Meanwhile{
		Work:       work,
		Skip:       f.wasMember,
		CheckDelay: swim.Stagger(f.rng, members, joiners, joinTime),
		JoinDelay:  swim.Stagger(f.rng, members, 1, joinTime),
		Join: func(address string) {
			f.joinOne(ctx, address)
		},
	})
}

// joinOne joins an address that has answered a check.
func (f *follower) joinOne(ctx context.Context, address string) {
	f.known[address] = time.Now()
	f.joinAll(ctx, []string{address})
	if f.list.NumMembers() > 1 {
		f.readiness.declare()
	}
}

// ask returns the answer of the source.
func (f *follower) ask(ctx context.Context) (listed []string, err error) {
	limited, cancel := context.WithTimeout(ctx, sourceTime)
	defer cancel()
	f.meanwhile(ctx, func(offer func([]string)) {
		listed, err = f.asker.Ask(limited, f.source, offer)
	})
	return listed, err
}

// lookUpListed returns the result of LookupSeeds.
func (f *follower) lookUpListed(ctx context.Context) (isMember map[string]bool, err error) {
	f.meanwhile(ctx, func(offer func([]string)) {
		offer(f.listed)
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
	node := peek.SeedsOf(f.list)
	attempt, giveUp := context.WithCancel(ctx)
	defer giveUp()
	found := make(chan string, 1)
	go func() {
		defer close(found)
		node.JoinMeanwhile(attempt, peek.Meanwhile{
			Work: func(offer func([]string)) {
				if wait.Sleep(attempt, joinTime) && !node.KnowsOthers() {
					offer(rest)
					<-attempt.Done()
				}
			},
			Join: func(address string) {
				if attempt.Err() == nil && !node.KnowsOthers() {
					found <- address
					giveUp()
				}
			},
		})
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
