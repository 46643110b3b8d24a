package broadcast

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/memberlisttest"
)

var ageTable = flag.Bool("age", false, "run TestCostOfAge")

const oldPods = 2500

// pod returns a sender with a name of 22 bytes.
func pod(i int) sender {
	return sender{fmt.Sprintf("cache-7d4b9c6f58-%05d", i), rand.New(rand.NewPCG(uint64(i), 0)).Uint64()}
}

// rememberPods gives a core the history of so many pods, which have sent one message each until an hour before its Create.
func rememberPods(c *core, now time.Time, pods int) {
	for i := range pods {
		made := c.history.began.Add(-time.Hour - time.Duration(pods-i)*time.Minute)
		c.handle(now, record{sender: pod(i), number: 1, made: made}.encode(now))
	}
}

// replace stops a member gracefully, and starts one with a new name. All others send meanwhile.
func (c *cluster) replace(i int, name string) {
	old, rest := c.members[i], slices.Delete(slices.Clone(c.members), i, i+1)
	c.must(old.Memberlist().Leave(time.Minute))
	c.must(old.Flush(c.t.Context()))
	c.must(old.Memberlist().Shutdown())
	c.members[i] = c.create(name, nil)
	_, err := c.members[i].Memberlist().Join([]string{rest[len(rest)-1].Memberlist().LocalNode().Address()})
	c.must(err)
	c.must(c.members[i].Send(make([]byte, 32)))
	c.sendInTurn(5 * time.Second)
}

// sendInTurn lets the cluster send four messages a second.
func (c *cluster) sendInTurn(d time.Duration) {
	const pause = time.Second / 4
	for range d / pause {
		c.must(c.members[rand.IntN(len(c.members))].Send(make([]byte, 32)))
		time.Sleep(pause)
	}
}

// usage is what one member uses.
type usage struct {
	cpu   time.Duration
	bytes int
}

// costsAfter returns what a minute without changes and a rollout cost each of 16 members, after so many earlier pods.
func costsAfter(t *testing.T, pods int) (steady, rollout usage) {
	const size, headers = 16, 28
	synctest.Test(t, func(t *testing.T) {
		var bytes atomic.Int64
		c := &cluster{t: t}
		c.Network = memberlisttest.New(memberlisttest.Options{Faults: link, Tap: func(_, _ string, packet []byte) {
			bytes.Add(int64(headers + len(packet)))
		}})
		t.Cleanup(c.Close)
		for i := range size {
			m := c.join(c.create(pod(oldPods+i).name, nil))
			m.Bus.mu.Lock()
			rememberPods(&m.core, time.Now(), pods)
			m.Bus.mu.Unlock()
			c.members = append(c.members, m)
		}
		measure := func(f func()) usage {
			bytes.Store(0)
			began := testkit.CPUTime()
			f()
			return usage{(testkit.CPUTime() - began) / size, int(bytes.Load()) / size}
		}
		c.sendInTurn(time.Minute)
		steady = measure(func() { c.sendInTurn(time.Minute) })
		rollout = measure(func() {
			for i := range size {
				c.replace(i, pod(oldPods+size+i).name)
			}
		})
		time.Sleep(30 * time.Second)
		for _, m := range c.members {
			m.Bus.mu.Lock()
			remembered := len(m.core.history.senders)
			m.Bus.mu.Unlock()
			if _, missed := m.take(); len(missed) > 0 || remembered < min(pods, spareSenders/2) {
				t.Errorf("%s has missed %v, and remembers %d senders", m.name(), missed, remembered)
			}
		}
	})
	return steady, rollout
}

func TestRolloutSendsTheHistoryFewTimes(t *testing.T) {
	testkit.Long(t)
	testkit.Heavy(t)
	const history = spareSenders / 2 * 45 // bytes
	_, fresh := costsAfter(t, 0)
	_, aged := costsAfter(t, oldPods)
	if copies := float64(aged.bytes-fresh.bytes) / history; copies > 5 {
		t.Errorf("a rollout costs each member %d bytes instead of %d: %.1f times the history", aged.bytes, fresh.bytes, copies)
	}
}

