package view_test

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/view"
)

const (
	ms    = time.Millisecond
	lease = 3 * time.Second
)

// cluster is whole members on the network in memory. A goroutine that outlives Shutdown fails the bubble.
type cluster struct {
	*testing.T
	network *memberlisttest.Network
	conf    view.Config
	adjust  func(*memberlist.Config, *view.Config)
	members []*member
	log     journal
}

type member struct {
	*view.Group
	name      string
	list      *memberlist.Memberlist
	transport *memberlisttest.Transport
}

type journal struct {
	mu   sync.Mutex
	text strings.Builder
}

func (j *journal) Write(b []byte) (int, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.text.Write(b)
}

func (j *journal) String() string {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.text.String()
}

func inBubble(t *testing.T, expect int, f func(*cluster)) {
	synctest.Test(t, func(t *testing.T) {
		faults := memberlisttest.Faults{Latency: ms / 2, Jitter: ms / 2}
		c := &cluster{T: t, network: memberlisttest.New(memberlisttest.Options{Faults: faults, Inbox: 8192}), adjust: func(*memberlist.Config, *view.Config) {}}
		c.conf = view.Config{Expect: expect, Slog: slog.New(slog.NewTextHandler(&c.log, nil))}
		t.Cleanup(c.network.Close)
		f(c)
	})
}

func (c *cluster) check(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func (c *cluster) listConfig(name string) *memberlist.Config {
	conf := memberlist.DefaultLANConfig()
	conf.Name, conf.Transport, conf.Wires, conf.LogOutput = name, c.network.Transport(name), 2, io.Discard
	return conf
}

func (c *cluster) create(conf *memberlist.Config) *memberlist.Memberlist {
	list, err := memberlist.Create(conf)
	c.check(err)
	c.Cleanup(func() { list.Shutdown() })
	return list
}

func (c *cluster) start(name string) *member {
	lc, vc := c.listConfig(name), c.conf
	c.adjust(lc, &vc)
	return c.startOn(c.create(lc), lc, vc)
}

func (c *cluster) startOn(list *memberlist.Memberlist, lc *memberlist.Config, vc view.Config) *member {
	if len(c.members) > 0 {
		_, err := list.Join([]string{c.members[0].transport.Addr()})
		c.check(err)
	}
	return c.startGroup(list, lc, vc)
}

func (c *cluster) startGroup(list *memberlist.Memberlist, lc *memberlist.Config, vc view.Config) *member {
	group, err := view.Start(list, vc)
	c.check(err)
	c.Cleanup(func() { group.Shutdown() })
	m := &member{group, lc.Name, list, lc.Transport.(*memberlisttest.Transport)}
	c.members = append(c.members, m)
	return m
}

func (c *cluster) boot(n int) {
	c.Helper()
	for i := range n {
		c.start(fmt.Sprint("m", i))
	}
	if len(c.members) == 1 {
		time.Sleep(lease) // a lone member waits for a join
	}
	c.within(4500*ms, "the first leader", c.whole)
}

func (c *cluster) forget(m *member) {
	c.members = slices.DeleteFunc(slices.Clone(c.members), func(other *member) bool { return other == m })
}

func (c *cluster) kill(members ...*member) {
	for _, m := range members {
		m.transport.Shutdown()
	}
	for _, m := range members {
		c.forget(m)
		m.Shutdown()
		m.list.Shutdown()
	}
}

func (c *cluster) within(limit time.Duration, what string, ok func() bool) {
	c.Helper()
	for end := time.Now().Add(limit); ; time.Sleep(10 * ms) {
		synctest.Wait()
		if ok() {
			return
		}
		if !time.Now().Before(end) {
			for _, m := range c.members[:min(8, len(c.members))] {
				s := m.Status()
				s.Changes = s.Changes[max(0, len(s.Changes)-1):]
				c.Logf("%+v", s)
			}
			c.Fatalf("not within %v: %s", limit, what)
		}
	}
}

func (c *cluster) agree() bool {
	return !slices.ContainsFunc(c.members, func(m *member) bool {
		v := m.View()
		return v == nil || len(v.Members) != len(c.members) || v.Token() != c.members[0].View().Token()
	})
}

func (c *cluster) whole() bool {
	return c.agree() && c.holder(view.Leadership) != nil && !slices.ContainsFunc(c.members, func(m *member) bool { return m.Status().NoLease != "" })
}

func (c *cluster) holder(key string) (holder *member) {
	for _, m := range c.members {
		if _, ok := m.Owns(key); ok && holder != nil {
			c.Fatalf("%s and %s hold %q", holder.name, m.name, key)
		} else if ok {
			holder = m
		}
	}
	return holder
}

func (c *cluster) logged(text string) bool { return strings.Contains(c.log.String(), text) }

// turn is a call of a function of Own.
type turn struct {
	*member
	ctx    context.Context
	token  uint64
	began  time.Time
	result chan error // ends the call
}

// own lets each member call Own. It returns the calls of the functions, and the results of Own.
func (c *cluster) own(key string, members ...*member) (turns chan turn, results chan error) {
	turns, results = make(chan turn, 16), make(chan error, len(members))
	for _, m := range members {
		go func() {
			results <- m.Own(c.Context(), key, func(ctx context.Context, token uint64) error {
				t := turn{m, ctx, token, time.Now(), make(chan error)}
				turns <- t
				select {
				case err := <-t.result:
					return err
				case <-c.Context().Done():
					return nil
				}
			})
		}()
	}
	return turns, results
}

// next waits for a value, but not for ever.
func next[T any](c *cluster, from <-chan T) (v T) {
	c.Helper()
	select {
	case v = <-from:
	case <-time.After(time.Minute):
		c.Fatal("nothing has come")
	}
	return v
}
