package serf

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/serf/internal/core"
)

// hideForLoss lets the last node lose most inbound packets, until the first one hides it.
func (c cluster) hideForLoss(nodes []*node) *node {
	sick := nodes[len(nodes)-1]
	c.SetLink(memberlisttest.Any, sick.name, memberlisttest.Faults{Latency: time.Millisecond, Loss: 0.8, StreamLoss: 0.8})
	for range 600 {
		pass(time.Second)
		if why, _ := nodes[0].list.Explain(sick.name); why.LossPercent > 0 {
			return sick
		}
	}
	c.Fatal("the member is not hidden")
	return nil
}

// formWithHeld is form, but the last node has failed so often that the others hide it. Its network is healthy.
func (c cluster) formWithHeld(size int, changes ...func(*Config)) (others []*node, held *node) {
	changes = append(changes, noPushPull, func(conf *Config) { conf.MemberlistConfig.FlapHold = 5 * time.Minute })
	nodes := c.form(size, changes...)
	others, held = nodes[:size-1], nodes[size-1]
	for range 8 {
		held.Shutdown()
		pass(15 * time.Second)
		held = c.start(held.name, changes...)
		c.join(held, others[0])
		pass(3 * time.Second)
		if why, _ := others[0].list.Explain(held.name); !why.HeldUntil.IsZero() {
			return others, held
		}
	}
	c.Fatal("the member is not held")
	return nil, nil
}

// pairWithHeld is formWithHeld for two nodes. It begins with three, because a node that hears nobody holds nobody.
func (c cluster) pairWithHeld(changes ...func(*Config)) (others []*node, held *node) {
	others, held = c.formWithHeld(3, changes...)
	c.must(others[1].Leave())
	others[1].Shutdown()
	return others[:1], held
}

func TestRunningMembersIncludeHiddenOnes(t *testing.T) {
	run(t, func(c cluster) {
		others, held := c.formWithHeld(3)
		list := others[0].list
		c.equal("shown", list.NumMembers(), 2)
		c.equal("running", len(list.RunningMembers()), 3)
		hash := list.ViewHash()
		c.must(held.Leave())
		c.equal("running after the leave", len(list.RunningMembers()), 2)
		c.equal("the hash has changed", list.ViewHash() != hash, true)
		c.allSee(others, held.name, StatusLeft)
	})
	run(t, func(c cluster) {
		nodes := c.form(8)
		c.hideForLoss(nodes)
		c.equal("shown", nodes[0].list.NumMembers(), 7)
		c.equal("running", len(nodes[0].list.RunningMembers()), 8)
	})
}

func TestKeyRequestsNeedTheAnswerOfAHiddenMember(t *testing.T) {
	run(t, func(c cluster) {
		others, held := c.formWithHeld(3, withOldKey)
		keys := others[0].KeyManager()
		c.SetLink(held.name, "n0", memberlisttest.Faults{Latency: 300 * time.Millisecond})
		counts := func(r *KeyResponse, err error) string { return fmt.Sprint(r.NumResp, r.NumNodes, r.Messages, err) }
		const complete = "3 3 map[] <nil>"
		c.equal("install", counts(keys.InstallKey(newKey)), complete)
		c.equal("the check refuses while a member is listed as failed", keys.CheckUseKey(c.Context(), newKey) != nil, true)
		c.equal("use", counts(keys.UseKey(newKey)), complete)
		c.equal("remove", counts(keys.RemoveKey(oldKey)), complete)
		c.equal("list", counts(keys.ListKeys()), complete)
		c.Cut(held.name, "n0")
		c.equal("silent", counts(keys.InstallKey(oldKey)), "2 3 map[n2:no answer] 2/3 nodes reported success")
	})
}

// Now and then the lossy member is declared dead, and refutes that.
func TestInstalledKeyHasReachedALossyMember(t *testing.T) {
	run(t, func(c cluster) {
		nodes := c.form(8, withOldKey)
		sick := c.hideForLoss(nodes)
		install := func() {
			r, err := nodes[0].KeyManager().InstallKey(newKey)
			if r.NumNodes != 8 || (err == nil) != (r.NumResp == 8) {
				c.Fatalf("%+v, %v", r, err)
			}
		}
		for range 10 {
			install()
		}
		c.isolate(sick, nodes[:7])
		for i := 0; i < 120 && len(nodes[0].list.RunningMembers()) == 8; i++ {
			pass(time.Second)
		}
		c.equal("running", len(nodes[0].list.RunningMembers()), 7)
		install()
		listed, _ := nodes[0].KeyManager().ListKeys()
		c.equal("names the remedy", strings.Contains(listed.Messages[sick.name], "ForceLeave"), true)
		c.must(nodes[0].ForceLeave(c.Context(), sick.name, false))
		r, _ := nodes[0].KeyManager().InstallKey(newKey)
		c.equal("asked after ForceLeave", r.NumNodes, 7)
	})
}

