package reconcile

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/table"
)

// reconcilerOf returns the Reconciler of a table with n members.
func reconcilerOf(n int, now time.Time) Reconciler {
	members := new(table.Table)
	for i := range n {
		members.Insert(&swim.Record{Node: swim.Node{Name: fmt.Sprint("m", i)}}, 1, now)
	}
	return New(new(swim.LAN()), members, rand.New(rand.NewPCG(4, 4)))
}

// TestDelayBetweenPushPulls has the examples of the scaling of PushPullInterval.
func TestDelayBetweenPushPulls(t *testing.T) {
	for n, times := range map[int]time.Duration{1: 1, 32: 1, 33: 2, 64: 2, 65: 3, 128: 3, 129: 4, 256: 4, 1000: 6} {
		r := reconcilerOf(n, time.Unix(0, 0))
		if got := r.Interval(); got != times*30*time.Second {
			t.Errorf("%d members: %v, want %d intervals", n, got, times)
		}
	}
}

func TestGravesAreBounded(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	r := reconcilerOf(maxTombstones+100, now)
	for _, m := range r.table.All() {
		r.AddTombstone(now.Add(time.Minute), m.Name(), m.Incarnation())
	}
	r.forgetTombstones(now.Add(tombstoneTime))
	if len(r.tombstones) != maxTombstones {
		t.Errorf("%d tombstones", len(r.tombstones))
	}
	r.Begin(now.Add(2*tombstoneTime), false)
	if r.tombstones != nil {
		t.Errorf("%d tombstones after their time", len(r.tombstones))
	}
}
