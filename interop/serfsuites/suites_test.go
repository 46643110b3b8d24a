package serfsuites

import (
	"flag"
	"testing"
)

var (
	full     = flag.Bool("full", false, "also run what is too slow for CI")
	original = flag.Bool("original", false, "run the suites on HashiCorp's libraries")
	only     = flag.String("only", "", "run only the programs' tests that match this `pattern`")
)

// Many tests of Serf wait for a few milliseconds. On a busy machine they fail now and then, on the
// originals too. Two tests of leaving fail more often on this library: see "A known defect" in docs/compatibility.md.
var serfModule = suite{
	module:  "github.com/hashicorp/serf@v0.11.0",
	sum:     "h1:8PbIr0pQOHs5hpBAkbX0teVLckuLvG3qIZm7hZJO0gc=",
	retries: 2,
}

func TestSerfAgentAndCommands(t *testing.T) {
	s := serfModule
	s.folder, s.packages = "cmd/serf", []string{"./..."}
	if wrapper, err := withSyslog(t); err == nil {
		s.flags = []string{"-exec=" + wrapper}
	} else {
		s.excluded = map[string]string{"TestSyslogFilter": "it needs a syslog socket: " + err.Error()}
	}
	s.run(t)
}

func TestSerfLibrary(t *testing.T) {
	s := serfModule
	s.isSerf, s.packages = true, []string{"./serf"}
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
