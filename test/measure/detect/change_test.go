package detect

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/swimguard/memberlist/test/internal/target"
)

// TestJoinStorm lets all members join through one seed within 100 ms. The traffic of both libraries counts for
// the same 10 s, because v0.7.0 converges by chance after a second or after a minute, and idles meanwhile.
func TestJoinStorm(t *testing.T) {
	n := sized(64, 128)
	storm := func(c *cluster, r *outcome) {
		c.start(c.nodes[0], false)
		time.Sleep(time.Second)
		wait := make([]time.Duration, n)
		for i := range wait {
			wait[i] = time.Duration(c.rng.Int64N(int64(100 * time.Millisecond)))
		}
		start := time.Now()
		var all sync.WaitGroup
		for _, node := range c.nodes[1:] {
			all.Go(func() {
				time.Sleep(wait[node.i])
				c.start(node, false)
				c.join(node, c.nodes[0])
			})
		}
		all.Wait()
		time.Sleep(time.Until(start.Add(10 * time.Second)))
		s := c.network.Stats()
		r.loads = append(r.loads, load{packets: float64(s.Sent) / float64(n), bytes: float64(s.SentBytes+s.StreamBytes) / float64(n)})
		r.took = append(r.took, c.untilAgreed(start, 10*time.Minute))
	}
	// From run to run, the packets of this library vary by 4 %, and those of v0.7.0 by 0.2 %.
	us := repeat(t, current, options{nodes: n}, runs(8, 8), storm)
	them := repeat(t, incumbent, options{nodes: n}, runs(1, 3), storm)
	what := fmt.Sprintf("%d join within 0.1 s", n)
	sideBySide(t)
	row(t, what+": converged", us.took, them.took)
	compareTraffic(t, what+", summed for 10 s", us.loads, them.loads)
	if us.took.median() > 2*time.Second {
		t.Errorf("%s: the target is 2s", what)
	}
}

// churned is the result of TestChurn.
type churned struct {
	wrong, views int // counted each second
	took         times
	loads        loads
}

func (r churned) percentWrong() float64 { return 100 * float64(r.wrong) / float64(r.views) }

// TestChurn lets members come and go. Every 2 s one member leaves and another joins. Every 10 s a
// member crashes, and returns a second later under its name at a new address.
func TestChurn(t *testing.T) {
	n, lasts := sized(32, 64), sized(time.Minute, 5*time.Minute)
	us, them := both(t, options{nodes: n}, runs(1, 1), func(c *cluster, r *churned) {
		c.startAll()
		defer c.measure(&r.loads, lasts)()
		churn(c, lasts, r)
	})
	what := fmt.Sprint("churn among ", n)
	sideBySide(t)
	row(t, what+": wrong entries meanwhile", fmt.Sprintf("%.2f %%", us.percentWrong()), fmt.Sprintf("%.2f %%", them.percentWrong()))
	row(t, what+": reconverged", us.took, them.took)
	compareTraffic(t, what, us.loads, them.loads)
	target.AtMost(t, what+", wrong entries in %", them.percentWrong(), us.percentWrong())
	if us.took.most() == never {
		target.Missed(t, what, "convergence in each run", us.took)
	}
}

func churn(c *cluster, lasts time.Duration, r *churned) {
	pickUp := func(leaving map[*node]bool) *node {
		for {
			if x := c.nodes[c.rng.IntN(len(c.nodes))]; x.up && !leaving[x] {
				return x
			}
		}
	}
	leaving := map[*node]bool{}
	pending := 0 // leaves and returns under way
	left := make(chan *node, 1024)
	back := make(chan *node, 1024)
	drain := func() {
		for {
			select {
			case x := <-left:
				pending--
				x.m.Shutdown()
			case x := <-back:
				pending--
				via := pickUp(leaving) // before x runs, because x must not join itself
				c.start(x, true)
				go c.join(x, via) // ends when it has joined, or with the cluster
			default:
				return
			}
		}
	}
	start := time.Now()
	for tick := 1; time.Since(start) < lasts; tick++ {
		time.Sleep(100 * time.Millisecond)
		drain()
		if tick%100 == 0 { // first, so that no newcomer joins through the member that crashes
			x := pickUp(leaving)
			c.crash(x)
			pending++
			time.AfterFunc(time.Second, func() { back <- x })
		}
		if tick%20 == 0 {
			x := pickUp(leaving)
			leaving[x] = true
			c.mu.Lock()
			c.setUp(x, false) // from now on others should not list it
			c.mu.Unlock()
			pending++
			go func() { x.m.Leave(5 * time.Second); left <- x }() // ends in 5 s at most
			c.mu.Lock()
			y := c.add()
			c.mu.Unlock()
			c.start(y, false)
			via := pickUp(leaving)
			for via == y {
				via = pickUp(leaving)
			}
			go c.join(y, via)
		}
		if tick%10 == 5 {
			wrong, views := c.wrongViews()
			r.wrong, r.views = r.wrong+wrong, r.views+views
		}
	}
	stopped := time.Now()
	for pending > 0 {
		time.Sleep(100 * time.Millisecond)
		drain()
	}
	took := c.untilAgreed(stopped, 5*time.Minute)
	r.took = append(r.took, took)
	if took == never {
		c.t.Logf("%s, seed %d: after churn,%s", c.sys.name, c.seed, c.disagreement())
	}
}
