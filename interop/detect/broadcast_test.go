package detect

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/swimguard/memberlist/memberlisttest"
)

// TestBroadcastsUnderLoss has members that pass each broadcast on once, while a fifth of the
// packets are lost (X47). Each member sends each broadcast 8 times.
func TestBroadcastsUnderLoss(t *testing.T) {
	const n = 32
	messages := sized(100, 500)
	tb := newTable(t, "a broadcast every", "system", "missed deliveries", "a broadcast takes, p50", costHead)
	for _, every := range []time.Duration{200 * time.Millisecond, time.Second} {
		if !*full && every != time.Second {
			continue
		}
		missed, loads := map[*system]int{}, map[*system]load{}
		for _, sys := range systems(incumbent, current) {
			runs := pick(1, 2)
			var took []time.Duration
			for _, r := range each(t, runs, func(t *testing.T, seed uint64) (took []time.Duration) {
				run(t, options{sys: sys, nodes: n, seed: seed}, func(c *cluster) {
					r := relayBroadcasts(c, func() broadcasts { return newQueue(sys, n, 4) }, traffic{})
					c.startAll()
					c.network.SetFaults(memberlisttest.Faults{Latency: latency, Loss: 0.2})
					wait := tb.measure(c, time.Duration(messages)*every+5*time.Second)
					for i := range messages {
						r.broadcast(c.nodes[c.rng.IntN(n)], i)
						time.Sleep(every)
					}
					wait()
					took = r.deliveries()
				})
				return took
			}) {
				took = append(took, r...)
			}
			want := runs * messages * (n - 1)
			missed[sys], loads[sys] = want-len(took), tb.measured()
			tb.row(every.String(), sys.name, fmt.Sprintf("%d of %d", missed[sys], want), secs(quantile(took, 0.5)), tb.cost(every.String(), sys, loads[sys]))
		}
		// A short run has so few misses that the incumbent may have none.
		if *only == "" && (missed[current] > max(missed[incumbent], sized(2, 0)) || loads[current].bytes > loads[incumbent].bytes) {
			t.Errorf("every %v: %d missed with %+v, the incumbent %d with %+v", every, missed[current], loads[current], missed[incumbent], loads[incumbent])
		}
	}
	tb.print()
}

// relays is a program on each member that queues a broadcast when it first receives it.
type relays struct {
	queues []broadcasts // by node

	mu     sync.Mutex
	seen   map[string]bool      // member and message
	queued map[string]time.Time // by message
	took   []time.Duration      // of each delivery
}

// relayBroadcasts adds that program to base, for the members that start from now on.
func relayBroadcasts(c *cluster, queue func() broadcasts, base traffic) *relays {
	r := &relays{queues: make([]broadcasts, len(c.nodes)), seen: map[string]bool{}, queued: map[string]time.Time{}}
	c.traffic = func(at *node) traffic {
		r.queues[at.i] = queue()
		tr := base
		tr.broadcasts = r.queues[at.i].GetBroadcasts
		tr.received = func(msg []byte) { r.receive(at, string(msg)) }
		return tr
	}
	return r
}

// broadcast queues the message number i of a member.
func (r *relays) broadcast(at *node, i int) {
	r.receive(at, fmt.Sprintf("message %d of %s", i, at.name))
}

func (r *relays) receive(at *node, msg string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	key := at.name + " " + msg
	if r.seen[key] {
		return
	}
	r.seen[key] = true
	if queued, ok := r.queued[msg]; ok {
		r.took = append(r.took, time.Since(queued))
	} else {
		r.queued[msg] = time.Now()
	}
	r.queues[at.i].put([]byte(msg))
}

// deliveries returns how long each delivery has taken.
func (r *relays) deliveries() []time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	return append([]time.Duration(nil), r.took...)
}
