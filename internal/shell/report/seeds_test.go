package report_test

import (
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/internal/shell/report"
)

// A pod that ends slowly loses its address at last, while DNS caches still have it.
func TestSilenceOfASeedCountsFromItsLastAnswer(t *testing.T) {
	at := netip.MustParseAddrPort("10.1.0.1:7946")
	listed := map[netip.AddrPort]bool{at: false}
	for _, tt := range []struct {
		failure      string
		ending, want time.Duration
	}{
		{"connection refused", 3 * time.Minute, 90 * time.Second},
		{"", 3 * time.Minute, 90 * time.Second},
		{"connection refused", 9 * time.Minute, time.Minute},
		{"i/o timeout", time.Minute, 30 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			var s report.Seeds
			s.List(listed)
			time.Sleep(tt.ending)
			s.Tried(at, tt.failure)
			time.Sleep(tt.want - time.Second)
			for _, overdue := range []bool{false, true} {
				time.Sleep(time.Second)
				s.List(listed)
				s.Tried(at, "i/o timeout")
				if got := s.Absence(listed); got.Overdue != overdue {
					t.Errorf("%q for %v, then silence: %+v", tt.failure, tt.ending, got)
				}
			}
		})
	}
}
