package detect

import (
	"fmt"
	"testing"
	"time"

	"github.com/swimguard/memberlist/memberlisttest"
)

// TestSilence has nodes that hear little or nothing, and must tell whether the others are
// gone or the fault is their own. No result may be much worse than the incumbent's.
func TestSilence(t *testing.T) {
	tb := newTable(t, "scenario", "members", "system", "runs", "result, median", "worst", costHead)
	for _, tt := range []struct {
		what  string
		sizes []int
		slack time.Duration // by how much the result may exceed the incumbent's worst; single runs vary by seconds
		run   func(c *cluster) time.Duration
	}{
		{"crash of one, all UDP dropped, until all know", []int{5, 10, 32}, 5 * time.Second, crashWithoutUDP},
		{"all others crash, until the last one knows", []int{3, 10}, 2 * time.Second, func(c *cluster) time.Duration { return lastOne(c, 0) }},
		{"the same with a stray packet every 9 s", []int{10}, 5 * time.Second, func(c *cluster) time.Duration { return lastOne(c, 9*time.Second) }},
		{"one is blocked for three minutes, members that it declares dead", []int{10, 32}, 0, blocked},
	} {
		for _, n := range tt.sizes {
			if !*full && n != 10 {
				continue
			}
			var reference time.Duration
			for _, sys := range systems(incumbent, current) {
				results := each(t, pick(3, 5), func(t *testing.T, seed uint64) (r time.Duration) {
					run(t, options{sys: sys, nodes: n, seed: seed}, func(c *cluster) {
						c.startAll()
						defer tb.measure(c, time.Minute)()
						r = tt.run(c)
					})
					return r
				})
				p50, most := quantile(results, 0.5), quantile(results, 1)
				tb.row(tt.what, count(n), sys.name, count(len(results)), fmt.Sprint(p50), fmt.Sprint(most), tb.cost(tt.what+", "+count(n), sys, tb.measured()))
				if sys == incumbent {
					reference = most
				} else if reference > 0 && most > reference+tt.slack {
					t.Errorf("%s, %d members: %v, the incumbent %v", tt.what, n, most, reference)
				}
			}
		}
	}
	tb.print()
}

// crashWithoutUDP returns how long it takes until all know of a crash.
func crashWithoutUDP(c *cluster) time.Duration {
	c.network.SetFaults(memberlisttest.Faults{Latency: latency, Loss: 1})
	time.Sleep(30 * time.Second)
	start := time.Now()
	c.crash(c.nodes[1])
	took, _ := c.untilAgreed(start, 10*time.Minute)
	return took.Round(time.Second / 10)
}

// lastOne returns how long the last of all members takes to know that the others have
// crashed. A stranger sends it a packet now and then, if every is not zero.
func lastOne(c *cluster, every time.Duration) time.Duration {
	for _, n := range c.nodes[1:] {
		c.crash(n)
	}
	start := time.Now()
	stranger := c.network.Transport("stranger")
	if every > 0 {
		go func() {
			for range time.Tick(every) {
				nack := append([]byte{11, 0x81, 0xa5}, "SeqNo\x00"...)
				if _, err := stranger.WriteTo(nack, c.nodes[0].addr); err != nil {
					return
				}
			}
		}()
	}
	took, _ := c.untilAgreed(start, 10*time.Minute)
	return took.Round(time.Second / 10)
}

// blocked returns how many others a node declares dead whose packets wait for three
// minutes, as a number of seconds.
func blocked(c *cluster) time.Duration {
	dead := 0
	c.watch(func(e event) {
		if e.at == c.nodes[0] && !e.join {
			dead++
		}
	})
	c.network.Pause(c.nodes[0].name)
	time.Sleep(3 * time.Minute)
	c.watch(nil)
	return time.Duration(dead) * time.Second
}
