// Command compare runs ordinary operations of a service on two versions of this library, and prints
// the figures that are clearly worse or better. Package scenario has the service and the figures.
//
//	make compare                                # this checkout against the last release
//	make compare REV=HEAD~1 NEW=HEAD            # two commits
//	make compare OPS='seed outage' SIZES=33     # some operations and sizes
//
// Each operation runs with package broadcast among 3, 33 and 100 members, and with package serf
// among 3 and 33. The sizes in SIZES run with both.
//
// A figure differs clearly if all six seeds of one version give a higher value than all six of the
// other, with a gap between them. A case ends as soon as the ranges of all its figures are too
// close for that, so most need one or two seeds. The method misses a fault that only some seeds
// show. Runs do not repeat exactly, so confirm a surprising line by running its operation again.
//
// The exit status is 0 whatever the figures are, and 1 if a build or a run fails.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"

	"github.com/swimguard/memberlist/test/internal/program"
)

var (
	oldRev     = flag.String("old", "", "the commit to compare with (default: the last release)")
	newRev     = flag.String("new", "", "the commit to judge (default: this checkout)")
	operations = flag.String("operations", "", "the operations to run (default: all)")
	sizes      = flag.String("sizes", "", "the numbers of members (default: 3 33 100)")
)

// testCase is one operation on one kind of cluster, with its results.
type testCase struct {
	operation, layer string
	size             int

	changes []change
	err     error
}

func (c *testCase) String() string {
	return fmt.Sprintf("%s, %s, %d members", c.operation, c.layer, c.size)
}

func main() {
	flag.Parse()
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "compare:", err)
		os.Exit(1)
	}
}

func run() error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	defer program.Clean()

	members, err := chosenSizes()
	if err != nil {
		return err
	}
	before, after, err := buildVersions(*oldRev, *newRev)
	if err != nil {
		return err
	}
	cases, err := chosenCases(ctx, after, members)
	if err != nil {
		return err
	}
	var running sync.WaitGroup
	processors := make(chan struct{}, runtime.GOMAXPROCS(0))
	for i, c := range cases {
		processors <- struct{}{}
		if ctx.Err() != nil {
			break
		}
		fmt.Fprintf(os.Stderr, "%d/%d %v\n", i+1, len(cases), c)
		running.Go(func() {
			c.changes, c.err = compare(before.runner(ctx, c), after.runner(ctx, c))
			<-processors
		})
	}
	running.Wait()
	if ctx.Err() != nil {
		return errors.New("interrupted")
	}
	return report(os.Stdout, before.name, after.name, cases)
}

func chosenSizes() (members []int, err error) {
	for _, word := range words(*sizes, "3", "33", "100") {
		n, err := strconv.Atoi(word)
		if err != nil || n < 3 {
			return nil, fmt.Errorf("the size %q is not a number of at least 3", word)
		}
		members = append(members, n)
	}
	return members, nil
}

func chosenCases(ctx context.Context, v *version, members []int) (cases []*testCase, err error) {
	var known []string
	if err := v.ask(ctx, &known, "-operations"); err != nil {
		return nil, err
	}
	for _, name := range words(*operations, known...) {
		if !slices.Contains(known, name) {
			return nil, fmt.Errorf("unknown operation %q: choose from %s", name, strings.Join(known, ", "))
		}
		for _, layer := range []string{"broadcast", "serf"} {
			for _, size := range members {
				onRequest := layer == "serf" && size >= 100
				if onRequest && *sizes == "" {
					continue
				}
				cases = append(cases, &testCase{operation: name, layer: layer, size: size})
			}
		}
	}
	return cases, nil
}

// words splits a list at spaces and commas. An empty list gives the defaults.
func words(list string, defaults ...string) []string {
	if found := strings.Fields(strings.ReplaceAll(list, ",", " ")); len(found) > 0 {
		return found
	}
	return defaults
}
