package swim

import (
	"maps"
	"time"

	"github.com/swimguard/memberlist/internal/wire"
)

// A node that has missed a death still lists the member when all others have reaped it. To the others, the
// member's record would look like that of a newcomer, and the member would come back. So a node remembers the
// names that it has reaped. In a comparison it does not take such a record, and answers that the member is
// dead. The other node then suspects the member. If the member lives, it refutes with a higher incarnation,
// which counts.

// grave is what remains of a member that was reaped.
type grave struct {
	name        string
	incarnation uint32
	reaped      time.Duration // since memberTable.epoch
}

// A node keeps up to maxGraves graves. The first regular round after graveTime removes a grave.
const (
	maxGraves = 4096
	graveTime = 10 * time.Minute
)

// digGrave remembers m, unless m may have been invented, the table is not compared, or there is no room.
// Only regular rounds forget graves, so a node without push/pulls digs none.
func (c *Core) digGrave(now time.Time, m *member) {
	if c.p.PushPullInterval <= 0 || !c.compares() || m.details().unheard || len(c.graves) == maxGraves {
		return
	}
	if c.graves == nil {
		c.graves = make(map[uint32]grave)
	}
	c.graves[m.rank] = grave{m.node.Name, m.incarnation, now.Sub(c.table.epoch)}
}

// isBuried reports whether a member of that name was reaped at that incarnation or a later one.
func (c *Core) isBuried(name []byte, incarnation uint32) bool {
	g, ok := c.graves[shortRank(string(name))]
	return ok && g.name == string(name) && incarnation <= g.incarnation
}

// noteReturn forgets all graves if a newcomer is a member that was buried. A partition may have healed, or many
// members restart, and each of them would have to refute.
func (c *Core) noteReturn(a *wire.Alive) {
	if c.graves != nil && c.isBuried(a.Node, a.Incarnation) {
		c.graves = nil
	}
}

func (c *Core) forgetGraves(now time.Time) {
	maps.DeleteFunc(c.graves, func(_ uint32, g grave) bool { return now.Sub(c.table.epoch)-g.reaped > graveTime })
	if len(c.graves) == 0 {
		c.graves = nil
	}
}
