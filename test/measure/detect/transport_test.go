package detect

import (
	"errors"
	"fmt"
	"slices"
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
	drops  bool // so many packets that chance takes a delivery from either library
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
	{name: "blocks for 5 s, for one packet in 100 and for members that are gone", write: func(c *cluster, draw func(int) int, to string) error {
		if c.gone(to) || draw(100) == 0 {
			time.Sleep(5 * time.Second)
			return errWrite
		}
		return nil
	}},
	{name: "fails for one packet in 5", drops: true, write: func(_ *cluster, draw func(int) int, _ string) error {
		if draw(5) == 0 {
			return errWrite
		}
		return nil
	}},
	{name: "delays each packet by up to 200 ms", faults: memberlisttest.Faults{Latency: latency, Jitter: 200 * time.Millisecond}},
}

// gone reports whether no member runs at addr.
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

// carried is the result of all runs on one transport.
type carried struct {
	outcome               // its loads are those before the crash
	lost    int           // deliveries of broadcasts that are missing
	spread  times         // until a member has got a broadcast
	blocked time.Duration // the longest UpdateNode
}

// TestTransports has clusters on transports that are not like UDP. Pings over streams are
// switched off, as in Grafana's dskit. Each member queues a broadcast every second, and passes
// on those of others once.
func TestTransports(t *testing.T) {
	slack := sized(5*probeInterval, probeInterval) // one cluster says little about how long a crash takes
	var most float64                               // packets
	head(t, "a transport that", "false positives", "crash known to all", "lost broadcasts", "a broadcast takes", "longest `UpdateNode`", "packets a second")
	for _, kind := range transportKinds {
		us, them := both(t, options{nodes: 8}, runs(1, 10), kind.carry)
		packets, theirs := us.loads.mean().packets, them.loads.mean().packets
		row(t, kind.name, pair(us.deaths, them.deaths), pair(secs(us.took.median()), secs(them.took.median())), pair(us.lost, them.lost),
			pair(secs(us.spread.median()), secs(them.spread.median())), pair(secs(us.blocked), secs(them.blocked)), fmt.Sprintf("%.1f / %.1f", packets, theirs))
		// On a slow transport v0.7.0 sends 7 to 13 packets a second, depending on its false
		// suspicions. So a single run is compared with the packets of v0.7.0 on the first
		// transport.
		if *full {
			most = theirs
		} else if most == 0 {
			most = (1 + 2*noise) * theirs
		}
		if us.deaths > them.deaths || us.took.median() > them.took.median()+slack || us.took.most() == never ||
			us.lost > them.lost || us.blocked > them.blocked+probeInterval/4 || packets > most || *full && us.spread.median() > them.spread.median() {
			t.Errorf("a transport that %s: worse than v0.7.0", kind.name)
		}
	}
}

func (kind transportKind) carry(c *cluster, r *carried) {
	const seconds = 120 // members send more in the first seconds, until they know how slow the transport is
	n := len(c.nodes)
	var mu sync.Mutex // guards broken, r.blocked and the random numbers
	broken := false
	draw := func(k int) int { mu.Lock(); defer mu.Unlock(); return c.rng.IntN(k) }
	relays := relayBroadcasts(c, func() broadcasts { return newQueue(c.sys, n, kind.retransmits()) }, traffic{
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
	c.countDeaths(&r.outcome)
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
	r.loads = append(r.loads, load())
	calls.Wait()
	time.Sleep(30 * time.Second)
	took := relays.deliveries()
	r.lost, r.spread = r.lost+n*(n-1)*seconds-len(took), append(r.spread, took...)
	// One crash says little, because lost pings delay a verdict by seconds, and a false suspicion hastens it.
	// So the ordinary run, which has a single cluster, takes the median of several crashes.
	for i, victim := range slices.Backward(c.nodes[n-sized(5, 1):]) {
		c.crash(victim)
		took := c.untilAgreed(time.Now(), 5*time.Minute)
		r.took = append(r.took, took)
		if took == never {
			r.took = append(r.took, slices.Repeat(times{never}, i)...) // the views stay wrong
			break
		}
		c.watch(nil) // false deaths count only in the whole cluster
	}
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

// retransmits returns 12, which the documentation of TransmitLimitedQueue recommends. If a fifth of the packets are
// dropped, either library then loses a delivery in some runs of a hundred, and a single run cannot compare
// them. With 20 transmissions chance loses one in a million runs, so a loss shows a defect.
func (kind transportKind) retransmits() int {
	if kind.drops && !*full {
		return 20
	}
	return 12
}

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
