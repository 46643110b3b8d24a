package detect

import (
	"fmt"
	"sync"
	"testing"
	"time"
)

// spread gives each of the chosen nodes new metadata at the same moment. It returns the time until
// all nodes knew all changes, the number of deliveries that were missing at the limit, and the load
// of at least the first ten seconds.
func spread(c *cluster, chosen []*node, limit time.Duration) (took time.Duration, unknown int, l load) {
	took = never
	n := len(c.nodes)
	want := len(chosen) * (n - 1)
	fresh := map[*node]string{}
	known := map[[2]*node]bool{}
	done := make(chan struct{})
	start := time.Now()
	c.mu.Lock()
	for _, x := range chosen {
		x.meta++
		fresh[x] = fmt.Sprint(x.meta)
	}
	c.onMeta = func(at, about *node, meta []byte) {
		pair := [2]*node{at, about}
		if at == about || fresh[about] == "" || string(meta) != fresh[about] || known[pair] {
			return
		}
		known[pair] = true
		if len(known) == want {
			took = time.Since(start)
			close(done)
		}
	}
	c.mu.Unlock()
	var updates sync.WaitGroup
	for _, x := range chosen {
		updates.Go(func() { x.m.UpdateNode(limit) })
	}
	load := c.load(n)
	select {
	case <-done:
	case <-time.After(limit):
	}
	c.mu.Lock()
	c.onMeta = nil
	unknown = want - len(known)
	c.mu.Unlock()
	updates.Wait()
	time.Sleep(time.Until(start.Add(10 * time.Second))) // until the gossip has ended
	return took, unknown, load()
}

// TestManyUpdates lets most members change their metadata at once.
func TestManyUpdates(t *testing.T) {
	n, chosen := sized(64, 128), sized(50, 100)
	type result struct {
		outcome
		unknown int
	}
	us, them := both(t, options{nodes: n}, runs(1, 3), func(c *cluster, r *result) {
		c.startAll()
		took, unknown, l := spread(c, c.nodes[:chosen], 10*time.Second)
		r.took, r.unknown, r.loads = append(r.took, took), r.unknown+unknown, append(r.loads, l)
	})
	share := func(r result) string {
		return fmt.Sprintf("%.2f %%", 100*float64(r.unknown)/float64(len(r.took)*chosen*(n-1)))
	}
	what := fmt.Sprintf("%d of %d update at once", chosen, n)
	sideBySide(t)
	row(t, what+": converged within 10 s", us.took, them.took)
	row(t, what+": unknown after 10 s", share(us), share(them))
	compareTraffic(t, what, us.loads, them.loads)
	if us.took.median() > time.Second || us.took.most() > 3*time.Second {
		t.Errorf("%s: the target is 1s (3s)", what)
	}
}