func TestHiddenMemberIsNotGivenUp(t *testing.T) {
	run(t, func(c cluster) {
		others, held := c.pairWithHeld(func(conf *Config) {
			conf.ReconnectTimeout, conf.ReconnectInterval = 30*time.Second, 5*time.Second
		})
		n := others[0]
		joins := read(n.Serf, (*core.Core).Stats).MemberTime
		pass(time.Minute)
		c.allSee(others, held.name, StatusFailed)
		c.equal("member time, which each reconnect raises", read(n.Serf, (*core.Core).Stats).MemberTime, joins)
		c.equal("ForceLeave refuses", errors.Is(n.ForceLeave(c.Context(), held.name, true), ErrMemberAlive), true)
	})
}

func TestMessagesReachTheOnlyOtherMemberWhileItIsHidden(t *testing.T) {
	run(t, func(c cluster) {
		others, held := c.pairWithHeld()
		pass(10 * time.Second)
		c.must(others[0].UserEvent("deploy", nil, false))
		pass(time.Second)
		c.equal("events", held.told("user"), "[user deploy]")
		fx := others[0].decide(func(protocol *core.Core, now time.Time) {
			c.equal("a leave waits", protocol.Leave(now) != 0, true)
		})
		c.equal("members that are told directly", len(fx.Packets), 1)
	})
}

func TestHiddenMemberThatIsNotListedAsksAndIsReminded(t *testing.T) {
	run(t, func(c cluster) {
		others, held := c.pairWithHeld(withOldKey)
		c.must(others[0].RemoveFailedNodePrune(held.name))
		c.allSee(others, held.name, StatusNone)
		c.equal("its request", errorOf(held.KeyManager().ListKeys()), nil)
		c.Cut(held.name, "n0")
		time.AfterFunc(500*time.Millisecond, c.Heal)
		r, _ := others[0].KeyManager().ListKeys()
		c.equal("answers after a lost one", r.NumResp, 2)
	})
}

func TestWaitEndsWhenTheLastHiddenMemberDies(t *testing.T) {
	run(t, func(c cluster) {
		others, held := c.pairWithHeld(func(conf *Config) {
			conf.MemberlistConfig.RetransmitMult = 10000 // the intent outlasts the member
		})
		held.Shutdown()
		ctx, cancel := context.WithTimeout(c.Context(), 2*time.Minute)
		defer cancel()
		began := time.Now()
		c.must(others[0].broadcast(ctx, (*core.Core).Leave))
		if took := time.Since(began); took == 0 || took > time.Minute {
			c.Errorf("it has waited for %v", took)
		}
	})
}

func TestKeysRotateWhileANewcomerIsUnconfirmed(t *testing.T) {
	run(t, func(c cluster) {
		confirm := func(conf *Config) { conf.MemberlistConfig.ConfirmNewcomers = true }
		nodes := c.form(3, withOldKey, confirm)
		newMember := c.start("new", withOldKey, confirm)
		c.SetLink("new", "n0", memberlisttest.Faults{Latency: 900 * time.Millisecond})
		c.must(errorOf(newMember.Join([]string{nodes[1].list.LocalNode().Address()}, false)))
		pass(500 * time.Millisecond)
		c.allSee(nodes[:1], "new", StatusNone)
		keys := nodes[0].KeyManager()
		r, err := keys.InstallKey(newKey)
		c.must(err)
		c.equal("answers", r.NumResp, 4)
		c.must(errorOf(keys.UseKey(newKey)))
		c.must(errorOf(keys.RemoveKey(oldKey)))
		pass(time.Minute)
		c.allSee(nodes, "new", StatusAlive)
	})
}

func TestHiddenMemberThatLeavesWithoutAnIntentHasLeft(t *testing.T) {
	run(t, func(c cluster) {
		others, held := c.formWithHeld(3)
		c.must(held.list.Leave(time.Second))
		pass(2 * time.Second)
		c.allSee(others, held.name, StatusLeft)
	})
}

func TestLeaveThatOvertakesTheEventOfAHidingCounts(t *testing.T) {
	run(t, func(c cluster) {
		n, x := c.form(1)[0], absentNode("x", 9)
		n.below().NotifyJoin(x)
		left, hidden := *x, *x
		left.State, hidden.State = memberlist.StateLeft, memberlist.StateDead
		n.records.Put("x", (*swim.Node)(&left))
		n.below().NotifyLeave(&hidden)
		c.equal("status", n.status("x"), StatusLeft)
	})
}

func TestHiddenMemberShowsItsTags(t *testing.T) {
	run(t, func(c cluster) {
		others, held := c.formWithHeld(3)
		c.must(held.SetTags(map[string]string{"v": "2"}))
		pass(5 * time.Second)
		c.allSee(others, held.name, StatusFailed)
		m, _ := others[0].member(held.name)
		c.equal("metadata", m.Meta, held.list.LocalNode().Meta)
	})
}
