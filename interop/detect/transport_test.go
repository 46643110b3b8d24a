package detect

import (
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	theirs "github.com/hashicorp/memberlist"
	ours "github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
)

// transportKind is a way in which custom transports differ from UDP.
type transportKind struct {
	name   string
	faults memberlisttest.Faults
	write  func(c *cluster, draw func(n int) int, to string) error
}

var errWrite = errors.New("the transport could not write")

var transportKinds = []transportKind{
	{name: "is like UDP"},
	{name: "takes 200 ms for each packet", write: func(*cluster, func(int) int, string) error {
		time.Sleep(200 * time.Millisecond)
		return nil
	}},
	{name: "blocks for 5 s, once in 100 packets and for who is gone", write: func(c *cluster, draw func(int) int, to string) error {
		if c.gone(to) || draw(100) == 0 {
			time.Sleep(5 * time.Second)
			return errWrite
		}
		return nil
	}},
	{name: "fails for one packet in 5", write: func(_ *cluster, draw func(int) int, _ string) error {
		if draw(5) == 0 {
			return errWrite
		}
		return nil
	}},
	{name: "delays each packet by up to 200 ms, so that they overtake each other", faults: memberlisttest.Faults{Latency: latency, Jitter: 200 * time.Millisecond}},
}

// gone reports whether nobody runs at addr.
func (c *cluster) gone(addr string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, n := range c.nodes {
		if n.up && n.addr == addr {
			return false
		}
	}
	return true
}

// carried is how a cluster fared on a transport.
type carried struct {
	deaths  int           // of running members
	found   time.Duration // until all knew of a crash
	lost    int           // deliveries of broadcasts that are missing
	spread  time.Duration // until a member has got a broadcast, p50
	blocked time.Duration // the longest UpdateNode
	packets float64       // per node and second, before the crash
}

// TestTransports has clusters on transports that are not like UDP. Pings over streams are
// switched off, as in Grafana's dskit. Each member queues a broadcast every second, and passes
// on those of others once.
func TestTransports(t *testing.T) {
	const n = 8
	const seconds = 120                                 // members send more in the first seconds, until they know how slow the transport is
	slack := time.Duration(sized(5, 1)) * probeInterval // one run says little about how long a crash takes
	var most float64                                    // packets
	tb := newTable(t, "transport", "system", "runs", "false deaths", "crash known to all, p50", "lost broadcasts", "a broadcast takes, p50", "longest UpdateNode", "packets/node·s")
	for _, kind := range transportKinds {
		results := map[*system]carried{}
		for _, sys := range systems(incumbent, current) {
			var sum carried
			var found []time.Duration
			runs := pick(1, 10)
			for _, r := range each(t, runs, func(t *testing.T, seed uint64) carried { return carry(t, sys, kind, n, seconds, seed) }) {
				sum.deaths += r.deaths
				sum.lost += r.lost
				sum.blocked = max(sum.blocked, r.blocked)
				found = append(found, r.found)
				sum.spread += r.spread / time.Duration(runs)
				sum.packets += r.packets / float64(runs)
			}
			sum.found = quantile(found, 0.5)
			results[sys] = sum
			tb.row(kind.name, sys.name, count(runs), count(sum.deaths), secs(sum.found), fmt.Sprintf("%d of %d", sum.lost, runs*n*n*seconds),
				secs(sum.spread), secs(sum.blocked), fmt.Sprintf("%.1f", sum.packets))
		}
		us, them := results[current], results[incumbent]
		// On a slow transport the incumbent's packets vary from 7 to 13 with its false suspicions. So a single
		// run is compared with its packets on the first transport.
		if *full {
			most = them.packets
		} else if most == 0 {
			most = (1 + 2*noise) * them.packets
		}
		if *only == "" && (us.deaths > them.deaths || us.found > them.found+slack || us.lost > them.lost ||
			us.blocked > them.blocked+probeInterval/4 || us.packets > most || *full && us.spread > them.spread) {
			t.Errorf("a transport that %s: ours %+v, the incumbent %+v", kind.name, us, them)
		}
	}
	tb.print()
}

func carry(t *testing.T, sys *system, kind transportKind, n, seconds int, seed uint64) (r carried) {
	run(t, options{sys: sys, nodes: n, seed: seed}, func(c *cluster) {
		var mu sync.Mutex // of what follows, and of the random numbers
		broken := false
		draw := func(k int) int { mu.Lock(); defer mu.Unlock(); return c.rng.IntN(k) }
		relays := relayBroadcasts(c, func() broadcasts { return newQueue(sys, n, retransmits) }, traffic{
			noStreams: true,
			write: func(to string) error {
				mu.Lock()
				on := broken && kind.write != nil
				mu.Unlock()
				if on {
					return kind.write(c, draw, to)
				}
				return nil
			},
		})
		c.startAll()
		mu.Lock()
		broken = true
		mu.Unlock()
		if kind.faults != (memberlisttest.Faults{}) {
			c.network.SetFaults(kind.faults)
		}
		c.watch(func(e event) {
			if !e.join && e.about.up {
				r.deaths++
			}
		})
		load := c.load(n)
		var calls sync.WaitGroup
		for s := range seconds {
			for _, at := range c.nodes {
				relays.broadcast(at, s)
			}
			if s%10 == 0 {
				at := c.nodes[s/10%n]
				at.meta++
				calls.Go(func() {
					began := time.Now()
					at.m.UpdateNode(time.Minute)
					mu.Lock()
					defer mu.Unlock()
					r.blocked = max(r.blocked, time.Since(began))
				})
			}
			time.Sleep(time.Second)
		}
		r.packets = load().packets
		calls.Wait()
		time.Sleep(30 * time.Second)
		took := relays.deliveries()
		r.lost, r.spread = n*(n-1)*seconds-len(took), quantile(took, 0.5)
		c.crash(c.nodes[n-1])
		r.found, _ = c.untilAgreed(time.Now(), 5*time.Minute)
	})
	return r
}

// broadcasts is the TransmitLimitedQueue of either library.
type broadcasts interface {
	GetBroadcasts(overhead, limit int) [][]byte
	put(msg []byte)
}

func newQueue(sys *system, n, mult int) broadcasts {
	if sys == incumbent {
		return &theirQueue{theirs.TransmitLimitedQueue{NumNodes: func() int { return n }, RetransmitMult: mult}}
	}
	return &ourQueue{ours.TransmitLimitedQueue{NumNodes: func() int { return n }, RetransmitMult: mult}}
}

// retransmits is what the documentation of TransmitLimitedQueue recommends.
const retransmits = 12

type (
	ourQueue     struct{ ours.TransmitLimitedQueue }
	theirQueue   struct{ theirs.TransmitLimitedQueue }
	ourMessage   []byte
	theirMessage []byte
)

func (q *ourQueue) put(msg []byte)   { q.QueueBroadcast(ourMessage(msg)) }
func (q *theirQueue) put(msg []byte) { q.QueueBroadcast(theirMessage(msg)) }

func (m ourMessage) Message() []byte                   { return m }
func (m theirMessage) Message() []byte                 { return m }
func (ourMessage) Finished()                           {}
func (theirMessage) Finished()                         {}
func (ourMessage) Invalidates(ours.Broadcast) bool     { return false }
func (theirMessage) Invalidates(theirs.Broadcast) bool { return false }
func (ourMessage) UniqueBroadcast()                    {}
func (theirMessage) UniqueBroadcast()                  {}
