package detect

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/swimguard/memberlist/test/internal/target"
)

// replicas is a program on each member that replicates a set of keys. It forwards new gossip.
type replicas struct {
	c            *cluster
	mergeGossips bool // MergeRemoteState gossips new keys, and does not only store them

	mu      sync.Mutex
	of      map[*node]*replica
	written int
}

type replica struct {
	keys  map[string]bool
	queue broadcasts
}

// replicate makes the members that start from now on run the program, each without a key. With its
// header, a state has about 2 KB.
func replicate(c *cluster, mergeGossips bool, pushPull time.Duration) *replicas {
	r := &replicas{c: c, mergeGossips: mergeGossips, of: map[*node]*replica{}}
	header := strings.Repeat("#", 2000)
	size := len(c.nodes)
	c.traffic = func(n *node) traffic {
		own := &replica{keys: map[string]bool{}, queue: newQueue(c.sys, size, 4)}
		r.mu.Lock()
		defer r.mu.Unlock()
		r.of[n] = own
		return traffic{
			pushPull:   pushPull,
			broadcasts: own.queue.GetBroadcasts,
			received:   func(msg []byte) { r.store(own, string(msg), true) },
			state: func() []byte {
				r.mu.Lock()
				defer r.mu.Unlock()
				return []byte(header + " " + strings.Join(slices.Sorted(maps.Keys(own.keys)), " "))
			},
			merge: func(state []byte) {
				for _, key := range strings.Fields(string(state))[1:] {
					r.store(own, key, r.mergeGossips)
				}
			},
		}
	}
	return r
}

func (r *replicas) store(at *replica, key string, gossip bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !at.keys[key] && gossip {
		at.queue.put([]byte(key))
	}
	at.keys[key] = true
}

// write adds a new key at a random one of these members.
func (r *replicas) write(among []*node) {
	r.mu.Lock()
	r.written++
	at := r.of[among[r.c.rng.IntN(len(among))]]
	key := fmt.Sprint("key", r.written)
	r.mu.Unlock()
	r.store(at, key, true)
}

// untilComplete returns the time until all members have all keys.
func (r *replicas) untilComplete() time.Duration {
	start := time.Now()
	complete := func() bool {
		r.mu.Lock()
		defer r.mu.Unlock()
		return !slices.ContainsFunc(r.c.nodes, func(n *node) bool { return len(r.of[n].keys) < r.written })
	}
	if !r.c.until(missedLimit, complete) {
		return never
	}
	return time.Since(start)
}

// startAtRest starts the cluster, and returns at a random moment between two regular push/pulls.
func (c *cluster) startAtRest() {
	c.startAll()
	time.Sleep(time.Minute + time.Duration(c.rng.Int64N(int64(time.Minute))))
}

// restartSeeds kills the first two members. They start again 40 s later, and join each other.
func restartSeeds(c *cluster, r *replicas) time.Duration {
	seeds := c.nodes[:2]
	for _, n := range c.nodes[2:] {
		c.join(n, seeds[1]) // startAll has joined the first
	}
	for _, n := range seeds {
		c.crash(n)
	}
	time.Sleep(20 * time.Second)
	r.write(c.nodes[2:])
	time.Sleep(20 * time.Second)
	for _, n := range seeds {
		c.start(n, false)
	}
	go c.join(seeds[0], seeds[1])
	go c.join(seeds[1], seeds[0])
	return r.untilComplete()
}

// joinDeparted makes n join the seeds that it does not list, every 10 s, until stop is closed.
func joinDeparted(c *cluster, n *node, first time.Duration, seeds map[*node]string, stop <-chan struct{}) {
	for wait := first; ; wait = 10 * time.Second {
		select {
		case <-stop:
			return
		case <-time.After(wait):
		}
		for seed, addr := range seeds {
			c.mu.Lock()
			listed := n.sees[seed]
			c.mu.Unlock()
			if !listed {
				go n.m.Join([]string{addr})
			}
		}
	}
}

func halvesApart(mergeGossips bool) func(*cluster) time.Duration {
	return func(c *cluster) time.Duration {
		r := replicate(c, mergeGossips, 0)
		c.startAtRest()
		half := len(c.nodes) / 2
		var names []string
		for _, n := range c.nodes[:half] {
			names = append(names, n.name)
		}
		c.network.Partition(names)
		time.Sleep(time.Minute)
		r.write(c.nodes[:half])
		r.write(c.nodes[half:])
		time.Sleep(4 * time.Minute)
		c.network.Heal()
		return r.untilComplete()
	}
}

// stateScenes return the time from the end of a fault until all members have all keys.
var stateScenes = []struct {
	name   string
	nodes  int           // the size in the table
	target time.Duration // for the median
	play   func(*cluster) time.Duration
}{
	{"both seeds restart after 40 s", 10, 2 * time.Second, func(c *cluster) time.Duration {
		r := replicate(c, false, 0)
		c.startAtRest()
		return restartSeeds(c, r)
	}},
	{"the same, with Alertmanager's timing", 10, 2 * time.Second, func(c *cluster) time.Duration {
		r := replicate(c, false, time.Minute)
		c.startAtRest()
		seeds := map[*node]string{c.nodes[0]: c.nodes[0].addr, c.nodes[1]: c.nodes[1].addr}
		stop := make(chan struct{})
		defer close(stop)
		for _, n := range c.nodes[2:] {
			go joinDeparted(c, n, time.Duration(c.rng.Int64N(int64(10*time.Second))), seeds, stop)
		}
		return restartSeeds(c, r)
	}},
	{"one is cut off for 3 s", 60, 2 * time.Second, func(c *cluster) time.Duration {
		r := replicate(c, false, 0)
		c.startAtRest()
		last := len(c.nodes) - 1
		c.network.Partition([]string{c.nodes[last].name})
		time.Sleep(changeAfter)
		r.write(c.nodes[:last])
		time.Sleep(3*time.Second - changeAfter)
		c.network.Heal()
		return r.untilComplete()
	}},
	{"halves are apart for 5 min", 60, 10 * time.Second, halvesApart(false)},
	{"the same, and the merge gossips", 60, 2 * time.Second, halvesApart(true)},
}

// The targets hold at all sizes. The table shows one size for each scene.
func TestSharedState(t *testing.T) {
	head(t, "", "members", current.name, incumbent.name)
	for _, scene := range stateScenes {
		play := func(c *cluster, took *times) { *took = append(*took, scene.play(c)) }
		for _, n := range sized([]int{10}, []int{3, 10, 60}) {
			us := repeat(t, current, options{nodes: n}, runs(20, 20), play)
			if us.median() > scene.target || us.most() == never {
				target.Missed(t, fmt.Sprintf("%s, among %d", scene.name, n), secs(scene.target), us)
			}
			if n == sized(10, scene.nodes) {
				row(t, scene.name, n, us, repeat(t, incumbent, options{nodes: n}, runs(1, 7), play))
			}
		}
	}
}
