package whatif

import (
	"flag"
	"io"
	"reflect"
	"testing"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/cmd/memberlist/internal/agent"
	"github.com/swimguard/memberlist/internal/shell/driver"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
	"github.com/swimguard/memberlist/internal/test/nodetest"
)

// flagValues are tried on each timing flag. Each flag must accept one that changes the Config.
var flagValues = []string{"wan", "local", "true", "false", "-1", "3", "7", "7s", "0.5"}

// setParams repeats a part of what Create does with a Config. Each timing flag must have the same
// effect in both, or simulate and advise would ignore it.
func TestSimulatorGetsTheParamsOfARealNode(t *testing.T) {
	flags := flag.NewFlagSet("", flag.ContinueOnError)
	defaults := agent.TimingFlags(flags)()
	flags.VisitAll(func(f *flag.Flag) {
		changesConfig := false
		for _, value := range flagValues {
			conf, err := configWith(f.Name, value)
			if err != nil || reflect.DeepEqual(conf, defaults) {
				continue
			}
			changesConfig = true
			simulated := swim.LAN()
			Cluster{Config: *conf}.setParams(&simulated)
			got := reflect.ValueOf(simulated)
			want := reflect.ValueOf(paramsOfNode(t, conf))
			for i := range want.NumField() {
				if !got.Field(i).Equal(want.Field(i)) {
					t.Errorf("with -%s %s, %s is %v, but %v in a real node: correct setParams or swim.LAN",
						f.Name, value, want.Type().Field(i).Name, got.Field(i), want.Field(i))
				}
			}
		}
		if !changesConfig {
			t.Errorf("-%s: add a value that it accepts to flagValues", f.Name)
		}
	})
}

// configWith returns what an agent runs with if it gets one timing flag.
func configWith(name, value string) (*memberlist.Config, error) {
	flags := flag.NewFlagSet("", flag.ContinueOnError)
	config := agent.TimingFlags(flags)
	if err := flags.Set(name, value); err != nil {
		return nil, err
	}
	return config(), nil
}

// paramsOfNode starts a node on loopback, and returns its Params without those that say who it is.
func paramsOfNode(t *testing.T, conf *memberlist.Config) (p swim.Params) {
	conf.BindAddr = "127.0.0.1"
	conf.BindPort = 0
	conf.LogOutput = io.Discard
	list, err := memberlist.Create(conf)
	if err != nil {
		t.Fatal(err)
	}
	defer list.Shutdown()
	nodetest.PartOf[driver.Driver](list).Read(func(c *core.Core) { p = *nodetest.FieldOf[swim.Params](c, "p") })
	p.Name = ""
	p.FlaggedIncarnation = 0
	p.BindPort = swim.LAN().BindPort
	return p
}
