package driver

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim/core"
)

const ZoneBatch = zoneBatch

// StepDirect is Step, but waits for the transport.
func (d *Driver) StepDirect(f func(s *core.Core, now time.Time)) { d.run(f, true) }

// Waits returns how many operations are awaited.
func (d *Driver) Waits() int { return Get(d, func(*core.Core) int { return len(d.waits) }) }
