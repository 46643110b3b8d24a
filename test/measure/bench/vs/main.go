// Command vs runs the benchmarks of test/measure/bench with this library and with v0.7.0 alternately, and
// prints the medians as a table in Markdown. It fails if a figure misses its target. In the folder test/measure/bench:
//
//	go run ./vs [-rounds 10] [-bench regexp]
package main

import (
	"errors"
	"flag"
	"fmt"
	"log"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/swimguard/memberlist/test/internal/program"
	"github.com/swimguard/memberlist/test/internal/target"
)

func main() {
	log.SetFlags(0)
	log.SetPrefix("vs: ")
	rounds := flag.Int("rounds", 10, "how often each benchmark runs with each library")
	pattern := flag.String("bench", "", "run only the benchmarks that match this `regexp`, such as Packet/plain")
	flag.Parse()
	if err := run(max(1, *rounds), *pattern); err != nil {
		log.Fatal(err)
	}
}

// runsForTarget is how often a benchmark with a target runs in each round. The speed of a shared host
// changes from one run to the next, and that must not decide. So the figure of a round is the mean of its runs.
const runsForTarget = 6

// library is the program with the benchmarks of one library, and its results.
type library struct {
	tags    string
	program string
	figures map[[2]string][]float64 // by benchmark and unit, one for each round
}

func run(rounds int, pattern string) error {
	wanted, err := regexp.Compile(pattern)
	if err != nil {
		return err
	}
	chosen := slices.DeleteFunc(rows, func(r row) bool { return !wanted.MatchString(r.benchmark) })
	if len(chosen) == 0 {
		return fmt.Errorf("no benchmark matches %q", pattern)
	}
	defer program.Clean()
	both := []*library{{tags: "hashicorpmetrics"}, {tags: "incumbent,hashicorpmetrics"}}
	for _, l := range both {
		l.program = program.BuildTest("github.com/swimguard/memberlist/test/measure/bench", "-tags", l.tags)
		l.figures = map[[2]string][]float64{}
	}
	for round := range rounds {
		log.Printf("round %d of %d", round+1, rounds)
		for _, r := range chosen {
			runs := 1
			if targets[r.benchmark] > 0 {
				runs = runsForTarget
			}
			for i := range 2 * runs {
				l := both[(i+round)%2]
				// Several rows share a benchmark. Memory hardly varies, and takes minutes to measure.
				done := len(l.of(r))
				memoryIsMeasured := done > 0 && strings.HasPrefix(r.benchmark, "Living")
				if done >= (round+1)*runs || memoryIsMeasured {
					continue
				}
				if err := l.measure(r); err != nil {
					return err
				}
			}
		}
	}
	fmt.Println("| | this library | v0.7.0 | ratio |\n|---|--:|--:|--:|")
	var missed []string
	for _, r := range chosen {
		ours, theirs := median(both[0].of(r), rounds), median(both[1].of(r), rounds)
		fmt.Printf("| %s | %s | %s | %s× |\n", r.what, withUnit(ours, r.unit), withUnit(theirs, r.unit), threeDigits(theirs/ours))
		if most, ok := targets[r.benchmark]; ok && ours > most*theirs {
			missed = append(missed, target.Message(r.what, "a ratio of "+threeDigits(1/most), threeDigits(theirs/ours)))
		}
	}
	for _, message := range missed {
		log.Print(message)
	}
	if len(missed) > 0 && target.Enforced() {
		return errors.New("not all targets are met")
	}
	return nil
}

func (l *library) of(r row) []float64 { return l.figures[[2]string{r.benchmark, r.unit}] }

// measure runs the benchmark of r once, and keeps all its figures. Each benchmark has a process of
// its own, because the runtime keeps the memory of ended goroutines, and a later benchmark would
// use it for free.
func (l *library) measure(r row) error {
	pattern := "^Benchmark" + strings.ReplaceAll(regexp.QuoteMeta(r.benchmark), "/", "$/^") + "$"
	out, err := exec.Command(l.program, "-test.run=^$", "-test.bench="+pattern, "-test.benchtime=1x", "-test.timeout=20m").CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s with the tags %s: %w\n%s", r.benchmark, l.tags, err, out)
	}
	for _, m := range regexp.MustCompile(`\t *([\d.]+) (\S+)`).FindAllStringSubmatch(string(out), -1) {
		if v, err := strconv.ParseFloat(m[1], 64); err == nil {
			key := [2]string{r.benchmark, m[2]}
			l.figures[key] = append(l.figures[key], v)
		}
	}
	if len(l.of(r)) == 0 {
		return fmt.Errorf("%s has not reported %s:\n%s", r.benchmark, r.unit, out)
	}
	return nil
}

// median returns the median of the rounds.
func median(runs []float64, rounds int) float64 {
	var v []float64
	for round := range slices.Chunk(runs, max(1, len(runs)/rounds)) {
		sum := 0.0
		for _, figure := range round {
			sum += figure
		}
		v = append(v, sum/float64(len(round)))
	}
	slices.Sort(v)
	return (v[(len(v)-1)/2] + v[len(v)/2]) / 2
}

func withUnit(v float64, unit string) string {
	names := []string{""}
	if strings.Contains(unit, "-ns") {
		names = []string{" ns", " µs", " ms"}
	} else if strings.Contains(unit, "bytes") {
		names = []string{" B", " KB", " MB"}
	}
	for ; v >= 1000 && len(names) > 1; names = names[1:] {
		v /= 1000
	}
	return threeDigits(v) + names[0]
}

func threeDigits(v float64) string {
	if v >= 100 {
		return fmt.Sprintf("%.0f", v)
	}
	return fmt.Sprintf("%.3g", v)
}
