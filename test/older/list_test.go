package older

import (
	"strings"
	"testing"
	"time"
)

// listLibrary is what only memberlist offers.
type listLibrary interface {
	send(to, text string, reliably bool) error
}

// delegate has the callbacks whose types are the same in all versions.
type delegate struct{ m *member }

func (d delegate) NodeMeta(int) []byte    { return []byte(d.m.currentRole()) }
func (d delegate) NotifyMsg(b []byte)     { d.m.note("message " + string(b)) }
func (d delegate) LocalState(bool) []byte { return []byte(d.m.name) }

func (d delegate) MergeRemoteState(b []byte, join bool) {
	if join {
		d.m.note("state " + string(b))
	}
}

// textBroadcast implements B, the interface Broadcast of one version.
type textBroadcast[B any] string

func (textBroadcast[B]) Invalidates(B) bool { return false }
func (b textBroadcast[B]) Message() []byte  { return []byte(b) }
func (textBroadcast[B]) Finished()          {}

func TestStateAndMessagesArrive(t *testing.T) {
	bothWays(t, oldListKind, ourListKind, func(c *cluster, actor, other *kind) {
		to := c.add(other, "to")
		from := c.add(actor, "from")
		long := strings.Repeat("stream", 1000)
		c.must(from.library.(listLibrary).send(to.name, "packet", false))
		c.must(from.library.(listLibrary).send(to.name, long, true))
		c.must(from.broadcast("gossip"))
		time.Sleep(spread)
		c.expect("state from", 1, to)
		c.expect("state to", 1, from)
		c.expect("message packet", 1, to)
		c.expect("message "+long, 1, to)
		if to.count("message gossip") == 0 {
			c.t.Error("the broadcast has not arrived")
		}
	})
}
