package serf

import (
	"testing"
	"time"

	"github.com/swimguard/memberlist/memberlisttest"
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
