package main

import (
	"flag"
	"strings"
	"testing"

	"github.com/swimguard/memberlist/internal/test/script"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

// A change of the protocol changes these figures. Then run make golden.
func TestTranscriptsOfAdviseAndSimulate(t *testing.T) {
	if testkit.RaceEnabled {
		t.Skip("the simulator has one goroutine")
	}
	for section, commands := range map[string][]string{
		"advise": {"advise -n 1000 -loss 1% -detect 8s"},
		"faster": {"advise -n 50 -detect 5s -check"},
		"slower": {"simulate -n 50 -silence 2 -pause 5 -pause-for 10s -suspicion-mult 8"},
		"kill":   {"simulate -n 200 -loss 5% -kill 10 -seed 7 -for 1m"},
		"pause":  {"simulate -n 50 -silence 2 -pause 5 -pause-for 4s -pause-tolerance 2.9s"},
	} {
		transcript := "```console\n"
		for _, command := range commands {
			status, out, errOut := runCaptured(strings.Fields(command)...)
			transcript += "$ memberlist " + command + "\n" + out
			if status != exitOK {
				t.Errorf("%s: status %d, %s", command, status, errOut)
			}
		}
		script.Section(t, pageOf(section), section, transcript+"```\n")
	}
}

func TestAdviseAndSimulateStatuses(t *testing.T) {
	for _, tc := range []struct {
		args   string
		status int
		want   string
	}{
		{"advise -detect 8s -json", exitOK, `{"flags":["-pause-tolerance","5.9s"],"given":{"earliest_ns":8300000000,`},
		{"advise -detect 1ns", exitNo, "no setting is that fast"},
		{"advise -n 1", exitUsage, "from 2 to"},
		{"advise -n 2001 -check", exitUsage, "at most 2000"},
		{"advise -loss 0.1", exitUsage, "percent sign"},
		{"advise -loss NaN%", exitUsage, "percent sign"},
		{"advise -loss 11%", exitUsage, "use memberlist simulate"},
		{"advise -rtt 300ms", exitUsage, "-profile wan"},
		{"advise -probe-interval 1ms", exitUsage, "from 50ms"},
		{"advise -suspicion-mult 31", exitUsage, "from 1 to 30"},
		{"simulate -n 5 -kill 1 -json", exitOK, `{"killed":{"members":1,"missed":0,`},
		{"simulate -n 5 -kill 1 -wires -1 -probe-interval 1m", exitNo, "1 not known to all"},
		{"simulate -n 5 -loss 60% -rtt 3s -suspicion-mult 1", exitNo, "5 healthy: 5 reported as failed"},
		{"simulate -n 2001", exitUsage, "from 2 to 2000"},
		{"simulate -n 5 -kill 3 -pause 2", exitUsage, "must leave one"},
		{"simulate -kill -1", exitUsage, "from 0 to"},
		{"simulate -for 25h", exitUsage, "from 1m to 1d"},
		{"simulate -pause-for 1h", exitUsage, "within -for"},
	} {
		if status, out, errOut := runCaptured(strings.Fields(tc.args)...); status != tc.status || !strings.Contains(out+errOut, tc.want) {
			t.Errorf("%s: status %d, %s%swant %d, %s", tc.args, status, out, errOut, tc.status, tc.want)
		}
	}
}

func TestLossIsAPercentage(t *testing.T) {
	for text, ok := range map[string]bool{"0": true, "100%": true, "101%": false, "-1%": false, "much": false} {
		flags := flag.NewFlagSet("", flag.ContinueOnError)
		clusterFlags(flags, 100)
		if err := flags.Set("loss", text); (err == nil) != ok {
			t.Errorf("%s: %v", text, err)
		}
	}
}
