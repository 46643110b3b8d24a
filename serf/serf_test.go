package serf

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
)

// D18, SR67
func TestZeroMeansTheDefault(t *testing.T) {
	run(t, func(c cluster) {
		nodes := c.form(2, func(conf *Config) {
			*conf = Config{NodeName: conf.NodeName, MemberlistConfig: conf.MemberlistConfig, LogOutput: io.Discard, extraConfig: conf.extraConfig}
		})
		c.must(nodes[0].UserEvent("e", nil, false))
		c.equal("answers", c.answers(c.ask(nodes[0], "q", nil)), "[n0 n1]")
		c.must(nodes[0].LeaveContext(c.Context()))
		pass(time.Minute)
		c.equal("events", nodes[1].told("user"), "[user e]")
		c.allSee(nodes, "n0", StatusLeft)
	})
}

type mergeFunc func([]*Member) error

func (f mergeFunc) NotifyMerge(members []*Member) error { return f(members) }

// D5, SR64
func TestMessagesDuringCreateAreHandled(t *testing.T) {
	run(t, func(c cluster) {
		o := c.observe(func(conf *Config) {
			conf.Merge = mergeFunc(func([]*Member) error { // Create asks about this node
				below := conf.MemberlistConfig
				below.Events.NotifyJoin(absentNode("asker", 9))
				below.Delegate.NotifyMsg(queryOf(absentNode("asker", 9), 1, 0))
				below.Delegate.NotifyMsg(leaveOf("self", 7))
				pass(time.Millisecond)
				return nil
			})
		})
		c.equal("acks and status", fmt.Sprint(len(drain(o.packets)), o.LocalMember().Status), "1 alive")
	})
}

func TestRefusedNodeStillWorks(t *testing.T) {
	run(t, func(c cluster) {
		refusal := errors.New("wrong data centre")
		n := c.start("a", func(conf *Config) { conf.Merge = mergeFunc(func([]*Member) error { return refusal }) })
		c.equal("join", errors.Is(errorOf(n.Join(c.start("b").address(), false)), refusal), true)
		c.equal("tags", errors.Is(n.SetTags(nil), memberlist.ErrNotMember), true)
		c.equal("members, self, answers, leave", fmt.Sprint(n.Members(), n.LocalMember().Status, c.answers(c.ask(n, "q", nil)), n.Leave()), "[] none [] <nil>")
	})
}

// D40, SR55
func TestFailedCreateLeavesNothing(t *testing.T) {
	run(t, func(c cluster) {
		conf := c.config("a")
		withSnapshots(t)(conf)
		conf.MemberlistConfig.SecretKey = []byte("short")
		c.equal("error", strings.HasPrefix(fmt.Sprint(errorOf(Create(conf))), "Failed to create memberlist: "), true)
		c.equal("state", conf.MemberlistConfig.Delegate.(delegate).State(), SerfShutdown)
		c.must(os.Remove(conf.SnapshotPath))
		pass(time.Minute)
		c.equal("written again", errorOf(os.Stat(conf.SnapshotPath)) == nil, false)
	})
}

// D41
func TestShutdownFromAHandlerEndsEverything(t *testing.T) {
	run(t, func(c cluster) {
		var n *node
		n = c.start("a", func(conf *Config) { conf.EventCh, conf.OnQuery = make(chan Event), func(*Query) { n.Shutdown() } })
		began, r := time.Now(), c.ask(n, "stop", &QueryParam{Timeout: time.Hour})
		<-n.ShutdownCh()
		<-r.ResponseCh()
		c.equal("took", time.Since(began).Truncate(time.Second), "0s")
		for i, err := range []error{n.Leave(), n.SetTags(nil), n.RemoveFailedNode("x"), errorOf(n.Join(nil, false)), errorOf(n.KeyManager().ListKeys())} {
			c.equal(fmt.Sprint("call ", i), errors.Is(err, memberlist.ErrShutdown), true)
		}
	})
}

// D42
func TestOneConfigServesTwoNodes(t *testing.T) {
	run(t, func(c cluster) {
		conf, events := c.config("a"), make(chan Event, 8)
		conf.EventCh = events
		a, err := Create(conf)
		c.must(err)
		defer a.Shutdown()
		pass(0)
		conf.NodeName, conf.EventCh, conf.MemberlistConfig.Transport = "b", nil, c.Transport("b")
		b, err := Create(conf)
		c.must(err)
		defer b.Shutdown()
		c.must(errorOf(b.Join([]string{a.Memberlist().LocalNode().Address()}, false)))
		params := new(QueryParam)
		c.must(errorOf(b.Query("q", nil, params)))
		pass(time.Second)
		c.equal("events and timeout", fmt.Sprint(drain(events), params.Timeout), "[member-join member-join query: q] 0s")
	})
}

