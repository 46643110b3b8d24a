package older

import (
	"encoding/base64"
	"fmt"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/memberlisttest"
)

// serfLibrary is what only Serf offers.
type serfLibrary interface {
	ask(role, text string) (replies []string, err error)
	replaceKey(old, next string) (holders map[string]int, err error)
}

func TestEventArrivesOnce(t *testing.T) {
	bothWays(t, oldSerfKind, ourSerfKind, func(c *cluster, actor, other *kind) {
		all := c.form(actor, other)
		c.must(all[0].broadcast("deploy"))
		time.Sleep(spread)
		c.expect("message deploy", 1, all...)
		c.add(other, "late") // gets the event by a push/pull
		time.Sleep(time.Minute)
		c.expect("message deploy", 1, c.running...)
	})
}

func TestQueryReachesMembersThatMatch(t *testing.T) {
	bothWays(t, oldSerfKind, ourSerfKind, func(c *cluster, actor, other *kind) {
		got, err := c.form(actor, other)[0].library.(serfLibrary).ask(other.name, "hello ")
		c.must(err)
		slices.Sort(got)
		if want := []string{"ack m1", "ack m3", "hello m1", "hello m3"}; !slices.Equal(got, want) {
			c.t.Errorf("replies %q, want %q", got, want)
		}
	})
}

func TestKeyRotation(t *testing.T) {
	for _, kinds := range [][]*kind{{oldSerfKind, ourSerfKind}, {ourSerfKind, oldSerfKind}} {
		run(t, kinds[0].name, protections["encrypted"], func(c *cluster) {
			all := c.form(kinds...)
			c.troubled.Store(true) // a packet with the old key can still be under way
			old := base64.StdEncoding.EncodeToString(c.key)
			c.key = []byte("a second key that has 32 bytes..")
			next := base64.StdEncoding.EncodeToString(c.key)
			holders, err := all[0].library.(serfLibrary).replaceKey(old, next)
			c.must(err)
			if !maps.Equal(holders, map[string]int{next: size}) {
				c.t.Errorf("keys: %v", holders)
			}
			c.add(kinds[1], "late")
			c.awaitLists()
		})
	}
}

// Each push/pull between members of Serf raises the Lamport time of a past leave. Depending on their
// number, that time is below, at or above the clock that the returning member learns from its seed.
func TestReturnedMemberDoesNotStayLeaving(t *testing.T) {
	for exchanges := range 6 {
		run(t, fmt.Sprint("joins/", exchanges), protection{}, func(c *cluster) { c.leaveAndReturn(exchanges, c.add) })
		run(t, fmt.Sprint("is-joined/", exchanges), protection{}, func(c *cluster) { c.leaveAndReturn(exchanges, c.start) })
	}
}

func (c *cluster) leaveAndReturn(exchanges int, start func(*kind, string) *member) {
	all := c.form(oldSerfKind)
	c.leave(all[3])
	time.Sleep(2 * time.Second)
	for range exchanges {
		c.pushPull(all[1], all[2])
	}
	c.network.SetFaults(memberlisttest.Faults{Loss: 1}) // so that a push/pull comes before the gossip
	back := start(ourSerfKind, all[3].name)
	c.pushPull(all[0], back) // the member learns of its leave, and refutes it
	c.pushPull(all[0], back) // the seed learns that the member is alive
	c.pushPull(all[0], all[1])
	c.network.SetFaults(lan)
	time.Sleep(spread)
	c.awaitLists()
}

// pushPull lets a member of Serf exchange its state with another member now.
func (c *cluster) pushPull(from, to *member) {
	c.t.Helper()
	_, err := from.library.(*oldSerf).Memberlist().Join([]string{to.transport.Addr()})
	c.must(err)
	synctest.Wait()
}
