package service

import (
	"flag"
	"fmt"
	"log/slog"
	"os"
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/internal/sim/scenario"
)

var (
	seedFlag    = flag.Uint64("seed", 0, "run the day of this seed; with -minutes or -runs, begin with it")
	minutesFlag = flag.Float64("minutes", 0, "for how many minutes to run random days")
	runsFlag    = flag.Uint64("runs", 0, "how many days to run")
	dayFlag     = flag.String("day", "", "run the day with this text, and print all logs")
	shrinkFlag  = flag.Duration("shrink", time.Minute, "for how long to shrink a day that fails; with 0, failures do not end the run")
)

// ciDays is the number of seeds that CI runs, from 1 on.
const ciDays = 40

func inBubble(t *testing.T, day *scenario.Case, log slog.Handler) (r result) {
	folder := must(os.MkdirTemp("", "service"))
	defer os.RemoveAll(folder)
	synctest.Test(t, func(*testing.T) { r = play(day, log, folder) })
	return r
}

// timeOfDay writes the times of the log as those of the day's events.
func timeOfDay(_ []string, a slog.Attr) slog.Attr {
	switch a.Key {
	case slog.TimeKey:
		bubbleBegan := time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)
		return slog.Duration("at", (a.Value.Time().Sub(bubbleBegan) - morning).Round(time.Millisecond))
	case "advice":
		return slog.Attr{}
	}
	return a
}

func TestRandomDays(t *testing.T) {
	if *dayFlag != "" {
		day, err := parse(*dayFlag)
		if err != nil {
			t.Fatal(err)
		}
		r := inBubble(t, day, slog.NewTextHandler(os.Stdout, &slog.HandlerOptions{ReplaceAttr: timeOfDay}))
		for rule, text := range r.violations {
			t.Errorf("%s: %s", rule, text)
		}
		fmt.Print(r.shares)
		return
	}
	var mu sync.Mutex // guards failed and total
	failed := map[uint64]violations{}
	total := shares{}
	seeds := scenario.SeedsFor(*seedFlag, *minutesFlag, *runsFlag, 3)
	seeds.Run(runtime.GOMAXPROCS(0), func(seed uint64) {
		t.Log("day", seed) // with -v, a panic shows its seed
		day := randomDay(seed)
		r := inBubble(t, day, slog.DiscardHandler)
		mu.Lock()
		for check, one := range r.shares {
			total.add(check, one)
		}
		mu.Unlock()
		if len(r.violations) == 0 {
			return
		}
		mu.Lock()
		failed[seed] = r.violations
		mu.Unlock()
		if *shrinkFlag > 0 {
			seeds.Failed()
		}
		for rule, text := range r.violations {
			small, text := shrink(t, day, rule, text)
			t.Errorf("seed %d: %s: %s\n%v", seed, rule, text, small)
		}
	})
	fmt.Print(total)
	t.Logf("%d of %d days have failed, from seed %d on", len(failed), seeds.Begun(), seeds.First)
	for seed, found := range failed { // again, for a reader who has only the end of the log
		t.Log("seed", seed, found)
	}
	if idle := total.idle(); len(idle) > 0 && seeds.Begun() >= ciDays {
		t.Errorf("these checks were never in force: %q", idle)
	}
}

// shrink returns the smallest day that it finds to violate the same rule.
func shrink(t *testing.T, day *scenario.Case, rule, text string) (*scenario.Case, string) {
	end := time.Now().Add(*shrinkFlag)
	day = day.Minimise(func(smaller *scenario.Case) bool {
		for try := 0; try < 2 && time.Now().Before(end); try++ {
			if again := inBubble(t, smaller, slog.DiscardHandler).violations; again[rule] != "" {
				text = again[rule]
				return true
			}
		}
		return false
	})
	return day, text
}
