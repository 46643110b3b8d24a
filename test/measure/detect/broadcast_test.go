package detect

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/swimguard/memberlist/memberlisttest"
)

// TestBroadcastsUnderLoss has members that pass each broadcast on once, while a fifth of the
// packets are lost. Each member sends each broadcast 8 times.
func TestBroadcastsUnderLoss(t *testing.T) {
	const n = 32
	messages := sized(100, 300)
	// The libraries differ by about 1 % of the bytes, and so do two runs of one library. Only the
	// mean of many runs tells which one sends less.
	us, them := both(t, options{nodes: n}, runs(20, 7), func(c *cluster, r *outcome) {
		relays := relayBroadcasts(c, func() broadcasts { return newQueue(c.sys, n, 4) }, traffic{})
		c.startAll()
		c.network.SetFaults(memberlisttest.Faults{Latency: latency, Loss: 0.2})
		wait := c.measure(&r.loads, time.Duration(messages+5)*time.Second)
		for i := range messages {
			relays.broadcast(c.nodes[c.rng.IntN(n)], i)
			time.Sleep(time.Second)
		}
		wait()
		r.took = append(r.took, relays.deliveries()...)
	})
	const what = "a broadcast a second among 32, 20 % loss"
	want := len(us.loads) * messages * (n - 1)
	missed, theirs := want-len(us.took), want-len(them.took)
	sideBySide(t)
	row(t, fmt.Sprintf("%s: missed of %d deliveries", what, want), missed, theirs)
	row(t, what+": a delivery takes", us.took, them.took)
	compareTraffic(t, what, us.loads, them.loads)
	// A short run has so few misses that v0.7.0 may have none.
	if missed > max(theirs, sized(2, 0)) || us.loads.mean().bytes > them.loads.mean().bytes {
		t.Error("more misses or more bytes than with v0.7.0")
	}
}

// relays is a program on each member that queues a broadcast when it first receives it.
type relays struct {
	queues []broadcasts // by node

	mu     sync.Mutex
	seen   map[string]bool      // member and message
	queued map[string]time.Time // by message
	took   []time.Duration      // of each delivery
}

// relayBroadcasts makes the members that start from now on run a relays program, in addition to base.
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
func (r *relays) deliveries() times {
	r.mu.Lock()
	defer r.mu.Unlock()
	return append([]time.Duration(nil), r.took...)
}
