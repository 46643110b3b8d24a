package service

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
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
	"meta":      -1, // these change their metadata
	"outage":    1,  // begins with one of the calls
	"miss":      2,  // the first has an outage, which begins with one of the changes of the second
}

var (
	calls   = []string{"meta", "send", "leave", "join"}
	changes = []string{"meta", "kill", "leave", "join"}
)

// thresholds are the sizes at which the product changes its ways.
var thresholds = []int{10, 32, 64, 100, 128}

const (
	smallDay   = 32 // the most members of a day of full length
	largestDay = 200
)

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
	"old":      {"", "ignore"},            // serf's events from before a join
}

func parse(text string) (*scenario.Case, error) {
	l := scenario.Language{Verbs: verbs, Words: slices.Concat([]string{"in", "out", "kill"}, calls), Settings: map[string]func(string) error{}}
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
		if words := wordsOf(f.Verb); !slices.Contains(words, f.Word) {
			return nil, fmt.Errorf("%v: needs one of %q", f, words)
		}
		if verbs[f.Verb] != 0 && len(f.Nodes) == 0 {
			return nil, fmt.Errorf("%v: needs a host", f)
		}
		lacksDuration := verbs[f.Verb] != 0 && f.Verb != "meta" && f.Lasts <= 0
		if lacksDuration || f.At < 0 || f.At > day.Ends || f.Share > 1 {
			return nil, fmt.Errorf("%v: needs for=, a time up to ends=, and a share up to 1", f)
		}
	}
	return day, nil
}

// wordsOf returns the words with which an event may end.
func wordsOf(verb string) []string {
	switch verb {
	case "outage":
		return calls
	case "miss":
		return changes
	}
	return []string{"", "in", "out"}
}

func oneOf[T any](rng *rand.Rand, values ...T) T { return values[rng.IntN(len(values))] }

func upTo(rng *rand.Rand, d time.Duration) time.Duration {
	return time.Duration(1+rng.Int64N(d.Milliseconds())) * time.Millisecond
}

// randomDay draws the day of a seed. The kinds of days take turns, so that a short range of seeds
// has them all: every second day has calls, and every eighth a size from sizeInTurn. Every third
// and every eighth have missed changes.
//
// Every fourth day cuts a group off, if it has five members or more. The days 1 to 40, which CI
// runs, include a size just above each of 10, 32, 64, 100 and 128. Only later days have durations
// near the protocol's limits, because the planted faults rely on those of CI.
//
// Unless sizes is zero, the size comes from that range.
func randomDay(seed uint64, sizes sizeRange) *scenario.Case {
	rng := simnet.NewRand(seed, 9<<60)
	day := &scenario.Case{Seed: seed, Clusters: 1, Ends: oneOf[time.Duration](rng, 3, 5, 8) * time.Minute, Settings: map[string]string{}}
	day.Nodes = 2 + rng.IntN(oneOf(rng, 3, 5, 7, 7, 7, 7, 11, 31))
	if seed%8 == 0 {
		day.Nodes = sizeInTurn(rng, seed/8-1)
	}
	if sizes != (sizeRange{}) {
		day.Nodes = sizes.least + rng.IntN(sizes.most-sizes.least+1)
	}
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		if name == "old" { // see addCalls
			continue
		}
		if v := oneOf(rng, settings[name]...); v != "" {
			day.Settings[name] = v
		}
	}
	if day.Nodes > smallDay { // saves CPU time
		day.Ends = 150 * time.Second
		day.Settings["lease"] = "10s"
	}
	if day.Nodes > 3*smallDay {
		day.Settings["writes"] = "rare"
	}
	addEvents(rng, day)
	if seed%2 == 0 {
		addCalls(rng, day)
	}
	if seed%4 == 0 && day.Nodes > 4 {
		addGroup(rng, day)
	}
	missRng := simnet.NewRand(seed, 10<<60)
	switch {
	case seed%8 == 0 || day.Nodes > smallDay:
		addMisses(missRng, day, 0)
	case seed%3 == 0 && day.Nodes > 2: // a small cluster is rarely healthy during its other events
		calm := day.Ends + time.Minute
		day.Ends = calm + 6*time.Minute
		addMisses(missRng, day, calm)
	}
	if seed > ciDays {
		approachLimits(simnet.NewRand(seed, 11<<60), day)
	}
	slices.SortStableFunc(day.Faults, func(a, b scenario.Fault) int { return cmp.Compare(a.At, b.At) })
	return day
}

// sizeRange is the value of the flag -sizes.
type sizeRange struct{ least, most int }

func (r *sizeRange) String() string { return fmt.Sprintf("%d-%d", r.least, r.most) }

func (r *sizeRange) Set(text string) error {
	least, most, _ := strings.Cut(text, "-")
	r.least, _ = strconv.Atoi(least) // 0 after an error
	r.most, _ = strconv.Atoi(most)
	if r.least < 2 || r.most < r.least || r.most > largestDay {
		return fmt.Errorf("want a range within 2-%d, such as 100-200", largestDay)
	}
	return nil
}

