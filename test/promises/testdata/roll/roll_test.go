// Package roll is run by runBeside, which supplies the package released.
package roll

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
	released "github.com/swimguard/memberlist/test/promises/testdata/roll/released"
	"github.com/swimguard/memberlist/view"
)

const keys = 40

type build int

const (
	old build = iota
	today
)

// group is what both builds offer.
type group interface {
	Own(context.Context, string, func(context.Context, uint64) error) error
	Leave(context.Context) error
	SetStandby(bool)
	Shutdown() error
	Status() view.Status
}

type member struct {
	group
	list *memberlist.Memberlist
}

type turn struct {
	member  string
	token   uint64
	running bool
}

// cluster fails the test if a job runs twice, or a new holder's token does not rise.
type cluster struct {
	*testing.T
	network *memberlisttest.Network
	size    int
	dir     string // empty without Config.Dir
	members map[int]*member

	mu       sync.Mutex
	turns    map[string]turn
	stopping time.Duration
}

// run gives the scenario a group of the release.
func run(t *testing.T, size int, durable bool, scenario func(*cluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{T: t, size: size, members: map[int]*member{}, turns: map[string]turn{}, stopping: time.Second}
		c.network = memberlisttest.New(memberlisttest.Options{Faults: memberlisttest.Faults{Latency: time.Millisecond, Jitter: time.Millisecond}})
		t.Cleanup(c.network.Close)
		if durable {
			c.dir = t.TempDir()
		}
		for i := range size {
			c.check(c.start(i, old))
		}
		c.settle(size)
		scenario(c)
	})
}

func (c *cluster) check(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func (c *cluster) start(i int, b build) error {
	conf, dir, log := memberlist.DefaultLANConfig(), "", slog.New(slog.DiscardHandler)
	conf.Name = fmt.Sprint(i)
	conf.Transport, conf.Wires, conf.LogOutput = c.network.Transport(conf.Name), 2, io.Discard
	list, err := memberlist.Create(conf)
	c.check(err)
	c.Cleanup(func() { list.Shutdown() })
	if c.dir != "" {
		dir = filepath.Join(c.dir, conf.Name)
	}
	m := &member{list: list}
	if b == old {
		m.group, err = released.Start(list, released.Config{Expect: c.size, Dir: dir, Slog: log})
	} else {
		m.group, err = view.Start(list, view.Config{Expect: c.size, Dir: dir, Slog: log})
	}
	if err != nil {
		list.Shutdown()
		return err
	}
	c.Cleanup(func() { m.Shutdown() })
	for _, other := range c.members {
		_, err := list.Join([]string{other.list.LocalNode().Address()})
		c.check(err)
	}
	c.members[i] = m
	for k := range keys {
		key := strings.Repeat("k", k) // the first is the leadership
		go m.Own(c.Context(), key, func(ctx context.Context, token uint64) error {
			c.work(ctx, key, turn{conf.Name, token, true})
			return nil
		})
	}
	return nil
}

func (c *cluster) work(ctx context.Context, key string, mine turn) {
	c.mu.Lock()
	if last := c.turns[key]; last.running || last.member != mine.member && mine.token <= last.token {
		c.Errorf("%q: %+v follows %+v", key, mine, last)
	}
	c.turns[key] = mine
	c.mu.Unlock()
	<-ctx.Done()
	select {
	case <-time.After(rand.N(c.stopping)):
	case <-c.Context().Done():
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.turns[key] = turn{mine.member, mine.token, false}
}

func (c *cluster) stop(i int, leave bool) {
	m := c.members[i]
	delete(c.members, i)
	if leave {
		c.check(m.Leave(c.Context()))
		c.check(m.list.Leave(time.Second))
	}
	m.Shutdown()
	m.list.Shutdown()
}

// settle requires that many members with a lease, and that each job runs, but none on the idle members.
func (c *cluster) settle(leased int, idle ...int) {
	c.Helper()
	time.Sleep(15*time.Second + c.stopping)
	var why []string
	for _, m := range c.members {
		if s := m.Status(); s.LeaseLeft == 0 {
			why = append(why, s.Name+": "+s.NoLease)
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	running, on := 0, map[string]int{}
	for _, t := range c.turns {
		if t.running {
			running++
			on[t.member]++
		}
	}
	for _, i := range idle {
		running -= on[fmt.Sprint(i)]
	}
	if running != keys || len(c.members)-len(why) != leased {
		c.Fatalf("jobs run on %v, and %v should have none; want %d leases, and none has: %q", on, idle, leased, why)
	}
}

func (c *cluster) roll(to build, leave bool) {
	c.Helper()
	for _, i := range rand.Perm(c.size) {
		c.stop(i, leave)
		c.check(c.start(i, to))
		c.settle(c.size)
	}
}

func TestUpgradeAndRollback(t *testing.T) {
	for i := range 8 {
		run(t, 3+3*(i/4), i&1 == 0, func(c *cluster) {
			epoch := c.members[0].Status().Epoch
			c.roll(today, i&2 == 0)
			time.Sleep(time.Minute) // a second kill of one name would be a crash loop
			c.roll(old, i&2 == 0)
			if c.members[0].Status().Epoch != epoch {
				c.Error("a new epoch has begun")
			}
		})
	}
}

func TestStandbyWorksInAMixedGroup(t *testing.T) {
	for first := range 4 { // the coordinator is of either build
		run(t, 4, true, func(c *cluster) {
			renewed, kept := first, (first+1)%4
			c.stop(renewed, true)
			c.check(c.start(renewed, today))
			c.members[renewed].SetStandby(true) // before it has joined the view
			c.settle(4, renewed)
			c.members[kept].SetStandby(true)
			c.settle(4, renewed, kept)
			c.stopping = 20 * time.Second
			c.members[renewed].SetStandby(false)
			c.settle(4, kept)
			c.stopping = time.Second
			c.roll(today, true)
			c.stop(kept, true)
			c.check(c.start(kept, old))
			c.members[kept].SetStandby(true)
			c.settle(4, kept)
			c.roll(old, true)
		})
	}
}
