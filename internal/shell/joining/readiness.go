package joining

import (
	"time"

	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/peek"
	"github.com/swimguard/memberlist/internal/resolve"
	"github.com/swimguard/memberlist/internal/shell/driver"
	"github.com/swimguard/memberlist/internal/swim/core"
)

// IsOwnAddress implements peek.Seeds.
func (j *Joiner) IsOwnAddress(address string) bool {
	at, _ := resolve.IPAddress(address, j.settings.Port()) // Join reports the error
	return driver.Get(j.driver, func(s *core.Core) bool { return s.Search().IsOwnAddress(at) })
}

// IsOnlySeed implements peek.Seeds.
func (j *Joiner) IsOnlySeed() bool { return driver.Get(j.driver, (*core.Core).IsOnlySeed) }

// LastRefusal implements peek.Seeds.
func (j *Joiner) LastRefusal() time.Time { return j.report.Seeds.LastRefusal() }

// HasJoined implements peek.Seeds.
func (j *Joiner) HasJoined() bool { return j.pushPull.HasMerged() && j.inbox.HasListedOthers() }

// KnowsOthers implements peek.Seeds.
func (j *Joiner) KnowsOthers() bool { return !driver.Get(j.driver, (*core.Core).Alone) }

// Readiness implements peek.Seeds.
func (j *Joiner) Readiness() *peek.Readiness { return &j.readiness }

// WarnNotReady implements peek.Seeds.
func (j *Joiner) WarnNotReady() { j.report.Log.Write(logs.NotReady) }
