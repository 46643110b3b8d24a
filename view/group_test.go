package view_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	metrics "github.com/hashicorp/go-metrics"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/meter"
	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/serf"
	"github.com/swimguard/memberlist/status"
	"github.com/swimguard/memberlist/view"
)

var _ status.View = (*view.Group)(nil)

func TestViewsComeInOrder(t *testing.T) {
	inBubble(t, 1, func(c *cluster) {
		m, got := c.start("m0"), ""
		for v, err := range m.Views(c.Context()) {
			if err != nil {
				got += err.Error()
			} else {
				got += fmt.Sprint(v.Number, v.Members, " ")
				if v.Number < 3 {
					c.start(fmt.Sprint("m", v.Number))
				} else {
					m.Shutdown()
				}
			}
		}
		if want := "1 [m0] 2 [m0 m1] 3 [m0 m1 m2] " + memberlist.ErrShutdown.Error(); got != want {
			c.Errorf("%s, want %s", got, want)
		}
	})
}

func TestRestartsOfAMajority(t *testing.T) {
	for _, dir := range []string{"", t.TempDir()} {
		inBubble(t, 3, func(c *cluster) {
			if dir != "" {
				c.adjust = func(lc *memberlist.Config, vc *view.Config) { vc.Dir = filepath.Join(dir, lc.Name) }
			}
			c.boot(3)
			for _, n := range []int{3, 2} {
				before, victims := c.members[0].View(), c.members[:n]
				c.kill(victims...)
				for _, m := range victims {
					c.start(m.name)
				}
				c.within(4500*ms, "a leader", c.whole)
				if v := c.members[0].View(); v.Token() <= before.Token() || (v.Epoch == before.Epoch) != (dir != "") {
					c.Errorf("%+v follows %+v", v, before)
				}
			}
			if c.logged("ERROR") || c.logged("allow a second leader") {
				c.Errorf("the log has an error, or a warning of a second leader; want neither:\n%s", c.log.String())
			}
		})
	}
}

func TestFound(t *testing.T) {
	inBubble(t, 5, func(c *cluster) {
		c.boot(5)
		m := c.members[4]
		if err := m.Found(c.Context()); !errors.Is(err, view.ErrRunning) {
			c.Fatal(err)
		}
		c.kill(c.members[:3]...)
		time.Sleep(lease) // memberlist needs longer for so many
		if s := m.Status(); s.Spare != -1 || !strings.Contains(s.NoLease, `["m0" "m1" "m2"]`) {
			c.Errorf("Spare = %d, NoLease = %q; want -1, and m0, m1 and m2 named", s.Spare, s.NoLease)
		}
		time.Sleep(time.Minute)
		began := time.Now()
		c.check(m.Found(c.Context()))
		c.within(4500*ms-time.Since(began), "a leader", c.whole)
	})
}

func TestFoundSaysWhatToDoIfAMemberGoesMeanwhile(t *testing.T) {
	inBubble(t, 0, func(c *cluster) {
		a, _, gone := c.start("a"), c.start("b"), c.start("c")
		time.Sleep(lease)
		result := make(chan error)
		go func() { result <- a.Found(c.Context()) }()
		time.Sleep(400 * ms)
		c.kill(gone)
		if err := next(c, result); !errors.Is(err, memberlist.ErrTimeout) || !strings.Contains(err.Error(), "waits for 3 members; if one is gone for good, call Found") {
			c.Fatal(err)
		}
		c.check(a.Found(c.Context()))
		c.within(4500*ms, "holders", c.whole)
	})
}

func TestFoundRefusesWhileOnlyItsPacketsAreLost(t *testing.T) {
	inBubble(t, 3, func(c *cluster) {
		c.boot(3)
		c.network.SetLink("m0", memberlisttest.Any, memberlisttest.Faults{Loss: 1})
		time.Sleep(time.Minute)
		if err := c.members[0].Found(c.Context()); !errors.Is(err, view.ErrRunning) || !strings.Contains(err.Error(), "does not answer") {
			c.Error(err)
		}
	})
}

func TestLeaveGivesUpWithoutAMajority(t *testing.T) {
	inBubble(t, 3, func(c *cluster) {
		c.boot(3)
		c.kill(c.members[:2]...)
		began := time.Now()
		if err := c.members[0].Leave(c.Context()); !errors.Is(err, memberlist.ErrTimeout) || time.Since(began) != 3*lease {
			c.Errorf("%v after %v", err, time.Since(began))
		}
	})
}

func TestNineLeaveAtOnce(t *testing.T) {
	for _, n := range []int{8, 9} {
		inBubble(t, 9, func(c *cluster) {
			c.boot(9)
			var all sync.WaitGroup
			for _, m := range c.members[:n] {
				c.forget(m)
				all.Go(func() {
					if err := errors.Join(m.Leave(c.Context()), m.Shutdown(), m.list.Shutdown()); err != nil {
						c.Error(m.name, err)
					}
				})
			}
			all.Wait()
			time.Sleep(2 * lease)
			if n < 9 && !c.whole() {
				c.Errorf("%d have left: the last member has no agreed view with a lease:\n%s", n, c.log.String())
			}
			if c.logged("lost its lease") {
				c.Errorf("%d have left: a member has lost its lease:\n%s", n, c.log.String())
			}
		})
	}
}

