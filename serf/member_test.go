package serf

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/nodetest"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
	"github.com/swimguard/memberlist/serf/internal/message"
)

func leaveOf(name string, ltime uint64) []byte {
	return (&message.Intent{Leave: true, Node: name, LTime: ltime}).Encode()
}

// SR65
func TestTagsSpreadUpToTheirLimit(t *testing.T) {
	run(t, func(c cluster) {
		nodes := c.form(2)
		most, tooMany := map[string]string{"k": strings.Repeat("v", 505)}, map[string]string{"k": strings.Repeat("v", 506)}
		c.must(nodes[0].SetTags(most))
		conf := c.config("x")
		conf.Tags = tooMany
		for _, err := range []error{nodes[0].SetTags(tooMany), errorOf(Create(conf))} {
			c.equal("SizeError", errors.As(err, new(*SizeError)), true)
		}
		nodes[0].LocalMember().Tags["k"] = "a copy"
		pass(time.Second)
		for _, n := range nodes {
			m, _ := n.member("n0")
			c.equal(n.name, fmt.Sprint(newMember(m).Tags, n.told("update")), fmt.Sprint(most, " [member-update n0]"))
		}
	})
}

// D22, D38, SR6, SR13
func TestLeaveIsFirstInAFullQueue(t *testing.T) {
	run(t, func(c cluster) {
		nodes := c.form(3, func(conf *Config) { conf.LeavePropagateDelay = 0 })
		for i := range 10_000 {
			nodes[0].below().NotifyMsg(leaveOf(fmt.Sprint("unknown", i), 1))
		}
		c.equal("queued", nodes[0].Stats()["intent_queue"], 4096)
		began := time.Now()
		c.must(nodes[0].LeaveContext(c.Context()))
		c.equal("sent before the timeout", time.Since(began) < nodes[0].conf.BroadcastTimeout, true)
		nodes[0].Shutdown()
		pass(2 * time.Second)
		c.allSee(nodes, "n0", StatusLeft)
	})
}

// SR14
func TestLeaveWithoutGossipIsStillALeave(t *testing.T) {
	run(t, func(c cluster) {
		nodes := c.form(2)
		mute := c.start("mute", func(conf *Config) { conf.MemberlistConfig.GossipNodes, conf.BroadcastTimeout = 0, time.Millisecond })
		c.join(mute, nodes[0])
		pass(time.Minute)
		c.must(mute.Leave())
		c.equal("warnings", mute.logged("[WARN] serf: Other members may not know"), 1)
		pass(time.Minute)
		c.allSee(nodes, "mute", StatusLeft)
	})
}

// SR5
func TestIntentsStopCirculating(t *testing.T) {
	testkit.Heavy(t)
	run(t, func(c cluster) {
		nodes := c.form(20)
		c.must(nodes[0].Leave())
		nodes[0].Shutdown()
		nodes[1].below().NotifyMsg(leaveOf("n0", 100))
		nodes[2].below().NotifyMsg(leaveOf("n0", 101))
		pass(2 * time.Minute)
		for _, n := range nodes[1:] {
			c.equal("queue and clock", n.Stats()["intent_queue"]+" "+n.Stats()["member_time"], "0 102")
		}
	})
}

// SR2
func TestMembersThatRestartTogetherAreAlive(t *testing.T) {
	testkit.Long(t)
	testkit.Heavy(t)
	run(t, func(c cluster) {
		const size = 150
		nodes := c.form(size)
		var restarts sync.WaitGroup
		for i := 1; i < len(nodes); i++ {
			restarts.Go(func() {
				nodes[i].Leave()
				nodes[i].Shutdown()
				nodes[i] = c.start(nodes[i].name)
				nodes[i].Join(nodes[0].address(), false)
			})
		}
		restarts.Wait()
		pass(time.Minute)
		for _, n := range nodes {
			c.allSee(nodes, n.name, StatusAlive)
		}
	})
}

// SR4, SR42
func TestMemberReturnsAfterALeave(t *testing.T) {
	for _, host := range []string{"n1", "another host"} {
		run(t, func(c cluster) {
			nodes := c.form(2)
			c.must(nodes[1].Leave())
			nodes[1].Shutdown()
			nodes[1] = c.start(host, named("n1"))
			c.join(nodes[0], nodes[1])
			for _, d := range []time.Duration{time.Second, time.Minute} {
				pass(d)
				c.allSee(nodes, "n1", StatusAlive)
			}
		})
	}
}

