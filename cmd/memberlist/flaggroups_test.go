package main

import (
	"flag"
	"strings"
	"testing"

	"github.com/swimguard/memberlist/cmd/memberlist/internal/option"
)

func TestHelpShowsEachFlagOnce(t *testing.T) {
	for _, v := range subcommands() {
		_, out, _ := runCaptured("help", v.name)
		fs, _ := v.flags(new(client))
		for _, name := range option.Names(fs) {
			want := 1
			if name == "http-host" { // accepted only for stored settings
				want = 0
			}
			if n := strings.Count(out, "\n  -"+name+" ") + strings.Count(out, "\n  -"+name+"\n"); n != want {
				t.Errorf("help %s shows -%s %d times, want %d; see flaggroups.go", v.name, name, n, want)
			}
		}
	}
}

func TestHelpOfTheAgentHasCommonFlagsFirstAndAliasesLast(t *testing.T) {
	_, out, _ := runCaptured("help", "agent")
	if _, flags, _ := strings.Cut(out, "\n  -"); !strings.HasPrefix(flags, "name ") {
		t.Errorf("the first flag is -%.20s", flags)
	}
	before, aliases, _ := strings.Cut(out, "\nSerf's aliases:")
	if strings.Contains(before, "Serf's name for") || strings.Count(aliases, "\n  -") != strings.Count(aliases, "Serf's name for") {
		t.Errorf("the last group is not exactly the aliases:\n%s", aliases)
	}
}

func TestHelpShowsOnlyDefaultsThatAreNotZero(t *testing.T) {
	flags := flag.NewFlagSet("", flag.ContinueOnError)
	flags.Int("a", 0, "first")
	flags.Int("b", 7, "second")
	if got, want := describeFlags(flags, nil), "\n  -a int\n        first\n  -b int\n        second (default 7)\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
