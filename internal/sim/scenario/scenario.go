// Package scenario describes what happens to a cluster in a test: how large it is, and
// what goes wrong at which time. Packages sim and clustertest run such cases, make random
// cases, and make failing cases smaller.
package scenario

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Case is a whole run as data. As text:
//
//	cluster nodes=4 seed=7 ends=1m19s loss=0.1 probe=200ms
//	15.324s pause n3 for=9.936s
type Case struct {
	Nodes    int
	Clusters int // how many clusters share the network; nodes are assigned round-robin
	Seed     uint64
	Ends     time.Duration     // when all faults end
	Loss     float64           // share of all packets that is lost until Ends
	Settings map[string]string // further name=value pairs of the first line
	Faults   []Fault
}

// Fault is one thing that goes wrong, or that a user does. A fault has its own duration and
// needs no second fault to end it. So Minimise can leave out any fault of a case.
type Fault struct {
	At    time.Duration // since the start of the cluster
	Verb  string
	Nodes []int
	By    time.Duration // a delay, or the jump of a clock
	Share float64       // a share of packets; some faults use it for a count or a rate
	Lasts time.Duration // 0: for ever
	Word  string        // one of Language.Words, or empty
}

// Directions returns the shares of inbound and outbound packets that a lossy node loses.
func (f Fault) Directions() (in, out float64) {
	switch f.Word {
	case "in":
		return f.Share, 0
	case "out":
		return 0, f.Share
	}
	return f.Share, f.Share
}

// Language lists the faults and settings that a package's cases may use.
type Language struct {
	Verbs map[string]int // the faults, and how many nodes each names; -1: any
	Words []string       // what Fault.Word can be
	// Settings has a function for each name in Case.Settings, which validates the value.
	Settings map[string]func(value string) error
}

// String returns c as Language.Parse reads it.
func (c *Case) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "cluster nodes=%d seed=%d ends=%v", c.Nodes, c.Seed, c.Ends)
	if c.Clusters > 1 {
		fmt.Fprintf(&b, " clusters=%d", c.Clusters)
	}
	if c.Loss > 0 {
		fmt.Fprintf(&b, " loss=%v", c.Loss)
	}
	for _, name := range slices.Sorted(maps.Keys(c.Settings)) {
		fmt.Fprintf(&b, " %s=%s", name, c.Settings[name])
	}
	for _, f := range c.Faults {
		fmt.Fprintf(&b, "\n%v", f)
	}
	return b.String()
}

// String returns f as Language.ParseFault reads it.
func (f Fault) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%v %s", f.At, f.Verb)
	for _, n := range f.Nodes {
		fmt.Fprintf(&b, " n%d", n)
	}
	if f.By != 0 {
		fmt.Fprintf(&b, " by=%v", f.By)
	}
	if f.Share != 0 {
		fmt.Fprintf(&b, " share=%v", f.Share)
	}
	if f.Lasts != 0 {
		fmt.Fprintf(&b, " for=%v", f.Lasts)
	}
	if f.Word != "" {
		fmt.Fprintf(&b, " %s", f.Word)
	}
	return b.String()
}

// Parse reads a case as text.
func (l *Language) Parse(text string) (*Case, error) {
	first, faults, _ := strings.Cut(strings.TrimSpace(text), "\n")
	words := strings.Fields(first)
	if len(words) == 0 || words[0] != "cluster" {
		return nil, fmt.Errorf("%q is no cluster", first)
	}
	c := &Case{Clusters: 1, Settings: map[string]string{}}
	for _, word := range words[1:] {
		name, v, _ := strings.Cut(word, "=")
		if err := l.set(c, name, v); err != nil {
			return nil, fmt.Errorf("%s: %w", word, err)
		}
	}
	for line := range strings.Lines(faults) {
		f, err := l.ParseFault(strings.TrimSpace(line))
		if err != nil {
			return nil, err
		}
		if len(f.Nodes) > 0 && slices.Max(f.Nodes) >= c.Nodes {
			return nil, fmt.Errorf("%v: there are %d nodes", f, c.Nodes)
		}
		c.Faults = append(c.Faults, f)
	}
	return c, nil
}

