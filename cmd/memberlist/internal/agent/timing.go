package agent

import (
	"cmp"
	"flag"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/cmd/memberlist/internal/option"
)

// timingOptions are the flags that decide how soon a failure is reported. A zero value keeps the
// value of -profile.
type timingOptions struct {
	profile                                         string
	probeInterval, pauseTolerance, restartTolerance time.Duration
	suspicionMult, wires                            int
}

func (o *timingOptions) addFlags(fs *flag.FlagSet) {
	option.Choice(fs, &o.profile, "profile", "timing for members on one network, far apart or on one machine", "lan", "wan", "local")
	option.Time(fs, &o.probeInterval, "probe-interval", 0, 50*time.Millisecond, time.Minute, "`time` between two probes, whose timeout changes in proportion (default: as in -profile)")
	option.Number(fs, &o.suspicionMult, "suspicion-mult", 0, 1, 30, "suspicion timeout as a `number` of probe intervals, doubled among 100 members;\nhigher gives fewer false positives (default: as in -profile)")
	option.Time(fs, &o.pauseTolerance, "pause-tolerance", 0, 0, option.Ever, "shorten the suspicion timeout to this `time` once several members confirm it;\ngive all members the same, and see memberlist advise")
	option.Time(fs, &o.restartTolerance, "restart-tolerance", 0, 0, option.Ever, "`time` that a killed member has to come back before it is reported as failed;\ngive all members the same")
	option.Number(fs, &o.wires, "wires", 0, -1, 4, "`number` of outgoing idle TCP connections for fast crash detection; about as\nmany come in; at most 4, and -1 for none (default 2)")
}

func (o *timingOptions) config() *memberlist.Config {
	c := map[string]func() *memberlist.Config{
		"lan": memberlist.DefaultLANConfig, "wan": memberlist.DefaultWANConfig, "local": memberlist.DefaultLocalConfig,
	}[o.profile]()
	interval := cmp.Or(o.probeInterval, c.ProbeInterval)
	c.ProbeTimeout = scaledTimeout(c, interval)
	c.ProbeInterval = interval
	c.SuspicionMult = cmp.Or(o.suspicionMult, c.SuspicionMult)
	c.PauseTolerance = o.pauseTolerance
	c.Wires, c.RestartTolerance = o.wires, o.restartTolerance
	return c
}

// scaledTimeout returns the ProbeTimeout for a new probe interval. It keeps the profile's ratio of
// timeout to interval.
func scaledTimeout(profile *memberlist.Config, interval time.Duration) time.Duration {
	const whole = 100 // percent
	percent := whole * profile.ProbeTimeout / profile.ProbeInterval
	return interval * percent / whole
}

// TimingFlags adds the agent's timing flags to the flags of another subcommand. After they are
// parsed, config returns the Config that an agent would run with.
func TimingFlags(fs *flag.FlagSet) (config func() *memberlist.Config) {
	o := new(timingOptions)
	o.addFlags(fs)
	return o.config
}
