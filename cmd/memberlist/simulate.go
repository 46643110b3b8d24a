package main

import (
	"flag"
	"time"

	"github.com/swimguard/memberlist/cmd/memberlist/internal/display"
	"github.com/swimguard/memberlist/cmd/memberlist/internal/option"
	"github.com/swimguard/memberlist/cmd/memberlist/internal/whatif"
	"github.com/swimguard/memberlist/internal/human"
)

var simulateSubcommand = subcommand{
	name: "simulate", summary: "try settings and faults on a cluster in virtual time",
	help: `Runs the real protocol on a virtual network. All faults begin together. The same
flags give the same result. The exit status is 4 if a healthy member was
reported as failed, or a failure was not known to all at the end.

  memberlist simulate -n 200 -loss 5% -kill 10 -seed 7 -for 10m
  memberlist simulate -pause 5 -pause-for 3s -pause-tolerance 2s`,
	define: func(fs *flag.FlagSet) action {
		var r whatif.Run
		var seed int
		cluster := clusterFlags(fs, whatif.MaxMembers)
		option.Number(fs, &r.Kill, "kill", 0, 0, whatif.MaxMembers, "`number` of members whose process is killed")
		option.Number(fs, &r.Silence, "silence", 0, 0, whatif.MaxMembers, "`number` of members whose host loses power or its network")
		option.Number(fs, &r.Pause, "pause", 0, 0, whatif.MaxMembers, "`number` of members whose process pauses")
		option.Time(fs, &r.PauseFor, "pause-for", 5*time.Second, time.Millisecond, option.Day, "`time` for which they pause")
		option.Time(fs, &r.Lasts, "for", 2*time.Minute, time.Minute, option.Day, "stop after this virtual `time`")
		option.Number(fs, &seed, "seed", 1, 0, option.Any, "random seed; the same `number` repeats a run")
		return func(c *client, _ []string) error {
			given, err := cluster()
			r.Seed = uint64(seed)
			switch {
			case err != nil:
				return err
			case r.Kill+r.Silence+r.Pause >= given.Members:
				return usagef("-kill, -silence and -pause must leave one of the %d members healthy", given.Members)
			case r.PauseFor > r.Lasts:
				return usagef("-pause-for must end within -for")
			}
			return c.simulate(given, r)
		}
	},
}

func (c *client) simulate(given whatif.Cluster, r whatif.Run) error {
	result, err := given.Simulate(r)
	if err != nil {
		return err
	}
	if !c.printedJSON(result) {
		c.printDetection("killed", result.Killed)
		c.printDetection("silenced", result.Silenced)
		if r.Pause > 0 {
			c.say("%d paused for %s: %d reported as failed.", r.Pause, human.Duration(r.PauseFor), result.PausedFailed)
		}
		c.say("%d healthy: %d reported as failed in %s.", given.Members-r.Kill-r.Silence-r.Pause, result.HealthyFailed, human.Duration(r.Lasts))
		c.say("A member sends %.1f packets and %s a second. Repeat with -seed %d.", result.Packets, display.Size(result.Bytes), r.Seed)
	}
	return noIf(result.HealthyFailed+result.Killed.Missed+result.Silenced.Missed > 0)
}

func (c *client) printDetection(fault string, d whatif.Detection) {
	if d.Missed > 0 {
		c.say("%d %s: %d not known to all at the end.", d.Members, fault, d.Missed)
	} else if d.Members > 0 {
		c.say("%d %s: known to all after %s (median %s).", d.Members, fault, human.Duration(d.Longest), human.Duration(d.Median))
	}
}