// set handles one word of the first line, such as seed=7.
func (l *Language) set(c *Case, name, v string) (err error) {
	switch name {
	case "nodes":
		c.Nodes, err = strconv.Atoi(v)
	case "clusters":
		c.Clusters, err = strconv.Atoi(v)
		if err == nil && c.Clusters < 1 {
			err = errors.New("must be at least 1")
		}
	case "seed":
		c.Seed, err = strconv.ParseUint(v, 10, 64)
	case "ends":
		c.Ends, err = time.ParseDuration(v)
	case "loss":
		c.Loss, err = strconv.ParseFloat(v, 64)
	default:
		check := l.Settings[name]
		if check == nil {
			return errors.New("unknown setting")
		}
		c.Settings[name] = v
		err = check(v)
	}
	return err
}

// ParseFault reads a fault as text.
func (l *Language) ParseFault(line string) (f Fault, err error) {
	words := strings.Fields(line)
	if len(words) < 2 {
		return f, fmt.Errorf("%q is no fault", line)
	}
	f.At, err = time.ParseDuration(words[0])
	if err != nil {
		return f, err
	}
	f.Verb = words[1]
	for _, w := range words[2:] {
		name, value, named := strings.Cut(w, "=")
		var i int
		switch {
		case named && name == "for":
			f.Lasts, err = time.ParseDuration(value)
		case named && name == "by":
			f.By, err = time.ParseDuration(value)
		case named && name == "share":
			f.Share, err = strconv.ParseFloat(value, 64)
		case slices.Contains(l.Words, w):
			f.Word = w
		case strings.HasPrefix(w, "n"):
			i, err = strconv.Atoi(w[1:])
			if err == nil {
				f.Nodes = append(f.Nodes, i)
			}
		default:
			err = errors.New("unknown word")
		}
		if err != nil {
			return f, fmt.Errorf("%q: %q: %v", line, w, err)
		}
	}
	negativeNode := len(f.Nodes) > 0 && slices.Min(f.Nodes) < 0
	if f.Share < 0 || negativeNode {
		return f, fmt.Errorf("%q: a negative number", line)
	}
	want, ok := l.Verbs[f.Verb]
	wrongCount := want >= 0 && len(f.Nodes) != want
	if !ok || wrongCount {
		return f, fmt.Errorf("%q: no such fault of %d nodes", line, len(f.Nodes))
	}
	return f, nil
}

// Minimise returns the smallest failing case that it can find; fails(c) must be true. It
// leaves out faults, and then settings, clusters, loss and nodes.
func (c *Case) Minimise(fails func(*Case) bool) *Case {
	best := *c
	try := func(change func(c *Case)) bool {
		c := best
		c.Faults = slices.Clone(best.Faults)
		c.Settings = maps.Clone(best.Settings)
		change(&c)
		if !fails(&c) {
			return false
		}
		best = c
		return true
	}
	for again := true; again; {
		again = false
		for size := max(1, len(best.Faults)/2); size >= 1; size /= 2 {
			for i := 0; i+size <= len(best.Faults); {
				if try(func(c *Case) { c.Faults = slices.Delete(c.Faults, i, i+size) }) {
					again = true
				} else {
					i += size
				}
			}
		}
		for _, name := range slices.Sorted(maps.Keys(best.Settings)) {
			again = try(func(c *Case) { delete(c.Settings, name) }) || again
		}
		if best.Clusters > 1 {
			again = try(func(c *Case) { c.Clusters = 1 }) || again
		}
		if best.Loss > 0 {
			again = try(func(c *Case) { c.Loss = 0 }) || again
		}
		for best.Nodes > 2 && !slices.ContainsFunc(best.Faults, func(f Fault) bool { return slices.Contains(f.Nodes, best.Nodes-1) }) {
			if !try(func(c *Case) { c.Nodes-- }) {
				break
			}
			again = true
		}
	}
	return &best
}

// CalmSince returns when the last fault that concerned one of these nodes ended: 0 if there was
// none, and now if one still lasts. It ignores faults for which harmless returns true. A fault
// without a duration ends at once, and one that names no node concerns all.
func (c *Case) CalmSince(now time.Duration, harmless func(*Fault) bool, nodes ...int) (since time.Duration) {
	if c.Loss > 0 {
		since = min(now, c.Ends)
	}
	for i := range c.Faults {
		f := &c.Faults[i]
		concerned := len(f.Nodes) == 0 || slices.ContainsFunc(f.Nodes, func(n int) bool { return slices.Contains(nodes, n) })
		if f.At <= now && concerned && !harmless(f) {
			since = max(since, min(now, f.At+f.Lasts, c.Ends))
		}
	}
	return since
}
