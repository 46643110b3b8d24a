package joining

import (
	"sync/atomic"
	"time"

	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/resolve"
	"github.com/swimguard/memberlist/internal/shell/driver"
	"github.com/swimguard/memberlist/internal/swim/core"
)

// Readiness is the state behind seeds.Ready.
type Readiness struct {
	Asked   atomic.Bool // the program has called seeds.Ready
	Joined  atomic.Bool // the node has joined, or has appeared to be the first member
	Leaving atomic.Bool // package serf has begun a leave, which reaches the Memberlist later

	DNSFailed atomic.Bool // a name server has timed out in the last LookupSeeds
}

// IsOwnAddress reports whether an address from LookupSeeds can lead only to this node.
func (j *Joiner) IsOwnAddress(address string) bool {
	at, _ := resolve.IPAddress(address, j.settings.Port()) // Join reports the error
	return driver.Get(j.driver, func(s *core.Core) bool { return s.Search().IsOwnAddress(at) })
}

// IsOnlySeed reports whether the node is alone, and each of its seeds has led to itself.
func (j *Joiner) IsOnlySeed() bool { return driver.Get(j.driver, (*core.Core).IsOnlySeed) }

// LastRefusal returns when a join of a listed address last failed although the transport had not failed to connect.
func (j *Joiner) LastRefusal() time.Time { return j.report.Seeds.LastRefusal() }

// HasJoined reports whether the node has merged a table with another member, has delivered the
// events of that merge, and has listed another member, which ConfirmNewcomers delays.
func (j *Joiner) HasJoined() bool { return j.pushPull.HasMerged() && j.inbox.HasListedOthers() }

// KnowsOthers reports whether the node has another member, even one that Members hides.
func (j *Joiner) KnowsOthers() bool { return !driver.Get(j.driver, (*core.Core).Alone) }

// Readiness returns what seeds.Follow and seeds.Ready share about this node.
func (j *Joiner) Readiness() *Readiness { return &j.readiness }

// WarnNotReady logs that the node waits for seeds that do not include it.
func (j *Joiner) WarnNotReady() { j.report.Log.Write(logs.NotReady) }