func TestDigestReadsOnlyWhatItNeeds(t *testing.T) {
	c := coreAmong("me", "peer")
	rememberPods(c, start, oldPods)
	known := c.history.version
	c.send(start, nil)
	for version, most := range map[uint64]int{known: 1, 0: c.room/len(pod(0).name) + 1} {
		if n := len(c.history.changedAfter(version, c.room)); n == 0 || n > most {
			t.Errorf("after version %d: %d senders, want up to %d", version, n, most)
		}
	}
}

// No member that has seen the messages is left, and the new ones want none of them.
func TestMemberThatOutlivesAllOthersLearnsWhatItHasMissed(t *testing.T) {
	testkit.Heavy(t)
	const jobs = 300
	inCluster(t, 7, func(c *cluster) {
		survivor := c.members[0]
		c.members = c.members[1:]
		c.Partition([]string{survivor.name()})
		for i := range jobs {
			c.members[0].handle(record{sender: pod(i), hops: maxHops, number: 1, made: time.Now()}.encode(time.Now()))
		}
		for generation := range 2 {
			time.Sleep(5 * time.Minute)
			for i := range c.members {
				c.replace(i, fmt.Sprint("new", generation, i))
			}
		}
		c.Heal()
		_, err := survivor.Memberlist().Join([]string{c.members[0].Memberlist().LocalNode().Address()})
		c.must(err)
		time.Sleep(30 * time.Second)
		_, missed := survivor.take()
		missed = slices.DeleteFunc(missed, func(name string) bool { return !strings.HasPrefix(name, "cache") })
		if len(missed) != jobs {
			c.t.Errorf("%d calls of Missed for %d senders", len(missed), jobs)
		}
	})
}

func TestHistoryGoesToTheNearestNeighbourThatAnswers(t *testing.T) {
	c := coreAmong("me", "a", "b", "c")
	rememberPods(c, start, 200)
	// spansTo answers each digest to p like a member that has just started, and returns how many senders they have named.
	spansTo := func(now time.Time, p *peer) (n int) {
		for c.sendDigests(now); len(c.sends) > 0; {
			s := c.sends[0]
			c.sends = c.sends[1:]
			r, _, _ := decode(now, s.packets[0][len(magic):])
			if digest, _ := decodeControl(&r); s.to == p.node.Name {
				n += len(digest.spans)
				c.handleAck(now, &control{sender: sender{s.to, 7}, from: digest.from, to: digest.to, spans: []span{{sender: c.own.sender}}})
			}
		}
		return n
	}
	second := c.peers[1]
	if n := spansTo(start, second); n == 0 || n > 100 {
		t.Errorf("the second neighbour gets %d of 200 old senders", n)
	}
	n := 0
	for i := range time.Duration(digestTries + 1) {
		n += spansTo(start.Add((i+1)*digestInterval), second)
	}
	if n < 200 {
		t.Errorf("it gets %d when the first one stays silent", n)
	}
}

// TestCostOfAge measures for make measure.
func TestCostOfAge(t *testing.T) {
	if !*ageTable {
		t.Skip("needs -age")
	}
	const runs = 5
	var steady, rollouts [2][]usage
	for range runs {
		for i, pods := range []int{0, oldPods} {
			s, r := costsAfter(t, pods)
			steady[i], rollouts[i] = append(steady[i], s), append(rollouts[i], r)
		}
	}
	fmt.Println("| each of 16 members | new cluster | after 2,500 pods |\n|---|--:|--:|")
	row := func(name string, all [2][]usage) {
		var median [2]usage
		for i, some := range all {
			slices.SortFunc(some, func(a, b usage) int { return int(a.cpu - b.cpu) })
			median[i] = some[runs/2]
		}
		fmt.Printf("| %s: CPU time | %.1f ms | %.1f ms |\n", name, 1000*median[0].cpu.Seconds(), 1000*median[1].cpu.Seconds())
		fmt.Printf("| %s: traffic | %d KB | %d KB |\n", name, median[0].bytes/1000, median[1].bytes/1000)
	}
	row("a minute without changes", steady)
	row("a rollout", rollouts)
}
