package layer

import (
	"context"
	"errors"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
)

// ErrNoAck is returned by PeerProbes if no ack has come within Config.ProbeTimeout.
var ErrNoAck = errors.New("the ping got no ack")

// PeerProbes reads a part of a member's probe log with one ping. want is an encoded
// probelog.Request. peer may be this node.
//
// got is empty if the member runs another implementation, or is asked too often. Errors match
// ErrNoAck, ErrUnknownMember, ErrShutdown or the cause of ctx.
func (n *Node) PeerProbes(ctx context.Context, peer string, want []byte) (got []byte, err error) {
	member, err := n.driver.Find(peer)
	if err != nil {
		return nil, err
	}
	if peer == n.driver.Name() {
		room := n.settings.PacketRoom()
		n.driver.Step(func(c *core.Core, now time.Time) { got = c.ReadLog(now, want, room) })
		return got, nil
	}
	how, err := n.driver.Measure(ctx, func(c *core.Core, now time.Time) swim.Ticket { return c.PingFor(now, member, want) })
	if err == nil && !how.OK {
		err = ErrNoAck
	}
	return []byte(how.Got), err
}
