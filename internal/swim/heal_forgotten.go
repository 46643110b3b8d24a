package swim

import (
	"time"

	"github.com/swimguard/memberlist/internal/wire"
)

// A seed that is killed may be back before any member has missed it. It then answers pings, and knows none of the
// members that send them. It cannot join them, because they may be another cluster whose member had its name and
// address. So it only says in its acks that it does not know them, and those that have it as a seed try it again.

// mayHaveForgotten reports whether a ping is for this node by name, and comes from a node that is not in the table.
func (c *Core) mayHaveForgotten(p *wire.Ping) bool {
	return len(p.Node) > 0 && len(p.SourceNode) > 0 && c.table.find(p.SourceNode) == nil
}

// noteForgotten tries the seeds where a member was, if that member says in the ack of a probe that it does not
// know this node. It must be called before handleAck ends the probe.
func (c *Core) noteForgotten(now time.Time, a *wire.Ack) {
	if !a.Unknown {
		return
	}
	p, ok := c.awaited[a.SeqNo].(*probe)
	if !ok {
		return
	}
	for i := range c.heal.seeds {
		if s := &c.heal.seeds[i]; s.Answered && !s.since.IsZero() && s.forgot == "" && s.had(p.member.node.Name) {
			s.forgot, s.since = p.member.node.Name, now
			c.hurrySeed(s)
		}
	}
	c.planSeeds(now)
}