// D20, D21, SR8, SR11
func TestForceLeaveSparesRunningMembers(t *testing.T) {
	run(t, func(c cluster) {
		nodes := c.form(2)
		c.equal("typo", errors.Is(nodes[0].ForceLeave(c.Context(), "nl", true), ErrUnknownMember), true)
		c.equal("living", errors.Is(nodes[0].ForceLeave(c.Context(), "n1", true), ErrMemberAlive), true)
		for _, name := range []string{"nl", "n0", "n1"} {
			c.must(nodes[0].RemoveFailedNodePrune(name))
		}
		c.allSee(nodes[:1], "n1", StatusLeaving) // the last call has not waited, because no other member was alive
		pass(nodes[0].gossipInterval())
		c.allSee(nodes, "n1", StatusAlive)
		nodes[1].Shutdown()
		pass(time.Minute)
		c.equal("events", nodes[0].told("member"), "[member-join n0 member-join n1 member-failed n1]")
	})
}

// SR12
func TestForceLeaveReachesAMemberThatWasCutOff(t *testing.T) {
	run(t, func(c cluster) {
		nodes := c.form(4)
		nodes[3].Shutdown()
		pass(time.Minute)
		c.isolate(nodes[2], nodes[:2])
		c.must(nodes[0].ForceLeave(c.Context(), "n3", false))
		pass(time.Minute)
		c.allSee(nodes[2:3], "n3", StatusFailed)
		c.Heal()
		pass(3 * time.Minute)
		c.allSee(nodes[:3], "n3", StatusLeft)
		before := c.StatsTo("n3")
		pass(10 * time.Minute)
		c.equal("traffic to it", c.StatsTo("n3"), before)
	})
}

type overrideFunc func(*Member, time.Duration) time.Duration

func (f overrideFunc) ReconnectTimeout(m *Member, d time.Duration) time.Duration { return f(m, d) }

// D23
func TestFailedAndLeftMembersAreReapedApart(t *testing.T) {
	run(t, func(c cluster) {
		nodes := c.form(3, func(conf *Config) {
			conf.TombstoneTimeout, conf.ReconnectTimeout = time.Minute, 2*time.Minute
			conf.ReconnectTimeoutOverride = overrideFunc(func(m *Member, d time.Duration) time.Duration {
				return map[MemberStatus]time.Duration{StatusLeft: d, StatusFailed: 2 * d}[m.Status]
			})
		})
		_, before := nodes[0].GetCachedCoordinate("n2")
		c.must(nodes[1].Leave())
		nodes[2].Shutdown()
		pass(3 * time.Minute)
		c.equal("reaped", nodes[0].told("reap"), "[member-reap n1]")
		pass(2 * time.Minute)
		c.equal("reaped", nodes[0].told("reap"), "[member-reap n1 member-reap n2]")
		_, after := nodes[0].GetCachedCoordinate("n2")
		c.equal("has its coordinate", []bool{before, after}, "[true false]")
		c.equal("own status after the reap", nodes[1].LocalMember().Status, StatusLeft)
	})
}

// unplugged is a transport whose writes fail while down is set.
type unplugged struct {
	memberlist.NodeAwareTransport
	down atomic.Bool
}

func (u *unplugged) WriteToAddress(b []byte, to memberlist.Address) (time.Time, error) {
	if u.down.Load() {
		return time.Time{}, errors.New("network is unreachable")
	}
	return u.NodeAwareTransport.WriteToAddress(b, to)
}

// SR20
func TestNodeWithoutNetworkReportsTheOthers(t *testing.T) {
	run(t, func(c cluster) {
		nodes, link := c.form(2), new(unplugged)
		n := c.start("x", func(conf *Config) {
			link.NodeAwareTransport, conf.MemberlistConfig.Transport = conf.MemberlistConfig.Transport.(memberlist.NodeAwareTransport), link
		})
		c.join(n, nodes[0])
		pass(time.Minute)
		link.down.Store(true)
		c.isolate(n, nodes)
		pass(time.Minute)
		c.equal("failed", n.Stats()["failed"], 2)
	})
}

func TestFloodOfIntentsEndsAndStarvesNothing(t *testing.T) {
	testkit.Slow(t)
	run(t, func(c cluster) {
		nodes := c.form(2, noPushPull) // with more, chance would decide whom the query reaches
		for i := range 4000 {
			nodes[0].below().NotifyMsg(append(leaveOf(fmt.Sprint("unknown", i), 5), make([]byte, 1400)...))
		}
		c.must(nodes[0].UserEvent("e", nil, false))
		c.equal("answers", c.answers(c.ask(nodes[0], "q", nil)), "[n0 n1]")
		pass(5 * time.Second)
		c.equal("events", nodes[1].told("user"), "[user e]")
		pass(5 * time.Minute)
		c.equal("queued", nodes[1].Stats()["intent_queue"], 0)
	})
}

