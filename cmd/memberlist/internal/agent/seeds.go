package agent

import (
	"cmp"
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/swimguard/memberlist/internal/layer"
	"github.com/swimguard/memberlist/internal/problem"
	"github.com/swimguard/memberlist/internal/resolve"
)

// liveSeeds tracks the seeds of -join, which a reload can change.
type liveSeeds struct {
	changed    chan struct{} // signalled when a reload changes -join
	unreadable atomic.Bool   // the last call of currentSeeds may have missed addresses

	// Only joinLoop uses these.
	flag  seedsFlag // -join at the last call of currentSeeds
	named []string  // the last non-empty list of addresses that -join resolved to
}

func (s *liveSeeds) signalChange() {
	select {
	case s.changed <- struct{}{}:
	default:
	}
}

func (a *Agent) hasSeeds() bool { return len(a.current.Load().join) > 0 }

// seedSource returns the source of the addresses of -join. While one lookup is slow, the addresses
// that are already known can be joined.
func (a *Agent) seedSource() resolve.Source { return resolve.Independent(a.currentSeeds) }

// currentSeeds returns the addresses of -join. It also makes the member stop trying the addresses
// that a reload has removed, because they may belong to another cluster.
func (a *Agent) currentSeeds(ctx context.Context) ([]string, error) {
	o := a.current.Load()
	s := &a.reloads.seeds
	addrs, err := o.seeds(ctx)
	s.unreadable.Store(err != nil)
	if problems := layer.Of(a.list).Problems; len(o.join) > 0 && len(addrs) == 0 && a.list.NumMembers() == 1 {
		problems.Raise("seeds", problem.JoinFailed, "-join gives no address: "+cmp.Or(err, errNoSeeds).Error(), time.Minute)
	} else {
		problems.Clear("seeds")
	}
	if !slices.Equal(s.flag, o.join) {
		if err != nil && s.named != nil {
			a.log.Warn("cannot read the addresses to join", "err", err)
			err = nil // with an error, seeds.Follow would keep the old addresses
		}
		for _, addr := range s.named {
			if !slices.Contains(addrs, addr) {
				a.list.Forget(addr)
			}
		}
	}
	s.flag = o.join
	if len(addrs) > 0 {
		s.named = addrs
	}
	return addrs, err
}

// awaitSeeds waits for a change of -join, or for timeout, which may be nil. It returns false if the
// agent ends.
func (a *Agent) awaitSeeds(timeout <-chan time.Time) bool {
	select {
	case <-a.reloads.seeds.changed:
	case <-timeout:
	case <-a.ctx.Done():
	}
	return a.ctx.Err() == nil
}
