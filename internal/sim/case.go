package sim

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/swimguard/memberlist/internal/sim/scenario"
	"github.com/swimguard/memberlist/internal/swim"
)

// Case is a whole run as data: a cluster, and what goes wrong in it. The settings of its
// first line are parameters of the protocol. As text:
//
//	cluster nodes=4 seed=7 ends=1m19s loss=0.1 probe=200ms
//	15.324s pause n3 for=9.936s
type Case struct{ scenario.Case }

// ParseCase reads a case as text.
func ParseCase(text string) (*Case, error) {
	language := scenario.Language{Verbs: faultVerbs, Words: []string{"moved", "recycled", "stopped", "dead", "goodbye", "unseen", "in", "out", "udp"}, Settings: map[string]func(string) error{}}
	for name, set := range settings {
		language.Settings[name] = func(v string) error { return set(new(swim.Params), v) }
	}
	c, err := language.Parse(text)
	if err != nil {
		return nil, err
	}
	return &Case{*c}, nil
}

// Minimise searches for a smaller case for which fails returns true. fails must return true for c.
func (c *Case) Minimise(fails func(*Case) bool) *Case {
	return &Case{*c.Case.Minimise(func(small *scenario.Case) bool { return fails(&Case{*small}) })}
}

// settings are the parameters that a case can change.
var settings = map[string]func(p *swim.Params, v string) error{
	"mult":         func(p *swim.Params, v string) error { return parseInto(&p.SuspicionMult, v, strconv.Atoi) },
	"maxmult":      func(p *swim.Params, v string) error { return parseInto(&p.SuspicionMaxMult, v, strconv.Atoi) },
	"awareness":    func(p *swim.Params, v string) error { return parseInto(&p.AwarenessMax, v, strconv.Atoi) },
	"checks":       func(p *swim.Params, v string) error { return parseInto(&p.IndirectChecks, v, strconv.Atoi) },
	"fanout":       func(p *swim.Params, v string) error { return parseInto(&p.GossipNodes, v, strconv.Atoi) },
	"retransmit":   func(p *swim.Params, v string) error { return parseInto(&p.RetransmitMult, v, strconv.Atoi) },
	"probe":        func(p *swim.Params, v string) error { return parseInto(&p.ProbeInterval, v, time.ParseDuration) },
	"timeout":      func(p *swim.Params, v string) error { return parseInto(&p.ProbeTimeout, v, time.ParseDuration) },
	"gossip":       func(p *swim.Params, v string) error { return parseInto(&p.GossipInterval, v, time.ParseDuration) },
	"todead":       func(p *swim.Params, v string) error { return parseInto(&p.GossipToDead, v, time.ParseDuration) },
	"pushpull":     func(p *swim.Params, v string) error { return parseInto(&p.PushPullInterval, v, time.ParseDuration) },
	"reclaim":      func(p *swim.Params, v string) error { return parseInto(&p.Reclaim, v, time.ParseDuration) },
	"heal":         func(p *swim.Params, v string) error { return parseInto(&p.HealInterval, v, time.ParseDuration) },
	"healfor":      func(p *swim.Params, v string) error { return parseInto(&p.HealFor, v, time.ParseDuration) },
	"tolerance":    func(p *swim.Params, v string) error { return parseInto(&p.PauseTolerance, v, time.ParseDuration) },
	"restart":      func(p *swim.Params, v string) error { return parseInto(&p.RestartTolerance, v, time.ParseDuration) },
	"wires":        func(p *swim.Params, v string) error { return parseInto(&p.Wires, v, strconv.Atoi) },
	"streampings":  func(p *swim.Params, v string) error { return parseInto(&p.StreamPings, v, strconv.ParseBool) },
	"usermessages": func(p *swim.Params, v string) error { return parseInto(&p.UserGossip, v, strconv.ParseBool) },
	"keeplossy":    func(p *swim.Params, v string) error { return parseInto(&p.KeepLossy, v, strconv.ParseBool) },
	"confirm":      func(p *swim.Params, v string) error { return parseInto(&p.ConfirmNewcomers, v, strconv.ParseBool) },
	"compare":      func(p *swim.Params, v string) error { return parseInto(&p.AlwaysDeltaSync, v, strconv.ParseBool) },
	// The value of "zones" is only validated here. Case.zone uses it.
	"zones": func(_ *swim.Params, v string) error { return parseInto(new(int), v, strconv.Atoi) },
	// "off" disables mechanisms of the protocol, as in off=flap-damping,final-probe.
	"off": func(p *swim.Params, v string) error {
		off := strings.Split(v, ",")
		for _, name := range swim.Mechanisms() {
			if i := slices.Index(off, hyphened(name)); i >= 0 {
				*p = p.Without(name)
				off = slices.Delete(off, i, i+1)
			}
		}
		if len(off) > 0 {
			return fmt.Errorf("unknown mechanism %s", off[0])
		}
		return nil
	},
}

// hyphened returns the name of a mechanism with hyphens instead of spaces.
func hyphened(mechanism string) string { return strings.ReplaceAll(mechanism, " ", "-") }

func parseInto[T any](to *T, v string, parse func(string) (T, error)) (err error) {
	*to, err = parse(v)
	return err
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }

// configure changes p as the settings say.
func (c *Case) configure(p *swim.Params) {
	for name, v := range c.Settings {
		if err := settings[name](p, v); err != nil {
			panic(fmt.Sprintf("%s=%s: %v", name, v, err)) // ParseCase has checked the value
		}
	}
}