// D11, SR22
func TestHandlersMayCallEveryMethod(t *testing.T) {
	for kind := range 4 {
		run(t, func(c cluster) {
			self, peer := make(chan *node, 1), c.start("peer", withOldKey)
			handler := sync.OnceFunc(func() {
				n := <-self
				c.equal("errors", errors.Join(
					errorOf(n.Join(peer.address(), false)), n.SetTags(n.Members()[0].Tags), n.UserEvent("e", nil, false),
					errorOf(n.KeyManager().ListKeys()), n.RemoveFailedNode("x"), n.LeaveContext(c.Context()), n.Shutdown(),
				), nil)
			})
			n := c.start("a", withOldKey, func(conf *Config) {
				conf.extraConfig = []ConfigAdditions{
					{OnMemberEvent: func(MemberEvent) { handler() }}, {OnUserEvent: func(UserEvent) { handler() }},
					{OnQuery: func(*Query) { handler() }}, {OnConflict: func(_, _ Member) { handler() }},
				}[kind]
			})
			n.UserEvent("e", nil, false)
			n.Query("q", nil, nil)
			n.below().NotifyConflict(absentNode("x", 8), absentNode("x", 9))
			self <- n
			pass(10 * time.Second)
			c.equal("state", n.State(), SerfShutdown)
		})
	}
}

// D39, SR23, SR66: this test gives the race detector something to check.
func TestAllMethodsAtOnce(t *testing.T) {
	run(t, func(c cluster) {
		nodes := c.form(3, withOldKey, withSnapshots(t))
		var callers sync.WaitGroup
		for _, n := range nodes {
			for _, call := range []func(){
				func() { n.SetTags(map[string]string{"at": time.Now().String()}) },
				func() { n.Members()[0].Tags["mine"] = n.Stats()["members"] },
				func() {
					c.answers(c.ask(n, "q", &QueryParam{FilterTags: map[string]string{"at": "."}, RelayFactor: 1}))
				},
				func() { n.Query(queryConflict, []byte("n0"), nil) },
				func() { n.UserEvent("e", nil, true) },
				func() { n.KeyManager().InstallKey(newKey) },
				func() { n.RemoveFailedNodePrune("n1") },
				func() { n.Join(nodes[0].address(), true) },
				func() { n.GetCachedCoordinate("n1") },
			} {
				callers.Go(func() {
					for range 20 {
						call()
						time.Sleep(500 * time.Millisecond)
					}
				})
			}
		}
		callers.Wait()
		pass(time.Minute)
		c.allSee(nodes, "n1", StatusAlive)
	})
}

// SR58
func TestCoordinatesFollowPings(t *testing.T) {
	run(t, func(c cluster) {
		c.SetFaults(memberlisttest.Faults{Latency: 20 * time.Millisecond})
		nodes := c.form(3)
		pass(5 * time.Minute)
		a, _ := nodes[0].GetCachedCoordinate("n1")
		b, _ := nodes[0].GetCachedCoordinate("n2")
		c.equal("estimate", a.DistanceTo(b).Round(10*time.Millisecond), "40ms")
		for i := range 100 {
			nodes[0].below().NotifyPingComplete(absentNode("n1", 2), time.Duration(-i), nodes[1].below().AckPayload())
		}
		c.equal("errors, warnings, dropped", fmt.Sprint(nodes[0].logged("[ERR]"), nodes[0].logged("[WARN]"), nodes[0].Dropped()), "0 1 map[bad coordinate:99]")
	})
}

func TestSlogGetsBothLayers(t *testing.T) {
	run(t, func(c cluster) {
		nodes := c.form(2, func(conf *Config) {
			conf.Slog, conf.MemberlistConfig.LogOutput = slog.New(slog.NewTextHandler(conf.LogOutput, nil)), nil
		})
		nodes[1].Shutdown()
		pass(time.Minute)
		c.equal("records", fmt.Sprint(nodes[0].logged("event=EventMemberFailed member=n1"), nodes[0].logged(`msg="member has failed"`)), "1 1")
	})
}

func TestLamportClockDoesNotWrap(t *testing.T) {
	var clock LamportClock
	clock.Witness(math.MaxUint64)
	if clock.Increment() != math.MaxUint64 {
		t.Errorf("the clock is at %d after Increment, want it to stay at MaxUint64", clock.Time())
	}
}
