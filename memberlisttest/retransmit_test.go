package memberlisttest_test

import (
	"errors"
	"math"
	"os"
	"testing"
	"time"

	"github.com/swimguard/memberlist/memberlisttest"
)

// halving checks that half of the calls of f take the first time, a quarter the second, and so on.
func halving(t *testing.T, f func(), times ...time.Duration) {
	t.Helper()
	const calls = 2000
	shares := map[time.Duration]float64{}
	for range calls {
		start := time.Now()
		f()
		shares[time.Since(start)] += 1.0 / calls
	}
	for i, d := range times {
		if want := math.Pow(0.5, float64(i+1)); math.Abs(shares[d]-want) > 0.04 {
			t.Errorf("%.3f of the calls took %v, want %.3f", shares[d], d, want)
		}
	}
}

func TestStreamLossDelaysDials(t *testing.T) {
	for _, lossy := range []string{"a", "b"} {
		bubble(t, memberlisttest.Options{}, func(t *testing.T, n *network) {
			a, b := n.Transport("a"), n.Transport("b")
			n.SetLink(lossy, memberlisttest.Any, faults{StreamLoss: 0.5})
			halving(t, func() {
				c, err := a.DialTimeout(b.Addr(), 0)
				if err != nil {
					t.Fatal(err)
				}
				c.Close()
				(<-b.StreamCh()).Close()
			}, 0, time.Second, 3*time.Second, 7*time.Second)
		})
	}
}

func TestStreamLossStallsWrites(t *testing.T) {
	bubble(t, memberlisttest.Options{Faults: faults{StreamLoss: 0.5}}, func(t *testing.T, n *network) {
		near, far := streamPair(t, n)
		halving(t, func() {
			write(t, near, "ping")
			read(t, far, "ping")
		}, 0, 200*time.Millisecond, 600*time.Millisecond, 1400*time.Millisecond)
	})
}

func TestStreamLossEndsWithTheRepair(t *testing.T) {
	for _, loss := range []float64{1 - 1e-12, 1, 7} {
		bubble(t, memberlisttest.Options{}, func(t *testing.T, n *network) {
			near, far := streamPair(t, n)
			n.SetFaults(faults{StreamLoss: loss})
			if _, err := n.Transport("c").DialTimeout(far.LocalAddr().String(), time.Minute); !errors.Is(err, os.ErrDeadlineExceeded) {
				t.Errorf("dial with a loss of %v: %v", loss, err)
			}
			start := time.Now()
			write(t, near, "in ")
			write(t, near, "order")
			time.AfterFunc(time.Hour, func() { n.SetFaults(faults{}) })
			read(t, far, "in order")
			within(t, start, time.Hour)
		})
	}
}