func TestEndlessBroadcastTimeoutSurvivesAPrune(t *testing.T) {
	run(t, func(c cluster) {
		nodes := c.form(2, func(conf *Config) { conf.BroadcastTimeout = 1<<63 - 1 })
		c.must(nodes[0].RemoveFailedNodePrune("n1"))
		pass(time.Second)
		c.allSee(nodes, "n1", StatusAlive)
	})
}

// D22
func TestLeaveIsAlsoSentDirectly(t *testing.T) {
	run(t, func(c cluster) {
		o := c.observe()
		for i := range 100 {
			o.below().NotifyJoin(absentNode(fmt.Sprint(i), 2))
		}
		c.must(o.Leave())
		c.equal("packets", len(drain(o.packets)), 64)
	})
}

func TestSetTagsLeavesAMapInTheConfig(t *testing.T) {
	run(t, func(c cluster) {
		var conf *Config
		c.must(c.start("a", func(given *Config) { conf = given }).SetTags(nil))
		c.equal("Tags is nil", conf.Tags == nil, false)
	})
}

func TestRunningMemberIsNeverSentAsLeft(t *testing.T) {
	run(t, func(c cluster) {
		nodes := c.form(2, func(conf *Config) { conf.MemberlistConfig.FlapHold = time.Hour })
		left := func() []string {
			var state message.State
			c.must(state.Decode(nodes[0].below().LocalState(false)))
			return state.LeftMembers
		}
		for range 3 {
			x := c.start("x")
			c.join(x, nodes[0])
			pass(2 * time.Second)
			x.Shutdown()
			pass(30 * time.Second)
		}
		c.must(nodes[0].ForceLeave(c.Context(), "x", false))
		c.equal("while it is down", left(), "[x]")
		c.join(c.start("x"), nodes[0])
		pass(time.Second)
		c.equal("the status while it is hidden", nodes[0].status("x"), StatusLeft)
		c.equal("while it is hidden", left(), "[]")
	})
}

// The calls wait for all transmissions of the node's message. At one in each round, they would time out.
func TestRemoveFailedNodeAndLeaveEndInTimeOnAWAN(t *testing.T) {
	run(t, func(c cluster) {
		nodes := c.form(12, func(conf *Config) {
			conf.MemberlistConfig.GossipInterval = 500 * time.Millisecond
			conf.MemberlistConfig.GossipNodes = 4
			conf.MemberlistConfig.ProbeInterval = 5 * time.Second
			conf.MemberlistConfig.RetransmitMult = 12
		})
		nodes[11].Shutdown()
		pass(2 * time.Minute)
		c.must(nodes[0].RemoveFailedNode("n11"))
		pass(time.Minute)
		began := time.Now()
		c.must(nodes[1].Leave())
		if took := time.Since(began) - nodes[1].conf.LeavePropagateDelay; took >= nodes[1].conf.BroadcastTimeout {
			t.Errorf("Leave has waited %v for its messages", took)
		}
	})
}

// The other members get the leave intent directly, and here their gossip is quicker than the leaver's.
func TestLeaveEndsInTimeIfItsIntentReturnsBeforeTheFirstRound(t *testing.T) {
	run(t, func(c cluster) {
		nodes := c.form(11)
		leaver := c.start("leaver", func(conf *Config) {
			conf.MemberlistConfig.GossipInterval = 500 * time.Millisecond
			conf.MemberlistConfig.GossipNodes = 4
			conf.MemberlistConfig.RetransmitMult = 12
		})
		c.join(leaver, nodes[0])
		pass(time.Minute)
		began := time.Now()
		c.must(leaver.Leave())
		if took := time.Since(began) - leaver.conf.LeavePropagateDelay; took >= leaver.conf.BroadcastTimeout {
			t.Errorf("Leave has waited %v for its messages, want less than BroadcastTimeout", took)
		}
	})
}

func TestLeaveEventComesBeforeTheJoinAtItsAddress(t *testing.T) {
	run(t, func(c cluster) {
		n := c.start("n0")
		old := wire.Alive{Incarnation: 1, Node: []byte("old"), Addr: []byte{10, 0, 0, 9}, Port: 7946, Vsn: []byte{1, 5, 2, 2, 5, 5}}
		successor := old
		successor.Node = []byte("new")
		leave := wire.Dead{Incarnation: 1, Node: old.Node, From: old.Node}
		nodetest.Feed(n.Memberlist(), nodetest.Alive(old))
		pass(time.Second)
		nodetest.Feed(n.Memberlist(), &swim.Message{Type: wire.TypeDead, Dead: leave}, nodetest.Alive(successor))
		pass(2 * time.Second)
		c.equal("the events", n.told("member-"), "[member-join n0 member-join old member-leave old member-join new]")
	})
}
