package sim

import (
	"flag"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/swimguard/memberlist/internal/sim/scenario"
	"github.com/swimguard/memberlist/internal/sim/simnet"
	"github.com/swimguard/memberlist/internal/test/script"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

var (
	seedFlag    = flag.Uint64("sim.seed", 0, "run the random faults of this seed; with -sim.minutes, begin with it")
	minutesFlag = flag.Float64("sim.minutes", 0, "how many minutes to search random faults")
	runsFlag    = flag.Uint64("sim.runs", 0, "the largest number of seeds to try; 0 means no limit with -sim.minutes, else one seed with -sim.seed, else a few")
	withoutFlag = flag.String("sim.without", "", "leave out these faults and words, separated by commas")
	verboseFlag = flag.Bool("sim.v", false, "print every event of the run of -sim.seed")
)

// TestSimRandom runs random cases, as many at a time as there are CPUs. "make sim" runs it for
// longer. A failure prints how to repeat it.
func TestSimRandom(t *testing.T) {
	if *withoutFlag != "" {
		omitted = strings.Split(*withoutFlag, ",")
		t.Log("left out:", *withoutFlag)
	}
	usual := uint64(25)
	if testing.Short() {
		usual = 10
	}
	s := Search{Seeds: scenario.SeedsFor(*seedFlag, *minutesFlag, *runsFlag, usual), OnFailure: func(c *Case, r Result) {
		t.Errorf("%s\n\nRepeat the original with: go test ./internal/sim -run TestSimRandom -sim.seed=%d", c.Explain(r), c.Seed)
	}}
	if *verboseFlag {
		s.OnTrace = func(tr *Trace) { t.Log("\n" + strings.Join(tr.Lines(), "\n")) }
	}
	s.Run(runtime.GOMAXPROCS(0))
	t.Log(&s)
}

// TestSimMinimise minimises a case that fails because of two of its many faults.
func TestSimMinimise(t *testing.T) {
	c := RandomCase(11)
	for range 20 {
		c.Faults = append(c.Faults, randomFault(simnet.NewRand(uint64(len(c.Faults)), 9), c))
	}
	first, second := c.Faults[3].String(), c.Faults[len(c.Faults)-2].String()
	small := c.Minimise(func(c *Case) bool {
		text := c.String()
		return strings.Contains(text, first) && strings.Contains(text, second)
	})
	if len(small.Faults) != 2 || len(small.Settings) != 0 || small.Loss != 0 {
		t.Errorf("minimised to\n%v\nbut only these matter:\n%s\n%s", small, first, second)
	}
}

// TestSimScripts runs the cases in testdata, most of which the random search has found.
// Each runs twice, with the same trace.
func TestSimScripts(t *testing.T) {
	testkit.Slow(t)
	repeatAll := testkit.Sample(t, true, false) // or only the first case of each file
	script.Walk(t, "testdata/*.txt", func(t *testing.T) func(script.Command) string {
		repeat := true
		return func(cmd script.Command) string {
			c, err := ParseCase(cmd.Name + " " + cmd.Line + "\n" + strings.Join(cmd.Input, "\n"))
			if err != nil {
				t.Fatalf("%s: %v", cmd.Pos, err)
			}
			r := c.Run(nil)
			if repeat {
				if again := c.Run(nil); again.Hash != r.Hash || again.Events != r.Events {
					t.Errorf("%s: two runs of the same seed differ: %x and %x", cmd.Pos, r.Hash, again.Hash)
				}
			}
			repeat = repeatAll
			if r.Err != nil {
				return r.Err.Error()
			}
			deaths := fmt.Sprint(r.Deaths)
			if r.Deaths >= 10 { // the number changes with every change of the core
				deaths = "many"
			}
			return fmt.Sprintf("all agree; components: %d; false deaths: %s", r.Components, deaths)
		}
	})
}
