package heal

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/table"
)

// The older losses may be found, or expire, after their turn was scheduled.
func TestTurnOfOlderLossesWithoutAnyTakesARecentOne(t *testing.T) {
	p, members, now := swim.LAN(), new(table.Table), time.Unix(1_800_000_000, 0)
	h := New(&p, members, rand.New(rand.NewPCG(1, 2)))
	h.lost = []lost{{node: &swim.Node{Name: "recent"}, since: now}}
	h.olderDue, h.due = now, now.Add(time.Second)
	if got := h.NextLost(now); got == nil || got.Name != "recent" {
		t.Errorf("got %v", got)
	}
}
