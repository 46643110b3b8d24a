package driver

import (
	"github.com/swimguard/memberlist/internal/meter"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
)

// ZoneBatch is how many members askZones asks about in one call, because timers wait for that call.
// After a join to a larger cluster, the remaining members have no zone until later steps of the
// timer have asked about them.
const ZoneBatch = 1024

// askZones gets the zones of new or changed members from Config.Zone, and stores them in the
// protocol. Only Run calls it, so an older answer never overwrites a newer one.
func (d *Driver) askZones(p Program) {
	if !p.HasZones() {
		return
	}
	nodes := Get(d, func(s *core.Core) []*swim.Node { return s.TakeUnzoned(ZoneBatch) })
	if len(nodes) == 0 {
		return
	}
	zones := p.Zones(nodes)
	d.Read(func(s *core.Core) {
		for i, zone := range zones {
			s.SetZone(nodes[i].Name, zone)
		}
	})
}

// reportZone sets the gauge of members that this node prefers because of their zone, if Config.Zone
// is set.
func (d *Driver) reportZone(p Program) {
	if p.HasZones() {
		d.report.Meter.Report(meter.ZoneMembers, Get(d, (*core.Core).Zoning).Preferred)
	}
}
