package serfsuites

import (
	"flag"
	"testing"
)

var (
	full     = flag.Bool("full", false, "also run what is too slow for CI")
	original = flag.Bool("original", false, "run the suites on HashiCorp's libraries")
	only     = flag.String("only", "", "run only the programs' tests that match this `pattern`")
	runs     = flag.Int("runs", 0, "run each test so many times, and count its failures")
)

var serfModule = suite{
	module: "github.com/hashicorp/serf@v0.11.0",
	sum:    "h1:8PbIr0pQOHs5hpBAkbX0teVLckuLvG3qIZm7hZJO0gc=",
	// These tests wait for a few milliseconds. The rates are from a busy machine, with both libraries at the same time.
	unsteady: map[string]rates{
		"TestCommandRun_join":                                {original: 2, ours: 0, runs: 12},
		"TestCommandRun_retry_join":                          {original: 2, ours: 0, runs: 12},
		"TestForceLeaveCommandRun_prune":                     {original: 1, ours: 0, runs: 12},
		"TestMemberEventCoalesce_Basic":                      {original: 4, ours: 9, runs: 300},
		"TestMemberEventCoalesce_TagUpdate":                  {original: 3, ours: 2, runs: 300},
		"TestUserEventCoalesce_Basic":                        {original: 6, ours: 5, runs: 300},
		"TestSerf_eventsLeave_avoidInfiniteLeaveRebroadcast": {original: 2, ours: 0, runs: 12},
		"TestSerf_eventsUser":                                {original: 88, ours: 142, runs: 500},
		"TestSerf_forceLeaveLeaving":                         {original: 24, ours: 0, runs: 120},
		"TestSerf_NameResolution":                            {original: 22, ours: 11, runs: 500},
		"TestSerf_Query_Filter":                              {original: 3, ours: 1, runs: 40},
		"TestSerf_SnapshotRecovery":                          {original: 2, ours: 1, runs: 40},
		"TestSnapshotter_forceCompact":                       {original: 8, ours: 7, runs: 40},
		"TestSnapshotter_leave":                              {original: 11, ours: 12, runs: 3000},
		"TestSerf_update":                                    {original: 1, ours: 0, runs: 12},
	},
}

func TestSerfAgentAndCommands(t *testing.T) {
	s := serfModule
	s.folder, s.packages = "cmd/serf", []string{"./..."}
	if err := s.isolate(t); err != nil {
		s.excluded = map[string]string{
			"TestSyslogFilter":    "it needs a syslog socket: " + err.Error(),
			"TestCommandRun_mDNS": "it would send multicast to the network: " + err.Error(),
		}
	}
	s.run(t)
}

func TestSerfLibrary(t *testing.T) {
	s := serfModule
	s.isSerf, s.packages = true, []string{"./serf"}
	if err := s.isolate(t); err != nil {
		t.Log("on the network of this machine:", err)
	}
	s.run(t)
}

func TestDkron(t *testing.T) {
	if !*full {
		t.Skip("needs -full")
	}
	suite{
		module: "github.com/distribworks/dkron/v4@v4.0.5",
		sum:    "h1:44/LFoYZBSMnHevKuP7DQvqc2arHkctnNUn5axocGnc=",
		// The other packages hold plugins and a parser, and their tests start no member.
		packages: []string{"./dkron", "./cmd"},
		excluded: map[string]string{
			"TestNotifier_sendExecutionEmail": "it logs in to a mail service on the internet",
		},
	}.run(t)
}
