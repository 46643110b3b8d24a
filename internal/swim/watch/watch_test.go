package watch

import (
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

func TestSilenceCausesOneProbeInAPause(t *testing.T) {
	var h Heartbeat[any]
	for second, want := range []bool{true, false, true, false} {
		if h.MayProbe(time.Unix(int64(second), 0), 2*time.Second) != want {
			t.Errorf("at %d s: %v", second, !want)
		}
	}
}

func TestNegativeTimeoutLeavesTheDecisionToPhi(t *testing.T) {
	for timeout, want := range map[time.Duration]string{-1: "phi", 0: "timeout", time.Hour: "phi"} {
		w := Watch[any]{p: swim.WatchParams{Phi: 8, Timeout: timeout}, deviations: 1000, beat: new(Heartbeat[any])}
		if limit, by := w.limit(); by != want {
			t.Errorf("Timeout %v: %v by %s", timeout, limit, by)
		}
	}
}
