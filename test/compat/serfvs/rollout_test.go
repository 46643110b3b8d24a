package serfvs

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/memberlisttest"
)

// Each member is replaced twice, under its name and at its address: by this library, and then by Serf again.
func TestRolloutAndRollback(t *testing.T) {
	key := []byte("0123456789abcdef")
	for name, s := range map[string]settings{"plain": {}, "encrypted": {key: key}, "labelled": {key: key, label: "blue"}} {
		t.Run(name, func(t *testing.T) {
			run(t, func(c *cluster) {
				c.form(few, s, theirs)
				c.troubled.Store(true) // a member that returns refutes its own leave
				for step := range 2 * few {
					next := []*kind{ours, theirs}[step/few]
					s.tags = map[string]string{"library": next.name}
					c.replace(c.running()[0], next, s)
					c.expectReplies(c.running()[0], fmt.Sprint("step ", step), params{}, c.running()...)
					c.must(c.running()[few-1].UserEvent("step", fmt.Append(nil, step), false))
					time.Sleep(spread)
					c.expect(fmt.Sprint("event step ", step), 1, c.running()...)
				}
			})
		})
	}
}

func (c *cluster) replace(old *member, next *kind, s settings) {
	c.t.Helper()
	c.must(old.Leave())
	c.must(old.Shutdown())
	time.Sleep(2 * time.Second)
	m := c.start(next, old.name, s)
	c.join(m, c.running()[0], false)
	c.await("the new tags", func(at *member) bool { return at.view()[m.name].tags["library"] == next.name })
	for _, each := range c.running() {
		c.awaitStatus(each, "alive")
	}
	time.Sleep(spread)
}

// Each push/pull between members of Serf raises the Lamport time of a past leave. Depending on their
// number, that time is below, at or above the clock that the returning member learns from its seed.
func TestReturnedMemberDoesNotStayLeaving(t *testing.T) {
	for exchanges := range 6 {
		for _, how := range []string{"joins", "is joined"} {
			t.Run(fmt.Sprint(how, " after ", exchanges), func(t *testing.T) {
				run(t, func(c *cluster) { c.leaveAndReturn(exchanges, how == "joins") })
			})
		}
	}
}

func (c *cluster) leaveAndReturn(exchanges int, joins bool) {
	all := c.form(few, settings{}, theirs)
	c.troubled.Store(true)
	c.must(all[3].Leave())
	c.must(all[3].Shutdown())
	time.Sleep(2 * time.Second)
	for range exchanges {
		c.pushPull(all[1], all[2])
	}
	c.network.SetFaults(memberlisttest.Faults{Loss: 1}) // so that a push/pull comes before the gossip
	back := c.start(ours, all[3].name, settings{})
	if joins {
		c.join(back, all[0], false)
	}
	c.pushPull(all[0], back) // the member learns of its leave, and refutes it
	c.pushPull(all[0], back) // the seed learns that the member is alive
	c.pushPull(all[0], all[1])
	c.network.SetFaults(lan(0))
	time.Sleep(spread)
	for _, m := range c.running() {
		c.awaitStatus(m, "alive")
	}
}

// pushPull lets a member of Serf exchange its state with another member now.
func (c *cluster) pushPull(from, to *member) {
	c.t.Helper()
	_, err := from.library.(theirSerf).Memberlist().Join([]string{to.transport.Addr()})
	c.must(err)
	synctest.Wait()
}
