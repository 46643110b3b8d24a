package seeds

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/wait"
)

func TestOnReady(t *testing.T) {
	const never = time.Hour
	down := errors.New("no such host")
	for name, tt := range map[string]struct {
		listed []int // node 0 is the new one, 1 runs, 2 is down, 3 has another label, and 4 is cut off
		err    error
		later  []int // what the source names after 30 s
		want   time.Duration
	}{
		"a peer runs":                {listed: []int{0, 1, 2}},
		"a peer runs, one is silent": {listed: []int{0, 1, 4}},
		"the first replica":          {listed: []int{0}},
		"no seeds":                   {},
		"DNS has old addresses":      {listed: []int{2}, later: []int{0, 1}, want: 30 * time.Second},
		"DNS has no name yet":        {err: down, later: []int{0}, want: 30 * time.Second},
		"DNS lists only ready pods":  {err: down, want: time.Minute},
		"the others are lost":        {listed: []int{0, 2, 4}, want: time.Minute},
		"its only seed is down":      {listed: []int{2}, want: never},
		"a seed refuses it":          {listed: []int{0, 2, 3}, want: never},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.start(1)
				w.start(3, func(c *memberlist.Config) { c.Label = "other" })
				w.start(4)
				w.network.Partition([]string{"n4"})
				var seeds changing
				list := func(nodes []int, err error) {
					var found []string
					for _, i := range nodes {
						found = append(found, addressOf(i))
					}
					seeds.set(found, err)
				}
				list(tt.listed, tt.err)
				var calls, after atomic.Int64
				after.Store(int64(never))
				began := time.Now()
				w.follow(w.start(0), seeds.source, OnReady(func() {
					calls.Add(1)
					after.Store(int64(time.Since(began)))
				}))
				time.Sleep(30 * time.Second)
				if tt.later != nil {
					list(tt.later, nil)
				}
				time.Sleep(3 * time.Minute)
				const round = 12 * time.Second // with a dial that times out
				if got := time.Duration(after.Load()); got < tt.want || got > tt.want+round || calls.Load() > 1 {
					t.Errorf("ready after %v, with %d calls; want %v", got, calls.Load(), tt.want)
				}
			})
		})
	}
}

func TestOnReadyTriesEachAddressFirst(t *testing.T) {
	inWorld(t, func(w *world) {
		const others = 100
		var seeds changing
		seeds.set(addresses(0, 1+others), nil)
		tried := map[string]bool{}
		timeOut := func(ctx context.Context, addresses []string) (int, error) {
			for _, address := range addresses {
				tried[address] = true
			}
			wait.Sleep(ctx, 10*time.Second)
			return 0, context.DeadlineExceeded
		}
		ctx, cancel := context.WithTimeout(context.Background(), 3*time.Minute)
		defer cancel()
		got := 0
		Follow(ctx, w.start(0), seeds.source, JoinWith(timeOut), OnReady(func() { got = len(tried) }))
		if got != others {
			t.Errorf("ready after %d of %d addresses", got, others)
		}
	})
}
