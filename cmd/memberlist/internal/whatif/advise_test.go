package whatif

import (
	"flag"
	"fmt"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

var full = flag.Bool("full", false, "compare the advice with the simulator in up to 100 runs each, and for 1,000 members too")

func TestAdviceAgreesWithTheSimulator(t *testing.T) {
	const ms = time.Millisecond
	lan, wan, local := *memberlist.DefaultLANConfig(), *memberlist.DefaultWANConfig(), *memberlist.DefaultLocalConfig()
	cases := []struct {
		Cluster
		detect time.Duration
		want   string // ProbeInterval, SuspicionMult, PauseTolerance
	}{
		{Cluster{2, 0, ms, lan}, time.Minute, "1s 4 0s"},
		{Cluster{3, 0, ms, lan}, 4000 * ms, "500ms 4 0s"},
		{Cluster{10, 0, ms, local}, 4000 * ms, "1s 3 1.9s"},
		{Cluster{10, 0.01, 150 * ms, wan}, 20000 * ms, "5s 4 8.9s"},
		{Cluster{10, 0, 150 * ms, wan}, time.Minute, "5s 6 0s"},
		{Cluster{20, MaxLoss, ms, lan}, time.Minute, "1s 4 0s"},
		{Cluster{20, MaxLoss, ms, lan}, 5000 * ms, "1s 4 1.9s"},
		{Cluster{30, 0.01, ms, lan}, 1000 * ms, "250ms 4 400ms"},
		{Cluster{200, 0, ms, lan}, time.Minute, "1s 4 0s"},
		{Cluster{1000, 0.01, ms, lan}, time.Minute, "1s 4 0s"},
		{Cluster{1000, 0.01, ms, lan}, 8000 * ms, "1s 4 5.8s"},
	}
	for _, tt := range testkit.Sample(t, cases, cases[:3]) {
		c, ok := tt.Advise(tt.detect)
		p, got := c.Predict(), fmt.Sprint(c.Config.ProbeInterval, c.Config.SuspicionMult, c.Config.PauseTolerance)
		name := fmt.Sprintf("%d members, loss %v, within %v", c.Members, c.Loss, tt.detect)
		if !ok || p.Latest > tt.detect || got != tt.want {
			t.Errorf("%s: got %s, %+v; want %s", name, got, p, tt.want)
		}
		runs, within := min(20, 600/c.Members), 0
		if *full {
			runs = min(100, 10_000/c.Members)
		} else if testkit.RaceEnabled {
			continue // the race detector finds nothing, because the simulator has one goroutine
		}
		for seed := range uint64(runs) {
			silent, _ := c.Simulate(Run{Silence: 1, Lasts: p.Latest, Seed: seed})
			if silent.Silenced.Longest >= p.Earliest {
				within++
			}
			if paused, _ := c.Simulate(Run{Pause: 1, PauseFor: p.Pause, Lasts: p.Latest, Seed: seed}); paused.PausedFailed > 0 {
				t.Errorf("%s: a pause of %v was taken for a failure with the seed %d", name, p.Pause, seed)
			}
		}
		t.Logf("%s: %d of %d runs within %+v", name, within, runs, p)
		if 10*within < 9*runs {
			t.Errorf("%s: want nine of ten", name)
		}
	}
}
