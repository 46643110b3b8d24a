package main

import (
	"flag"
	"testing"

	"github.com/swimguard/memberlist/cmd/memberlist/internal/option"
)

func TestDemoPauseSetsTheTimeOfEvery(t *testing.T) {
	for _, value := range []string{"0s", "3s", "2h", "-1s"} {
		fs := new(flag.FlagSet)
		demoSubcommand.define(fs)
		if _, err := option.Parse(fs, []string{"-pause", value}); err != nil {
			t.Error(err)
		} else if got := fs.Lookup("every").Value.String(); got != value {
			t.Errorf("-pause %s sets -every to %s", value, got)
		}
	}
}