// sizeInTurn returns a size just above each threshold, then any large size, and then the same
// with sizes at or just below the thresholds.
func sizeInTurn(rng *rand.Rand, turn uint64) int {
	steps := uint64(len(thresholds) + 1)
	step, round := int(turn%steps), turn/steps
	switch {
	case step == len(thresholds):
		return oneOf(rng, largestDay, smallDay+rng.IntN(largestDay-smallDay))
	case round%2 == 0:
		return thresholds[step] + 1 + rng.IntN(3)
	}
	return thresholds[step] - rng.IntN(2)
}

// addEvents leaves most kinds of events out, so that the others meet often.
func addEvents(rng *rand.Rand, day *scenario.Case) {
	kinds := []string{"delay", "kill", "lossy", "partition", "pause", "rollout", "rotate", "scale", "udp"}
	kinds = append(kinds, "lossy", "lossy") // it has the most forms
	if day.Nodes > 2*smallDay {             // a rollout takes 6 s or more for each member
		kinds[slices.Index(kinds, "rollout")] = "scale"
	}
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
}

// addCalls adds changes of metadata, short outages, and joins that ignore old events.
func addCalls(rng *rand.Rand, day *scenario.Case) {
	if day.Settings["messages"] == "serf" && rng.IntN(3) > 0 {
		day.Settings["old"] = "ignore"
	}
	for range 1 + rng.IntN(3) {
		hosts := rng.Perm(day.Nodes)[:oneOf(rng, 1, 1, 1+rng.IntN(day.Nodes))]
		day.Faults = append(day.Faults, scenario.Fault{At: upTo(rng, day.Ends), Verb: "meta", Nodes: hosts})
	}
	for range 2 + rng.IntN(4) {
		const shortest = 10 * time.Millisecond
		longest := oneOf(rng, 50*time.Millisecond, 300*time.Millisecond, time.Second, 2*time.Second)
		day.Faults = append(day.Faults, scenario.Fault{
			At:    upTo(rng, day.Ends),
			Verb:  "outage",
			Nodes: []int{rng.IntN(day.Nodes)},
			Lasts: max(shortest, upTo(rng, longest)),
			Word:  oneOf(rng, calls...),
		})
	}
}

// addMisses adds an outage of a receiver for each kind of change. They are spread from that time
// to the end of the day, so that few members are unhealthy at once.
func addMisses(rng *rand.Rand, day *scenario.Case, from time.Duration) {
	const shortest = 100 * time.Millisecond
	part := (day.Ends - from) / time.Duration(len(changes))
	for turn, i := range rng.Perm(len(changes)) {
		longest := oneOf(rng, time.Second, 3*time.Second, briefMiss, time.Minute)
		day.Faults = append(day.Faults, scenario.Fault{
			At:    from + time.Duration(turn)*part + upTo(rng, part/4),
			Verb:  "miss",
			Nodes: rng.Perm(day.Nodes)[:2],
			Lasts: max(shortest, upTo(rng, longest)),
			Word:  changes[i],
		})
	}
}

// addGroup cuts a minority off together. Meanwhile another member stops, and stays away until
// after the group's return.
func addGroup(rng *rand.Rand, day *scenario.Case) {
	hosts := rng.Perm(day.Nodes)
	size := oneOf(rng, 1, 2, day.Nodes/3, (day.Nodes-2)/2)
	cut := scenario.Fault{At: upTo(rng, day.Ends/5), Verb: "partition", Nodes: hosts[:size], Lasts: upTo(rng, 2*time.Minute)}
	stop := scenario.Fault{At: cut.At + upTo(rng, cut.Lasts), Verb: oneOf(rng, "scale", "kill"), Nodes: []int{hosts[size]}}
	stop.Lasts = cut.At + cut.Lasts + 30*time.Second - stop.At
	day.Faults = append(day.Faults, cut, stop)
}

func randomEvent(rng *rand.Rand, day *scenario.Case, verb string) scenario.Fault {
	f := scenario.Fault{At: upTo(rng, day.Ends/2), Verb: verb}
	hosts := verbs[verb]
	if hosts == 0 {
		return f
	}
	if hosts < 0 {
		hosts = oneOf(rng, 1, 1+rng.IntN(day.Nodes-1))
	}
	f.Nodes = rng.Perm(day.Nodes)[:hosts]
	f.Lasts = oneOf(rng, upTo(rng, 10*time.Second), upTo(rng, day.Ends-f.At), day.Ends-f.At)
	switch verb {
	case "delay":
		f.By = upTo(rng, 900*time.Millisecond)
	case "lossy":
		f.Share, f.Word = oneOf(rng, 0.02, 0.3, 0.5, 0.7, 0.8, 0.8), oneOf(rng, "", "in", "out")
	case "udp":
		f.Share, f.Word = oneOf(rng, 0.7, 1), oneOf(rng, "", "in", "out")
	case "pause":
		f.Lasts = upTo(rng, oneOf(rng, 5*time.Second, time.Minute))
	case "partition":
		if rng.IntN(2) == 0 { // long enough to be reported
			f.At = upTo(rng, 30*time.Second)
			f.Lasts = day.Ends - f.At
		}
	}
	return f
}

// A failure prints its day as text, which must give the same day again.
func TestRandomDaysCanBeReadBack(t *testing.T) {
	for seed := uint64(1); seed <= 1000; seed++ {
		text := randomDay(seed, sizeRange{}).String()
		day, err := parse(text)
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		if day.String() != text {
			t.Fatalf("seed %d is read back as\n%v\nwant\n%s", seed, day, text)
		}
	}
}
