package driver

import (
	"github.com/swimguard/memberlist/internal/meter"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
)

// ZoneBatch is how many members askZones asks about in one call, because timers wait for that call. After a join
// to a larger cluster, the remaining members have no zone until later steps of the timer have asked about them.
const ZoneBatch = 1024

// askZones asks Config.Zone about members that are new or have changed, and tells the protocol. Only Run
// calls it, so the answers arrive in the order of the records.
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

// reportZone reports how many members this node prefers, if Config.Zone is set.
func (d *Driver) reportZone(p Program) {
	if p.HasZones() {
		d.report.Meter.Report(meter.ZoneMembers, Get(d, (*core.Core).Zoning).Preferred)
	}
}
