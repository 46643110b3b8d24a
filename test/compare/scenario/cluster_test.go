package scenario

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/swimguard/memberlist/memberlisttest"
)

const seedCount = 2

var lan = memberlisttest.Faults{Latency: 500 * time.Microsecond, Jitter: 200 * time.Microsecond}

// cluster runs the members. memberlisttest.Cluster would join them itself, without seeds.Follow.
type cluster struct {
	t       *testing.T
	ctx     context.Context
	cancel  func()
	layer   string
	size    int
	network *memberlisttest.Network
	tally   tally

	silent    atomic.Bool // no regular messages are sent
	divided   atomic.Bool // the minority is cut off
	stateSize atomic.Int64

	mu      sync.Mutex
	random  *rand.Rand
	started []*member
	latest  map[string]*member
}

func newCluster(t *testing.T, layer string, size int, seed uint64) *cluster {
	c := &cluster{t: t, layer: layer, size: size, latest: map[string]*member{}}
	c.ctx, c.cancel = context.WithCancel(t.Context())
	c.network = memberlisttest.New(memberlisttest.Options{Seed: seed, Faults: lan})
	c.random = rand.New(rand.NewPCG(seed, 0))
	c.stateSize.Store(1000)
	return c
}

func (c *cluster) close() {
	c.cancel()
	c.network.Close()
	for _, m := range c.started {
		m.kill()
	}
	time.Sleep(time.Minute) // for calls that wait for a timeout
}

// seedAddresses names the members that start first.
func seedAddresses(context.Context) (addresses []string, err error) {
	for i := range seedCount {
		addresses = append(addresses, fmt.Sprintf("10.0.0.%d:%d", i+1, memberlisttest.Port))
	}
	return addresses, nil
}

// begin starts all members, lets them settle, and begins to record.
func (c *cluster) begin() {
	for i := range c.size {
		c.start(i)
	}
	time.Sleep(5 * time.Second)
	c.record()
}

// record begins the measurement and the regular messages.
func (c *cluster) record() {
	c.tally.before = c.loads()
	c.tally.forgetCalls()
	const step = 250 * time.Millisecond
	go c.every(step, func() {
		if !c.listsAreRight() {
			c.tally.wrongLists.Add(int64(step))
		}
	})
	go c.every(1300*time.Millisecond, func() {
		if !c.silent.Load() {
			c.anyMember().talk()
		}
	})
}

func (c *cluster) every(interval time.Duration, f func()) {
	time.Sleep(interval)
	for c.ctx.Err() == nil {
		f()
		time.Sleep(interval)
	}
}

func (c *cluster) start(i int) {
	m, err := newMember(c, fmt.Sprint("n", i))
	if err != nil {
		c.t.Fatal(err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.started = append(c.started, m)
	c.latest[m.name] = m
}

func (c *cluster) member(i int) *member { return c.named(fmt.Sprint("n", i)) }

func (c *cluster) named(name string) *member {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.latest[name]
}

// serving returns the members that have neither left nor been killed.
func (c *cluster) serving() []*member {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(c.started), (*member).hasEnded)
}

func (c *cluster) anyMember() *member {
	members := c.serving()
	return members[c.choose(len(members))]
}

func (c *cluster) choose(n int) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.random.IntN(n)
}

// listsAreRight reports whether each member lists exactly those on its side, with their metadata.
func (c *cluster) listsAreRight() bool {
	members := c.serving()
	divided := c.divided.Load()
	sides := map[bool]map[string][]byte{false: {}, true: {}}
	sideOf := func(m *member) map[string][]byte { return sides[divided && m.minority.Load()] }
	for _, m := range members {
		sideOf(m)[m.name] = m.list.LocalNode().Meta
	}
	for _, m := range members {
		want, nodes := sideOf(m), m.list.Members()
		if len(nodes) != len(want) {
			return false
		}
		for _, node := range nodes {
			if meta, ok := want[node.Name]; !ok || !bytes.Equal(meta, node.Meta) {
				return false
			}
		}
	}
	return true
}
