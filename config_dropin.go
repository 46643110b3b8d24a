package memberlist

import (
	"cmp"
	"time"

	"github.com/swimguard/memberlist/internal/testprocess"
)

// RegisterDropIn is for the drop-in modules, which call it when they are initialized; programs need
// not. It tells package memberlisttest to give test clusters the defaults of those modules.
func RegisterDropIn() { testprocess.DropInLinked.Store(true) }

// UseDropInDefaults gives c the defaults of the drop-in modules, which call it for every Config.
// A test can call it to give a member of package memberlisttest the same defaults.
//
// It calls [Config.HideRestarts] and sets HideSuspicions; a program can choose each of these by
// itself. It also makes the BindAddr "localhost" mean all interfaces. A second call does nothing,
// so the program can change these settings afterwards. A nil Config is ignored.
func (c *Config) UseDropInDefaults() {
	if c == nil || c.dropIn {
		return
	}
	c.dropIn = true
	c.HideSuspicions = true
	c.HideRestarts()
}

// restartIntervals is the minimum suspicion timeout of hashicorp/memberlist with its LAN defaults,
// in ProbeIntervals.
const restartIntervals = 4

// restartHiding records in a Config that HideRestarts has been called.
type restartHiding struct {
	on        bool
	tolerance time.Duration // the default RestartTolerance that HideRestarts has computed
}

// HideRestarts makes this node treat restarts as hashicorp/memberlist does, for programs that give
// up locks or move data when a member fails. A killed process that is back within four
// ProbeIntervals is not reported, and a member that returns is shown at once. A crash is then known
// after four ProbeIntervals. hashicorp/memberlist waits longer if SuspicionMult is above 4; set
// RestartTolerance to match that.
//
// HideRestarts sets RestartTolerance and FlapHold if they are zero. This tolerance follows later
// changes of ProbeInterval, unless the program sets another RestartTolerance. Call it before
// Create, and on all members, because the peers that detect a crash declare the member dead for the
// whole cluster. A second call does nothing, and neither does a call on a nil Config.
func (c *Config) HideRestarts() {
	if c == nil || c.hiding.on {
		return
	}
	c.hiding = restartHiding{on: true, tolerance: c.defaultRestartTolerance()}
	c.RestartTolerance = cmp.Or(c.RestartTolerance, c.hiding.tolerance)
	c.FlapHold = cmp.Or(c.FlapHold, -1)
}

func (c *Config) defaultRestartTolerance() time.Duration {
	return restartIntervals * min(period(c.ProbeInterval), longestProbe)
}

// toleranceIsChosen reports whether the program has set RestartTolerance itself, as opposed to
// keeping the default from HideRestarts.
func (c *Config) toleranceIsChosen() bool {
	return !c.hiding.on || c.RestartTolerance != c.hiding.tolerance
}

func (c *Config) restartTolerance() time.Duration {
	if c.toleranceIsChosen() {
		return period(c.RestartTolerance)
	}
	return c.defaultRestartTolerance()
}
