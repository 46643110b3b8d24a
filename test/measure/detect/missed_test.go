package detect

import (
	"fmt"
	"math"
	"sync/atomic"
	"testing"
	"time"

	"github.com/swimguard/memberlist/memberlisttest"
)

// missDeadMessage lets a host fall silent while another member receives no UDP. It adds how long that
// member still lists the silent one after its UDP is back.
func missDeadMessage(c *cluster, took *times) {
	c.startAll()
	late, victim := c.nodes[1], c.nodes[2]
	var removed atomic.Bool
	c.watch(func(e event) {
		if e.at == late && e.about == victim {
			removed.Store(!e.join)
		}
	})
	c.network.SetLink(memberlisttest.Any, late.name, memberlisttest.Faults{Latency: latency, Loss: 1})
	c.network.Partition([]string{victim.name})
	c.crash(victim)
	time.Sleep(20 * time.Second)
	c.network.ResetLink(memberlisttest.Any, late.name)
	start := time.Now()
	if !c.until(10*time.Minute, removed.Load) {
		c.t.Fatal("the silent member is still listed after ten minutes")
	}
	*took = append(*took, time.Since(start))
}

// Nobody confirms the suspicion of a member that has missed the dead message, so it lasts for the longest timeout.
// It can take a round of probes to begin.
func TestMissedDeadMessage(t *testing.T) {
	sideBySide(t)
	for _, size := range sized([]int{10}, []int{10, 100}) {
		us, them := both(t, options{nodes: size}, runs(1, 5), missDeadMessage)
		row(t, fmt.Sprintf("one of %d removes a member whose dead message it has missed", size), us, them)
		if limit := longestSuspicion(size) + time.Duration(size)*probeInterval; us.most() > limit {
			t.Errorf("among %d it has taken %v, want %v at most", size, us.most(), limit)
		}
	}
}

// longestSuspicion holds for the LAN defaults of both libraries, from ten members on.
func longestSuspicion(size int) time.Duration {
	return time.Duration(24 * math.Log10(float64(size)) * float64(probeInterval))
}
