package service

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/sim/scenario"
	"github.com/swimguard/memberlist/internal/sim/simnet"
)

// verbs says how many hosts each kind of event names; -1 is any number.
var verbs = map[string]int{
	"rollout":   0,  // replaces one replica after the other
	"scale":     -1, // these leave, and new ones start afterwards
	"rotate":    0,  // changes the key
	"kill":      1,  // a new replica starts afterwards
	"delay":     1,  // adds to the round trip
	"lossy":     1,  // UDP and TCP: in, out, or both
	"udp":       1,  // the same for UDP alone
	"pause":     1,
	"partition": -1,
}

// settings has the choices of a day's first line. The empty one is the default.
var settings = map[string][]string{
	"messages": {"", "", "serf"}, // or package broadcast
	"timing":   {"", "", "", "wan"},
	"defaults": {"", "", "dropin"},
	"tcppings": {"", "", "", "off"},
	"seeds":    {"", "list", "first"}, // or DNS, with a new name and address for each replica
	"state":    {"", "", "dir"},       // of view
	"writes":   {"", "rare"},
	"lease":    {"", "10s", "10s", "10s"}, // of view, whose heartbeats take half of the CPU time by default
}

func parse(text string) (*scenario.Case, error) {
	l := scenario.Language{Verbs: verbs, Words: []string{"in", "out"}, Settings: map[string]func(string) error{}}
	for name, values := range settings {
		l.Settings[name] = func(v string) error {
			if !slices.Contains(values, v) {
				return fmt.Errorf("want one of %q, or no such setting", slices.Compact(slices.Clone(values))[1:])
			}
			return nil
		}
	}
	day, err := l.Parse(text)
	if err != nil {
		return nil, err
	}
	if day.Nodes < 2 || day.Clusters > 1 || day.Loss > 0 {
		return nil, errors.New("a day needs two nodes or more, and has neither clusters= nor loss=")
	}
	for _, f := range day.Faults {
		lacksDuration := verbs[f.Verb] != 0 && f.Lasts <= 0
		if lacksDuration || f.At < 0 || f.At > day.Ends || f.Share > 1 {
			return nil, fmt.Errorf("%v: needs for=, a time up to ends=, and a share up to 1", f)
		}
	}
	return day, nil
}

func oneOf[T any](rng *rand.Rand, values ...T) T { return values[rng.IntN(len(values))] }

// randomDay leaves most kinds of events out, so that the others meet often.
func randomDay(seed uint64) *scenario.Case {
	rng := simnet.NewRand(seed, 9<<60)
	day := &scenario.Case{Seed: seed, Clusters: 1, Ends: oneOf[time.Duration](rng, 3, 5, 8) * time.Minute, Settings: map[string]string{}}
	day.Nodes = 2 + rng.IntN(oneOf(rng, 3, 5, 7, 7, 7, 7, 11, 31))
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		if v := oneOf(rng, settings[name]...); v != "" {
			day.Settings[name] = v
		}
	}
	kinds := append(slices.Sorted(maps.Keys(verbs)), "lossy", "lossy") // it has the most forms
	rng.Shuffle(len(kinds), func(i, j int) { kinds[i], kinds[j] = kinds[j], kinds[i] })
	kinds = kinds[:2+rng.IntN(4)]
	for i := range len(kinds) + rng.IntN(3) {
		day.Faults = append(day.Faults, randomEvent(rng, day, kinds[i%len(kinds)]))
	}
	if day.Nodes > 2 && rng.IntN(4) == 0 { // a rotation while a member is hidden is too rare by chance
		host := 1 + rng.IntN(day.Nodes-1) // the operator tries host 0 first
		lossy := scenario.Fault{At: 10 * time.Second, Verb: "lossy", Nodes: []int{host}, Share: 0.8, Word: "in", Lasts: 2 * time.Minute}
		day.Faults = append(day.Faults, lossy)
		// A member that a request skips still answers it half of the time, so one rotation shows too little.
		for at := 50 * time.Second; at < 2*time.Minute; at += 20 * time.Second {
			day.Faults = append(day.Faults, scenario.Fault{At: at, Verb: "rotate"})
		}
	}
	slices.SortStableFunc(day.Faults, func(a, b scenario.Fault) int { return cmp.Compare(a.At, b.At) })
	return day
}

func randomEvent(rng *rand.Rand, day *scenario.Case, verb string) scenario.Fault {
	upTo := func(d time.Duration) time.Duration {
		return time.Duration(1+rng.Int64N(d.Milliseconds())) * time.Millisecond
	}
	f := scenario.Fault{At: upTo(day.Ends / 2), Verb: verb}
	hosts := verbs[verb]
	if hosts == 0 {
		return f
	}
	if hosts < 0 {
		hosts = oneOf(rng, 1, 1+rng.IntN(day.Nodes-1))
	}
	f.Nodes = rng.Perm(day.Nodes)[:hosts]
	f.Lasts = oneOf(rng, upTo(10*time.Second), upTo(day.Ends-f.At), day.Ends-f.At)
	switch verb {
	case "delay":
		f.By = upTo(900 * time.Millisecond)
	case "lossy":
		f.Share, f.Word = oneOf(rng, 0.02, 0.3, 0.5, 0.7, 0.8, 0.8), oneOf(rng, "", "in", "out")
	case "udp":
		f.Share, f.Word = oneOf(rng, 0.7, 1), oneOf(rng, "", "in", "out")
	case "pause":
		f.Lasts = upTo(oneOf(rng, 5*time.Second, time.Minute))
	case "partition":
		if rng.IntN(2) == 0 { // long enough to be reported
			f.At = upTo(30 * time.Second)
			f.Lasts = day.Ends - f.At
		}
	}
	return f
}
