package channel

import (
	"context"
	"fmt"
	"time"

	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/seal"
	"github.com/swimguard/memberlist/internal/shell/driver"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
	"github.com/swimguard/memberlist/internal/wire"
)

const maxMessage = 8 << 20

func (c *Channel) member(name string) core.Member {
	return driver.Get(c.slot.Driver, func(s *core.Core) core.Member { return s.Member(name) })
}

// Reaches reports whether Send accepts that name.
func (c *Channel) Reaches(name string) bool {
	m := c.member(name)
	return c.ctx.Err() == nil && m.Record != nil && m.HasChannel()
}

// route returns the way to a member with a channel. The member's record chooses the encryption even if the
// member is dead, because the death may be false.
func (c *Channel) route(name string) (d swim.Datagram, err error) {
	m := c.member(name)
	switch {
	case c.ctx.Err() != nil:
		return d, context.Cause(c.ctx)
	case m.Record == nil:
		return d, fmt.Errorf("%w: %q", swim.ErrUnknownMember, name)
	case !m.HasChannel():
		return d, fmt.Errorf("%w: %q", reason.ErrNoChannel, name)
	}
	d = swim.Datagram{To: m.Endpoint(), Checksum: m.ReadsChecksum(), Sealing: swim.SealOld}
	policy := c.slot.Driver.Policy()
	canUpgrade := policy == seal.Preferred && m.Seal2()
	if policy == seal.Required || canUpgrade {
		d.Sealing = swim.SealNew
	}
	return d, nil
}

// Send sends a copy of msg, and does not wait.
func (c *Channel) Send(name string, msg []byte) error {
	if len(msg) > maxMessage {
		return reason.MessageTooLarge(len(msg), maxMessage)
	}
	d, err := c.route(name)
	if err != nil {
		return err
	}
	s := c.slot
	msg = append([]byte{byte(wire.TypeLayer), wire.LayerChannel}, msg...)
	if name == s.Driver.Name() {
		s.Handle(msg[1:])
		return nil
	}
	var record []byte
	s.Driver.ReadAt(func(protocol *core.Core, now time.Time) { record = c.introduced.take(protocol, now, name) })
	parts := [][]byte{record, msg}
	if record == nil {
		parts = parts[1:]
	} else if !s.Sender.Fits(parts...) {
		s.Sender.Post(&d, record) // a failure shows with msg
		parts = parts[1:]
	}
	if s.Sender.Fits(parts...) {
		err = s.Sender.Post(&d, parts...)
	} else {
		err = c.pushStream(name, msg[1:])
	}
	if err != nil {
		c.drop(name, err)
	}
	return nil
}

// introductions says which members have got the record of this node with a message lately. A member needs the flag in
// order to answer. But gossip may be slower than the message, the push/pulls of older members lose the flag, and
// comparisons of tables do not cover it.
type introductions struct {
	incarnations map[string]uint32 // of each member when it got the record
	since        time.Time
}

// introduceAgain is how long a lost introduction stays lost. A signed record then costs about 10 bytes a second.
const introduceAgain = 30 * time.Second

// take returns the record of this node if the member is to get it now, or nil.
func (in *introductions) take(protocol *core.Core, now time.Time, name string) (record []byte) {
	if in.incarnations == nil || now.Sub(in.since) >= introduceAgain {
		*in = introductions{make(map[string]uint32), now}
	}
	if incarnation := protocol.Member(name).Incarnation; in.incarnations[name] != incarnation {
		record = protocol.OwnRecord()
		if record != nil {
			in.incarnations[name] = incarnation
		}
	}
	return record
}
