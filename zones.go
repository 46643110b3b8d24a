package memberlist

import (
	"time"

	"github.com/swimguard/memberlist/internal/meter"
)

// zoneBatch is how many members askZones asks about in one call, because timers wait for that call. After a join
// to a larger cluster, the remaining members have no zone until later steps of the timer have asked about them.
const zoneBatch = 1024

// askZones asks Config.Zone about members that are new or have changed, and tells the protocol. Only timerLoop
// calls it, so the answers arrive in the order of the records.
func (m *Memberlist) askZones() {
	zoneOf := m.config.Zone
	if zoneOf == nil {
		return
	}
	m.mu.Lock()
	nodes := m.swim.TakeUnzoned(zoneBatch)
	m.mu.Unlock()
	if len(nodes) == 0 {
		return
	}
	began := time.Now()
	call, ok := m.enterCall("Zone", "", began)
	if !ok {
		return
	}
	defer m.leaveCall(call)
	defer m.reportSlow("Zone", len(nodes), began)
	zones := make([]string, len(nodes))
	for i, n := range nodes {
		if m.closing.Load() {
			return
		}
		zones[i] = zoneOf((*Node)(n))
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for i, n := range nodes {
		m.swim.SetZone(n.Name, zones[i])
	}
}

// reportZone reports how many members this node prefers, if Config.Zone is set.
func (m *Memberlist) reportZone() {
	if m.config.Zone == nil {
		return
	}
	m.mu.Lock()
	zoning := m.swim.Zoning()
	m.mu.Unlock()
	m.meter.Report(meter.ZoneMembers, zoning.Preferred)
}
