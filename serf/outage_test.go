package serf

import (
	"fmt"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
	"github.com/swimguard/memberlist/memberlisttest"
)

// These tests cover "Short outages" in docs/protocol.md.

// The events must arrive in every run, but docs/limits.md bounds the load only "usually", so the
// median is checked. Each member draws the time and the peer of its repairs, and a repair is two
// push/pulls, of which the first only reads. So five members that happen to choose one peer in one
// second exceed the limit, in up to one run of a hundred.
func TestEventsArriveWhileManyAreCutOff(t *testing.T) {
	testkit.Heavy(t)
	const runs = 3
	for _, size := range testkit.Sample(t, []int{9, 33, 64, 200}, []int{33}) {
		connections, pushPulls := make([]uint64, runs), make([]int, runs)
		for i := range runs {
			run(t, func(c cluster) { connections[i], pushPulls[i] = c.checkEventsWithAThirdCutOff(size) })
		}
		slices.Sort(connections)
		slices.Sort(pushPulls)
		if connections[runs/2] > 40 {
			t.Errorf("the busiest of %d members has got %v TCP connections in a second, want a median of 40 at most", size, connections)
		}
		if pushPulls[0] == 0 || pushPulls[runs/2] > 8 {
			t.Errorf("the busiest of %d members has served %v push/pulls in a second, want some in each run, and a median of 8 at most", size, pushPulls)
		}
	}
}

// checkEventsWithAThirdCutOff checks that events reach all healthy members. It returns the most that one of them has got in a second.
func (c cluster) checkEventsWithAThirdCutOff(size int) (connections uint64, pushPulls int) {
	requests := &pushPullLog{counts: map[targetAndSecond]int{}}
	nodes := c.form(size, requests.watch)
	requests.takeMost(nil) // the joins
	healthy := nodes[:size-size/3]
	var away []string
	for _, n := range nodes[len(healthy):] {
		away = append(away, n.name)
	}
	c.Partition(away)
	// Gossip then misses one member in a thousand. Here it misses every third, and has no second chance.
	for i := 1; i < len(healthy); i += 3 {
		c.Cut(memberlisttest.Any, healthy[i].name)
	}
	for i := range 5 {
		c.must(healthy[0].UserEvent(fmt.Sprint("e", i), nil, false))
	}
	pass(time.Second)
	for _, n := range healthy {
		c.Mend(memberlisttest.Any, n.name)
	}
	connections = c.mostConnectionsInASecond(healthy, 29)
	for _, n := range healthy {
		c.equal(fmt.Sprint("events at ", n.name, " of ", size), len(n.told("user ")), 5)
	}
	return connections, requests.takeMost(healthy)
}

// mostConnectionsInASecond lets some seconds pass. It counts the connections among these nodes.
func (c cluster) mostConnectionsInASecond(nodes []*node, seconds int) (most uint64) {
	before := map[*node]uint64{}
	for second := range seconds + 1 {
		for _, n := range nodes {
			var dials uint64
			for _, from := range nodes {
				dials += c.LinkStats(from.name, n.name).Dials
			}
			if second > 0 {
				most = max(most, dials-before[n])
			}
			before[n] = dials
		}
		if second < seconds {
			pass(time.Second)
		}
	}
	return most
}

// pushPullLog counts the push/pulls that members begin. It watches their streams, because the rate limit of their
// logs would hide a flood.
type pushPullLog struct {
	mu     sync.Mutex
	counts map[targetAndSecond]int
}

type targetAndSecond struct {
	name   string
	second int64
}

func (l *pushPullLog) watch(conf *Config) {
	conf.MemberlistConfig.Transport = watchedTransport{conf.MemberlistConfig.Transport.(*memberlisttest.Transport), l}
}

type watchedTransport struct {
	*memberlisttest.Transport
	log *pushPullLog
}

func (t watchedTransport) DialAddressTimeout(to memberlist.Address, timeout time.Duration) (net.Conn, error) {
	conn, err := t.Transport.DialAddressTimeout(to, timeout)
	if err != nil {
		return nil, err
	}
	return &watchedStream{Conn: conn, target: to.Name, log: t.log}, nil
}

type watchedStream struct {
	net.Conn
	target string
	log    *pushPullLog
	first  sync.Once
}

func (s *watchedStream) Write(b []byte) (int, error) {
	s.first.Do(func() {
		if wire.Type(b[0]) == wire.TypePushPull {
			s.log.mu.Lock()
			defer s.log.mu.Unlock()
			s.log.counts[targetAndSecond{s.target, time.Now().Unix()}]++
		}
	})
	return s.Conn.Write(b)
}

// takeMost returns the most that one of the nodes has served in a second, since the last call.
func (l *pushPullLog) takeMost(nodes []*node) (most int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for key, count := range l.counts {
		if slices.ContainsFunc(nodes, func(n *node) bool { return n.name == key.name }) {
			most = max(most, count)
		}
	}
	clear(l.counts)
	return most
}

func TestSuspicionRepeatsNoEventForARestartedMember(t *testing.T) {
	noReplay := func(conf *Config) { conf.NoReplay = true }
	for range 5 {
		run(t, func(c cluster) {
			nodes := c.form(5, noReplay)
			c.must(nodes[0].UserEvent("deploy", nil, false))
			pass(10 * time.Second)
			nodes[3].Shutdown()
			nodes[4].Shutdown()
			restarted := c.start("n4", noReplay)
			pass(3 * time.Second)
			_, err := restarted.Join(nodes[0].address(), true)
			c.must(err)
			pass(time.Minute)
			c.equal("events", restarted.told("user "), []string{})
		})
	}
}

// The restarted member is still listed, and is the only peer for the survivor's repairs.
func TestRepairGivesNoOldEventToAMemberThatHasNotJoined(t *testing.T) {
	for range 5 {
		run(t, func(c cluster) {
			requests := &pushPullLog{counts: map[targetAndSecond]int{}}
			survivor := c.start("survivor", requests.watch)
			others := c.form(3)
			c.join(others[0], survivor) // the survivor has no seed, which it would join again by itself
			c.must(survivor.UserEvent("old", nil, false))
			pass(2 * time.Minute)

			// A regular push/pull carries old events too, as in hashicorp/serf. So begin just after one.
			requests.takeMost(nil)
			for requests.takeMost(others) == 0 {
				pass(time.Second)
			}
			for _, n := range others {
				n.Shutdown()
			}
			restarted := c.start(others[0].name)
			pass(20 * time.Second)
			c.equal("a repair was tried", requests.takeMost(others[:1]) > 0, true)

			_, err := restarted.Join(survivor.address(), true)
			c.must(err)
			c.must(survivor.UserEvent("new", nil, false))
			pass(time.Minute)
			c.equal("events", restarted.told("user "), []string{"user new"})
		})
	}
}