func TestIslandsThatMeetSaySo(t *testing.T) {
	inBubble(t, 1, func(c *cluster) {
		a := c.start("a")
		c.forget(a)
		b := c.start("b")
		c.within(lease+4500*ms, "a leader", c.whole)
		_, err := b.list.Join([]string{a.transport.Addr()})
		c.check(err)
		time.Sleep(2 * lease)
		c.members = append(c.members, a)
		if !c.whole() {
			c.Errorf("the two groups have not become one with all leases:\n%s", c.log.String())
		}
		if !c.logged(`ERROR msg="view: two groups have met`) {
			c.Errorf("the log lacks the error that two groups have met:\n%s", c.log.String())
		}
		time.Sleep(5 * time.Minute)
		if !c.logged("Expect is 1, but 2 members run") {
			c.Errorf("the log lacks \"Expect is 1, but 2 members run\":\n%s", c.log.String())
		}
	})
}

type stuckDelegate struct {
	memberlist.NopDelegate
	ctx context.Context
	got chan string
}

func (d stuckDelegate) NotifyMsg(b []byte) {
	d.got <- string(b)
	<-d.ctx.Done()
}

func TestGroupRunsBesideSerf(t *testing.T) {
	inBubble(t, 3, func(c *cluster) {
		for _, name := range []string{"a", "b", "c"} {
			sc := serf.DefaultConfig()
			sc.NodeName, sc.MemberlistConfig, sc.LogOutput = name, c.listConfig(name), io.Discard
			s, err := serf.Create(sc)
			c.check(err)
			c.Cleanup(func() { s.Shutdown() })
			c.startOn(s.Memberlist(), sc.MemberlistConfig, c.conf)
		}
		c.within(4500*ms, "a leader", c.whole)
	})
}

func TestGroupRunsBesideAStuckDelegateAndABystander(t *testing.T) {
	inBubble(t, 3, func(c *cluster) {
		stuck := stuckDelegate{ctx: c.Context(), got: make(chan string, 8)}
		c.adjust = func(lc *memberlist.Config, _ *view.Config) { lc.Delegate = stuck }
		c.start("a")
		c.start("b")
		m := c.start("stuck")
		_, err := c.create(c.listConfig("bystander")).Join([]string{m.transport.Addr()})
		c.check(err)
		c.within(4500*ms, "a leader", c.whole)
		c.check(c.members[0].list.SendBestEffort(m.list.LocalNode(), []byte("block")))
		time.Sleep(time.Minute)
		if got := next(c, stuck.got); got != "block" {
			c.Errorf("the delegate got %q, want block:\n%s", got, c.log.String())
		}
		if !c.whole() {
			c.Errorf("the group has no agreed view with all leases:\n%s", c.log.String())
		}
		if m.View().Number != 1 {
			c.Errorf("view number = %d, want 1:\n%s", m.View().Number, c.log.String())
		}
		if c.logged("lost its lease") {
			c.Errorf("a member has lost its lease:\n%s", c.log.String())
		}
	})
}

func TestMetricsAreThoseOfTheManual(t *testing.T) {
	sink := metrics.NewInmemSink(time.Hour, time.Hour)
	metrics.NewGlobal(&metrics.Config{FilterDefault: true}, sink)
	defer metrics.NewGlobal(&metrics.Config{}, &metrics.BlackholeSink{})
	inBubble(t, 1, func(c *cluster) {
		c.boot(1)
		nonMember := c.create(c.listConfig("stranger"))
		channel, err := nonMember.OpenChannel(func([]byte) {})
		c.check(err)
		_, err = nonMember.Join([]string{c.members[0].transport.Addr()})
		c.check(errors.Join(err, channel.Send(c.members[0].list.LocalNode(), []byte{1, 99})))
		time.Sleep(2 * time.Second)
		data := sink.Data()[0]
		if data.Gauges["memberlist.view.leader"].Value != 1 || data.Counters["memberlist.view.dropped"].Sum != 1 {
			c.Errorf("want 1 for the gauge memberlist.view.leader and the counter memberlist.view.dropped:\n%v\n%v", data.Gauges, data.Counters)
		}
		got, want := map[string]bool{}, map[string]bool{}
		for _, key := range slices.Concat(slices.Collect(maps.Keys(data.Gauges)), slices.Collect(maps.Keys(data.Counters)), slices.Collect(maps.Keys(data.Samples))) {
			if name, _, _ := strings.Cut(key, ";"); strings.HasPrefix(name, "memberlist.view.") {
				got[name] = true
			}
		}
		for _, m := range meter.All {
			if m.OfView() {
				want[m.Name] = true
			}
		}
		if !maps.Equal(got, want) {
			c.Errorf("%v, want %v", got, want)
		}
	})
}
