//go:build !race

package sim

import (
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/test/testkit"
)

// The survivors lack CPU time just when others die. An overloaded node probes rarely, and must still notice soon that
// it has CPU time again.
func TestProtectionEndsWithTheOverload(t *testing.T) {
	testkit.Slow(t)
	const nodes, victims = 100, 5
	idle := idleCores(nodes)
	for _, tt := range []struct {
		how  string
		end  func(*Cluster, *Node)
		most time.Duration
	}{
		{"killed", (*Cluster).kill, 25 * time.Second},  // gossip that has gathered, a recovery, and a probe of a victim: 9, 12 and 3 s
		{"silent", (*Cluster).crash, 30 * time.Second}, // the suspicions may begin only after the overload
	} {
		for seed := range uint64(runsOf(2, 20)) {
			c := warmCluster(nodes, seed, LocalLink, nil)
			c.limitCPU(idle / 20)
			c.Run(10 * time.Second)
			const rest = 10 * time.Second // of the overload
			c.After(rest, func() { c.limitCPU(0) })
			took := c.untilAllKnow(t, tt.end, c.randomNodes(victims)) - rest
			t.Logf("%s, seed %d: all know %v after the overload", tt.how, seed, took)
			if took > tt.most {
				t.Errorf("%s, seed %d: the dead are listed for %v after the overload, want %v at most", tt.how, seed, took, tt.most)
			}
			c.must(t)
		}
	}
}

// With heavy loss, the few packets that are enough for a crash on a good network would miss some members.
func TestCrashIsKnownAsSoonWithLoss(t *testing.T) {
	testkit.Long(t)
	link := LocalLink
	link.Loss = 0.2
	var took []time.Duration
	for seed := range uint64(10) {
		c := warmCluster(64, seed, link, nil)
		c.Run(time.Minute)
		took = append(took, c.untilAllKnow(t, (*Cluster).kill, c.randomNodes(2)))
	}
	if median := durationQuantile(took, 0.5); median > 700*time.Millisecond {
		t.Errorf("all know after %v", took)
	}
}

// cost ends one member, and returns the packets that this costs each member in ten seconds.
func (c *Cluster) cost(end func(*Cluster, *Node)) float64 {
	const lasts, idleRate = 10 * time.Second, 2
	end(c, c.randomNodes(1)[0])
	return (c.packetRate(lasts) - idleRate) * lasts.Seconds()
}

// A crash takes two updates instead of one, and a final probe. On a shared CPU, that must not cause
// late probes and questions.
func TestCrashCostsLittleMoreThanALeave(t *testing.T) {
	testkit.Long(t)
	const nodes = 200
	for _, cores := range []float64{0, idleCores(nodes)} {
		costOf := func(end func(*Cluster, *Node)) float64 {
			c := warmCluster(nodes, 1, LocalLink, nil)
			c.limitCPU(cores)
			return c.cost(end)
		}
		leave, kill := costOf((*Cluster).leave), costOf((*Cluster).kill)
		t.Logf("%.2f cores: a leave costs %.1f packets, a kill %.1f", cores, leave, kill)
		if kill > 2*leave+2 {
			t.Errorf("%.2f cores: a kill costs each member %.1f packets, a leave %.1f", cores, kill, leave)
		}
	}
}
