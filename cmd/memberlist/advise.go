package main

import (
	"flag"
	"fmt"
	"strings"
	"time"

	"github.com/swimguard/memberlist/cmd/memberlist/internal/display"
	"github.com/swimguard/memberlist/cmd/memberlist/internal/option"
	"github.com/swimguard/memberlist/cmd/memberlist/internal/whatif"
	"github.com/swimguard/memberlist/internal/human"
)

var adviseSubcommand = subcommand{
	name: "advise", summary: "tune failure detection for a target time",
	help: `Says how soon a silent host is reported, in nine cases of ten, and how long a
process may pause without being reported. With -detect it finds the
agent's flags for that time. The exit status is 4 if there are none, or if
-check disagrees.

  memberlist advise -n 1000 -loss 1% -detect 8s`,
	define: func(fs *flag.FlagSet) action {
		var detect time.Duration
		cluster := clusterFlags(fs, 100_000)
		option.Time(fs, &detect, "detect", 0, 0, option.Ever, "`time` within which all members must know of a silent host")
		check := fs.Bool("check", false, "try the advice in the simulator, and count false positives")
		return func(c *client, _ []string) error {
			given, err := cluster()
			switch {
			case err != nil:
				return err
			case given.Loss > whatif.MaxLoss:
				return usagef("-loss: above %s, use memberlist simulate", human.Percent(whatif.MaxLoss))
			case given.RTT > given.Config.ProbeTimeout/2:
				return usagef("-rtt: pings time out after %s; use -profile wan or a longer -probe-interval", human.Duration(given.Config.ProbeTimeout))
			case *check && given.Members > whatif.MaxMembers:
				return usagef("-check simulates at most %d members", whatif.MaxMembers)
			}
			return c.advise(given, detect, *check)
		}
	},
}

type advice struct {
	Flags   []string          `json:"flags"` // to add to the agent's given flags
	Given   whatif.Prediction `json:"given"`
	Advised whatif.Prediction `json:"advised"`
	Checked whatif.Checked    `json:"checked,omitzero"`
}

func (c *client) advise(given whatif.Cluster, detect time.Duration, check bool) (err error) {
	advised, ok := given, true
	if detect > 0 {
		advised, ok = given.Advise(detect)
	}
	a := advice{Flags: changedFlags(given, advised), Given: given.Predict(), Advised: advised.Predict()}
	if !ok {
		return exitError{exitNo, fmt.Sprintf("no setting is that fast; the best takes up to %s. For a few members, use memberlist watch MEMBER", human.Duration(a.Advised.Latest))}
	}
	if check {
		a.Checked, err = advised.Check()
		if err != nil {
			return err
		}
	}
	if !c.printedJSON(a) {
		c.printAdvice(a)
	}
	switch runs, took := a.Checked.Runs, a.Checked.Reported; {
	case len(took) < runs:
		return exitError{exitNo, fmt.Sprintf("in %d of %d simulated runs the silent host was not known to all at the end", runs-len(took), runs)}
	case check && (a.Checked.FalseAlarms > 0 || took[runs/2] > a.Advised.Latest):
		return exitError{exitNo, "the simulator does not confirm these settings"}
	}
	return nil
}

func (c *client) printAdvice(a advice) {
	row := func(settings string, p whatif.Prediction) []string {
		return []string{settings, human.Duration(p.Earliest) + " to " + human.Duration(p.Latest), human.Duration(p.Pause)}
	}
	rows := [][]string{{"SETTINGS", "A SILENT HOST IS REPORTED AFTER", "A PROCESS MAY PAUSE FOR"}, row("unchanged", a.Given)}
	if len(a.Flags) > 0 {
		rows = append(rows, row(strings.Join(a.Flags, " "), a.Advised))
	}
	display.Table(c.out, rows)
	if runs, took := a.Checked.Runs, a.Checked.Reported; runs == 0 {
		c.say("The times hold in nine cases of ten. -check simulates them, and the false alarms.")
	} else if len(took) == runs {
		c.say("Simulated %d times: reported after %s to %s, and %s in %s.",
			runs, human.Duration(took[0]), human.Duration(took[runs-1]), display.Count(a.Checked.FalseAlarms, "false alarm"), human.Duration(a.Checked.Lasted))
	}
}

func changedFlags(from, to whatif.Cluster) []string {
	flags := []string{}
	add := func(name string, before, after any) {
		if before != after {
			flags = append(flags, name, fmt.Sprint(after))
		}
	}
	add("-probe-interval", from.Config.ProbeInterval, to.Config.ProbeInterval)
	add("-suspicion-mult", from.Config.SuspicionMult, to.Config.SuspicionMult)
	add("-pause-tolerance", from.Config.PauseTolerance, to.Config.PauseTolerance)
	return flags
}
