package serf

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/memberlisttest"
)

func TestEventsArriveWhileManyAreCutOff(t *testing.T) {
	testkit.Heavy(t)
	for _, size := range testkit.Sample(t, []int{9, 33, 64, 200}, []int{33}) {
		run(t, func(c cluster) {
			requests := &pushPullLog{counts: map[targetAndSecond]int{}}
			nodes := c.form(size, func(conf *Config) { conf.MemberlistConfig.LogOutput = requests })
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
			if most := c.mostConnectionsInASecond(healthy, 29); most > 40 {
				t.Errorf("one of %d members has got %d TCP connections in a second, want 40 at most", size, most)
			}
			if most := requests.takeMost(healthy); most == 0 || most > 8 {
				t.Errorf("one of %d members has served %d push/pulls in a second, want 1 to 8", size, most)
			}
			for _, n := range healthy {
				c.equal(fmt.Sprint("events at ", n.name, " of ", size), len(n.told("user ")), 5)
			}
		})
	}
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

// pushPullLog reads the logs of all members, and counts the push/pulls that they begin.
type pushPullLog struct {
	mu     sync.Mutex
	counts map[targetAndSecond]int
}

type targetAndSecond struct {
	name   string
	second int64
}

func (l *pushPullLog) Write(line []byte) (int, error) {
	if _, target, ok := strings.Cut(string(line), "Initiating push/pull sync with: "); ok {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.counts[targetAndSecond{strings.Fields(target)[0], time.Now().Unix()}]++
	}
	return len(line), nil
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

// The restarted member is still listed, and is the only partner for the survivor's repairs.
func TestRepairGivesNoOldEventToAMemberThatHasNotJoined(t *testing.T) {
	for range 5 {
		run(t, func(c cluster) {
			requests := &pushPullLog{counts: map[targetAndSecond]int{}}
			survivor := c.start("survivor", func(conf *Config) { conf.MemberlistConfig.LogOutput = requests })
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
