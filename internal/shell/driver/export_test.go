package driver

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
)

const ZoneBatch = zoneBatch

// StepDirect is Step, but waits for the transport.
func (d *Driver) StepDirect(f func(s *core.Core, now time.Time)) { d.run(f, true) }

// Waits returns how many operations are awaited.
func (d *Driver) Waits() int { return Get(d, func(*core.Core) int { return len(d.waits) }) }

// AfterWatchEvent makes each step call f when it has queued an event for a watch.
func (d *Driver) AfterWatchEvent(f func()) {
	d.Read(func(*core.Core) {
		queue := d.out.Watch
		d.out.Watch = func(w swim.Watch, e swim.WatchEvent) {
			queue(w, e)
			f()
		}
	})
}
