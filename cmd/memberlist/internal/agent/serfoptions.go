package agent

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/swimguard/memberlist/cmd/memberlist/internal/option"
	"github.com/swimguard/memberlist/serf"
)

// serfOptions are the settings that this agent has taken over from Serf's agent.
type serfOptions struct {
	dialect
	startJoin                            seedsFlag
	retryInterval                        time.Duration
	retryMax, protocol                   int
	replay, leaveOnTerm, skipLeaveOnInt  bool
	noCompression, compression, noNaming bool
	iface, tagsFile                      string
	conf                                 serf.Config // only the fields with a flag are set
	telemetry                            telemetryOptions
}

func (o *serfOptions) addFlags(fs *flag.FlagSet) {
	c := &o.conf
	defaults := serf.DefaultConfig()
	fs.StringVar(&c.SnapshotPath, "snapshot", "", "keep members and clocks in this `file`, and find the cluster with it after a restart")
	fs.BoolVar(&c.RejoinAfterLeave, "rejoin", false, "join the members of -snapshot even after a leave")
	fs.StringVar(&o.tagsFile, "tags-file", "", "keep the tags in this `file`, so that changes survive a restart")
	fs.StringVar(&o.iface, "iface", "", "take the address of -bind from the network interface with this `name`")
	fs.Var(&o.startJoin, "start-join", "join this `address` once, and exit with status 1 if none answers; may be repeated")
	option.Time(fs, &o.retryInterval, "retry-interval", 0, 0, option.Longest, "`time` between two attempts of -join until one succeeds, at least 1s")
	option.Number(fs, &o.retryMax, "retry-max", 0, -option.Any, option.Any, "exit with status 1 when -join has failed again this `number` of times")
	fs.BoolVar(&o.replay, "replay", false, "take the cluster's earlier user events at the first join")
	fs.BoolVar(&o.leaveOnTerm, "leave-on-terminate", true, "leave on SIGTERM; with false, exit at once with status 1")
	fs.BoolVar(&o.skipLeaveOnInt, "skip-leave-on-interrupt", false, "do not leave on SIGINT, but exit at once with status 1")
	option.Number(fs, &o.protocol, "protocol", serf.ProtocolVersionMax, int(serf.ProtocolVersionMin), serf.ProtocolVersionMax, "`version` of Serf's protocol")
	option.Time(fs, &c.ReconnectInterval, "reconnect-interval", defaults.ReconnectInterval, 0, option.Ever, "`time` between two attempts to reach a failed member")
	option.Time(fs, &c.ReconnectTimeout, "reconnect-timeout", defaults.ReconnectTimeout, 0, option.Ever, "`time` after which a failed member is forgotten")
	option.Time(fs, &c.TombstoneTimeout, "tombstone-timeout", defaults.TombstoneTimeout, 0, option.Ever, "`time` after which a member that has left is forgotten")
	option.Number(fs, &c.UserEventSizeLimit, "user-event-size-limit", defaults.UserEventSizeLimit, 1, serf.UserEventSizeLimit, "`bytes` that an event may take")
	option.Number(fs, &c.QuerySizeLimit, "query-size-limit", defaults.QuerySizeLimit, 1, option.Any, "`bytes` that a query may take")
	option.Number(fs, &c.QueryResponseSizeLimit, "query-response-size-limit", defaults.QueryResponseSizeLimit, 1, option.Any, "`bytes` that an answer may take")
	fs.BoolVar(&o.noCompression, "disable-compression", false, "send all messages uncompressed")
	fs.BoolVar(&o.compression, "enable-compression", true, "false is the same as -disable-compression")
	fs.BoolVar(&c.DisableCoordinates, "disable-coordinates", false, "keep no network coordinates")
	fs.BoolVar(&o.noNaming, "disable-name-resolution", true, "with false, exit after joining under the name of a living member")
	fs.BoolVar(&c.ValidateNodeNames, "validate-node-names", false, "allow only letters, digits, - and . in -name")
	o.telemetry.addFlags(fs)
	addSerfNames(fs)
}

// check validates the paths of -snapshot and -tags-file, and the telemetry flags. A full or
// read-only disk is not an error here.
func (o *serfOptions) check() error {
	if o.conf.SnapshotPath == os.DevNull {
		o.conf.SnapshotPath = ""
	}
	for flag, path := range map[string]string{"snapshot": o.conf.SnapshotPath, "tags-file": o.tagsFile} {
		if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
			return fmt.Errorf("-%s: %s is not a regular file", flag, path)
		}
	}
	if _, err := os.Stat(filepath.Dir(o.conf.SnapshotPath)); os.IsNotExist(err) {
		return fmt.Errorf("-snapshot: %w; make that directory first", err)
	}
	return o.telemetry.check()
}

// apply copies the settings into c, which must come from SerfConfig.
func (o *serfOptions) apply(c *serf.Config) {
	from := &o.conf
	c.SnapshotPath = from.SnapshotPath
	c.RejoinAfterLeave = from.RejoinAfterLeave
	c.NoReplay = true
	c.ReconnectInterval = from.ReconnectInterval
	c.ReconnectTimeout = from.ReconnectTimeout
	c.TombstoneTimeout = from.TombstoneTimeout
	c.UserEventSizeLimit = from.UserEventSizeLimit
	c.QuerySizeLimit = from.QuerySizeLimit
	c.QueryResponseSizeLimit = from.QueryResponseSizeLimit
	c.DisableCoordinates, c.ValidateNodeNames = from.DisableCoordinates, from.ValidateNodeNames
	c.ProtocolVersion = uint8(o.protocol)
	c.EnableNameConflictResolution = !o.noNaming
	if o.invokedAsSerf { // handlers that were written for Serf rely on this behaviour
		c.CoalescePeriod, c.QuiescentPeriod = 3*time.Second, time.Second
		c.UserCoalescePeriod, c.UserQuiescentPeriod = 3*time.Second, time.Second
		c.BroadcastTimeout = max(c.BroadcastTimeout, time.Second)
		c.MemberlistConfig.HideRestarts()
	}
}

// leavesOn reports whether the member leaves before a signal ends it.
func (o *serfOptions) leavesOn(signal os.Signal) bool {
	if signal == os.Interrupt {
		return !o.skipLeaveOnInt
	}
	return o.leaveOnTerm
}

// retryDelay returns the time between two attempts of -join, or 0 unless the agent retries as
// Serf's does.
func (o *serfOptions) retryDelay() time.Duration {
	if !o.invokedAsSerf && o.retryInterval == 0 && o.retryMax <= 0 {
		return 0
	}
	return max(cmp.Or(o.retryInterval, 30*time.Second), time.Second)
}
