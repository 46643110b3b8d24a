// Package promise has what the random tests of the promises outside the core share: their seeds,
// and one generator of faults. The name of such a test begins with TestPromise, so that make sim
// finds it. docs/contributing/testing.md lists them.
package promise

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/internal/sim/scenario"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

var (
	seedFlag    = flag.Uint64("promise.seed", 0, "run this seed; with -promise.runs or -promise.minutes, begin with it")
	runsFlag    = flag.Uint64("promise.runs", 0, "how many seeds to run")
	minutesFlag = flag.Float64("promise.minutes", 0, "for how many minutes each test runs new seeds")
)

// Run is the run of one seed. Only Count may be called from other goroutines than the test's.
type Run struct {
	*testing.T
	Rand *rand.Rand

	totals *totals
}

// totals holds the sums of Run.Count over all seeds.
type totals struct {
	mu   sync.Mutex
	sums map[string]int
}

// Check calls test in a new synctest bubble for each of the seeds 1 to runs, or for those that the
// flags choose. A seed that fails prints the command that repeats it, and the third ends the test.
func Check(t *testing.T, runs uint64, test func(*Run)) {
	all := &totals{sums: map[string]int{}}
	seeds := scenario.SeedsFor(*seedFlag, *minutesFlag, *runsFlag, runs)
	seeds.Run(1, func(seed uint64) {
		command := repeatCommand(t, seed)
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Cleanup(func() {
				if t.Failed() {
					seeds.Failed()
					t.Logf("To repeat it:\n%s", command)
				}
			})
			testkit.SeedSchedule(seed)
			synctest.Test(t, func(t *testing.T) { test(&Run{t, rand.New(rand.NewPCG(seed, 0)), all}) })
		})
	})
	t.Logf("%d seeds from %d on", seeds.Begun(), seeds.First)
	for _, what := range slices.Sorted(maps.Keys(all.sums)) {
		t.Logf("%s: %d", what, all.sums[what])
	}
}

// repeatCommand returns the command that runs one seed of the test t.
func repeatCommand(t *testing.T, seed uint64) string {
	dir, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	module := dir
	for !hasFile(module, "go.mod") && module != filepath.Dir(module) {
		module = filepath.Dir(module)
	}
	folder := "." + filepath.ToSlash(strings.TrimPrefix(dir, module))
	return testkit.ReplayCommand(folder, "-run", t.Name(), "-v", fmt.Sprint("-promise.seed=", seed))
}

func hasFile(dir, name string) bool {
	_, err := os.Stat(filepath.Join(dir, name))
	return err == nil
}

// Count adds n to a sum that the test logs after its last seed: how often a check was in force, or
// how often an exception that the manual states has occurred.
func (r *Run) Count(what string, n int) {
	r.totals.mu.Lock()
	defer r.totals.mu.Unlock()
	r.totals.sums[what] += n
}

// Between draws a duration from least to most.
func (r *Run) Between(least, most time.Duration) time.Duration {
	return least + time.Duration(r.Rand.Int64N(int64(most-least)+1))
}

// OneIn is true once in n calls, on average.
func (r *Run) OneIn(n int) bool { return r.Rand.IntN(n) == 0 }

// OneOf draws one of the values. Repeat a value to favour it.
func OneOf[T any](r *Run, values ...T) T { return values[r.Rand.IntN(len(values))] }

// SomeOf draws n different values, or all if there are fewer, in a random order.
func SomeOf[T any](r *Run, n int, values []T) []T {
	some := slices.Clone(values)
	r.Rand.Shuffle(len(some), func(i, j int) { some[i], some[j] = some[j], some[i] })
	return some[:min(n, len(some))]
}
