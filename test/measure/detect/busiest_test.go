package detect

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/test/internal/target"
)

// inbound is what the others send to one member, including what is lost, and the calls of its LocalState.
type inbound struct{ packets, connections, states uint64 }

func (in inbound) String() string {
	return fmt.Sprintf("%d / %d / %d", in.packets, in.connections, in.states)
}

// trouble is a fault of one member. play returns when it has ended.
type trouble struct {
	name     string
	member   int  // 0 is the seed of all
	measured bool // the others measure its packet loss
	play     func(c *cluster, name string)
}

var troubles = []trouble{
	{"is stopped for 20 s", 1, false, func(c *cluster, name string) { c.stopFor(name, 20*time.Second) }},
	{"is the seed, and stopped for 20 s", 0, false, func(c *cluster, name string) { c.stopFor(name, 20*time.Second) }},
	{"loses 70 %", 1, true, func(c *cluster, name string) {
		bad := memberlisttest.Faults{Latency: latency, Loss: 0.7, StreamLoss: 0.7}
		c.network.SetLink(name, memberlisttest.Any, bad)
		c.network.SetLink(memberlisttest.Any, name, bad)
		time.Sleep(40 * time.Second)
		c.network.ResetLink(name, memberlisttest.Any)
		c.network.ResetLink(memberlisttest.Any, name)
	}},
	{"runs for 10 ms in 3 s", 1, true, func(c *cluster, name string) {
		for end := time.Now().Add(40 * time.Second); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
			c.stopFor(name, time.Duration(c.rng.ExpFloat64()*float64(3*time.Second)))
		}
	}},
}

func (c *cluster) stopFor(name string, d time.Duration) {
	c.network.Pause(name)
	time.Sleep(d)
	c.network.Resume(name)
}

// busiestSecond raises most to what the member gets in any second of the fault, and of the 10 s after it.
func (tr trouble) busiestSecond(c *cluster, most *inbound) {
	const perSecond = 10
	faulty := c.nodes[tr.member]
	var states atomic.Uint64
	c.traffic = func(n *node) traffic {
		if n != faulty {
			return traffic{}
		}
		return traffic{localState: func() { states.Add(1) }}
	}
	c.startAll()
	time.Sleep(10 * time.Second)
	var over atomic.Bool
	go func() {
		tr.play(c, faulty.name)
		time.Sleep(10 * time.Second)
		over.Store(true)
	}()
	for samples := []inbound(nil); !over.Load(); time.Sleep(time.Second / perSecond) {
		stats := c.network.StatsTo(faulty.name)
		now := inbound{stats.Sent, stats.Dials, states.Load()}
		samples = append(samples, now)
		before := samples[max(0, len(samples)-1-perSecond)]
		most.packets = max(most.packets, now.packets-before.packets)
		most.connections = max(most.connections, now.connections-before.connections)
		most.states = max(most.states, now.states-before.states)
	}
}

func TestBusiestMember(t *testing.T) {
	head(t, "UDP packets / TCP connections / full state exchanges", current.name, incumbent.name)
	for _, size := range sized([]int{50}, []int{50, 200}) {
		for _, tr := range troubles {
			o := options{nodes: size}
			us := repeat(t, wired, o, runs(1, 1), tr.busiestSecond)
			var them any = "with -full"
			if *full {
				them = repeat(t, incumbent, o, runs(1, 1), tr.busiestSecond)
			}
			what := fmt.Sprintf("one of %d %s", size, tr.name)
			row(t, what, us, them)
			limit := inbound{100 + 2*uint64(size), 40, 8}
			if tr.measured { // see docs/limits.md
				limit.packets = max(limit.packets, 600)
			}
			if us.packets > limit.packets || us.connections > limit.connections || us.states > limit.states {
				target.Missed(t, what, limit, us)
			}
		}
	}
}
