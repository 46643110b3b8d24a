package detect

import (
	"testing"
	"time"

	"github.com/swimguard/memberlist/memberlisttest"
)

// TestSilence has nodes that hear little or nothing, and must tell whether the others are
// gone or the fault is their own. No result may be much worse than that of v0.7.0.
func TestSilence(t *testing.T) {
	sideBySide(t)
	for _, tt := range []struct {
		what  string
		slack time.Duration // by how much the result may exceed the worst of v0.7.0; single runs vary by seconds
		runs  int
		run   func(c *cluster) time.Duration
	}{
		{"crash of one, all UDP dropped, until all know", 5 * time.Second, runs(3, 5), crashWithoutUDP},
		{"all others crash, until the last one knows", 2 * time.Second, runs(3, 5), func(c *cluster) time.Duration { return lastOne(c, 0) }},
		// In both libraries the order of probes decides between times that are 8 s apart, and the long ones are rare.
		// Only many runs compare the worst with the worst.
		{"the same with a stray packet every 9 s", 5 * time.Second, runs(60, 60), func(c *cluster) time.Duration { return lastOne(c, 9*time.Second) }},
		{"one is blocked for three minutes, members that it declares dead", 0, runs(3, 5), blocked},
	} {
		us, them := both(t, options{nodes: 10}, tt.runs, func(c *cluster, r *outcome) {
			c.startAll()
			defer c.measure(&r.loads, time.Minute)()
			r.took = append(r.took, tt.run(c))
		})
		row(t, tt.what, us.took, them.took)
		compareTraffic(t, tt.what, us.loads, them.loads)
		if us.took.most() > them.took.most()+tt.slack {
			t.Errorf("%s: worse than v0.7.0", tt.what)
		}
	}
}

// crashWithoutUDP returns how long it takes until all know of a crash.
func crashWithoutUDP(c *cluster) time.Duration {
	c.network.SetFaults(memberlisttest.Faults{Latency: latency, Loss: 1})
	time.Sleep(30 * time.Second)
	start := time.Now()
	c.crash(c.nodes[1])
	return c.untilAgreed(start, 10*time.Minute)
}

// lastOne returns how long the last of all members takes to know that the others have
// crashed. A non-member sends it a packet now and then, if every is not zero.
func lastOne(c *cluster, every time.Duration) time.Duration {
	for _, n := range c.nodes[1:] {
		c.crash(n)
	}
	start := time.Now()
	nonMember := c.network.Transport("stranger")
	if every > 0 {
		go func() {
			for range time.Tick(every) {
				nack := append([]byte{11, 0x81, 0xa5}, "SeqNo\x00"...)
				if _, err := nonMember.WriteTo(nack, c.nodes[0].addr); err != nil {
					return
				}
			}
		}()
	}
	return c.untilAgreed(start, 10*time.Minute)
}

// blocked holds a node's packets back for three minutes. It returns how many members the node
// declares dead, as a number of seconds.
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
