package sim

import (
	"math"
	"strconv"

	"github.com/swimguard/memberlist/internal/swim"
)

// setZones gives the core of n the zones of its members, as internal/shell does each time the timer
// fires.
func (c *Cluster) setZones(n *Node) {
	if c.options.Zone == nil {
		return
	}
	for _, m := range n.Core.TakeUnzoned(math.MaxInt) {
		n.Core.SetZone(m.Name, c.options.Zone(n, m))
	}
}

// zone returns Options.Zone for the setting zones=k. The zone of a member is the last byte of its
// address plus the length of its metadata, modulo k. So an update can move a member to another
// zone.
func (c *Case) zone() func(*Node, *swim.Node) string {
	zones, _ := strconv.Atoi(c.Settings["zones"])
	if zones <= 0 {
		return nil
	}
	return func(_ *Node, m *swim.Node) string {
		return strconv.Itoa((int(m.Addr[len(m.Addr)-1]) + len(m.Meta)) % zones)
	}
}
