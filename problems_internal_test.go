package memberlist

import (
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/internal/problem"
	"github.com/swimguard/memberlist/internal/shell/report"
	"github.com/swimguard/memberlist/internal/swim/core"
)

func TestSilentSeedIsMissingOnlyWhenItIsOverdue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		seed := netip.MustParseAddrPort("10.0.0.1:7946")
		c := &core.Condition{Listed: map[netip.AddrPort]bool{seed: false}}
		e := examination{examiner: examiner{report: new(report.Reporter)}}
		e.report.Seeds.List(c.Listed)
		e.report.Seeds.Tried(seed, "i/o timeout")
		e.seeds(c)
		if len(e.signs) > 0 {
			t.Fatalf("at once: %v", e.signs)
		}
		time.Sleep(9 * time.Minute)
		e.seeds(c)
		if len(e.signs) != 1 || e.signs[0].Kind != problem.SeedMissing {
			t.Errorf("after 9 minutes: %v", e.signs)
		}
	})
}
