package swim

import (
	"math/rand/v2"
	"testing"
	"time"
)

func TestHowManyActDoesNotDependOnTheClusterSize(t *testing.T) {
	const few, runs = 4, 200
	for _, way := range []struct {
		name string
		wait func(*rand.Rand, int, int, time.Duration) time.Duration
		want []float64 // nodes that have acted after 0, 1 and 2 s
	}{
		{"Stagger", Stagger, []float64{4, 8, 16}},
		{"Spread", Spread, []float64{4, 5, 6}},
	} {
		for _, crowd := range []int{3, 33, 200, 1000} {
			rng := rand.New(rand.NewPCG(1, uint64(crowd)))
			for seconds, want := range way.want {
				want, acted := min(want, float64(crowd)), 0.0
				for range runs * crowd {
					if way.wait(rng, crowd, few, time.Second) <= time.Duration(seconds)*time.Second {
						acted += 1.0 / runs
					}
				}
				if acted < 0.85*want || acted > 1.15*want {
					t.Errorf("%s: %.1f of %d have acted after %d s, want %v", way.name, acted, crowd, seconds, want)
				}
			}
		}
	}
}
