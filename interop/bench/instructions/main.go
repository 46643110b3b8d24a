// Command instructions counts with valgrind how many instructions a ping and its ack take, in this checkout
// and at the commit that is the target. It prints a table in Markdown, and fails if a count has risen. Unlike
// times, these counts do not depend on the load of the machine. In the root of the checkout:
//
//	go run ./interop/bench/instructions/main.go
package main

import (
	"errors"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
)

// target is a commit whose ping did less: it kept no log, and knew no second version of the encryption.
const target = "16fdd7a"

var rows = []struct {
	what       string
	folder     string
	benchmarks [2]string // now and at the target
	pings      int       // in one iteration
}{
	{"default", ".", [2]string{"PacketIn/ping/default", "PacketIn/ping/default"}, 1},
	{"encrypted", ".", [2]string{"PacketIn/ping/encrypted", "PacketIn/ping/encrypted"}, 1},
	{"custom transport", "interop/bench", [2]string{"Packet/plain/ping$", "Packet/plain/=1000$/ping$"}, 2000},
}

func main() {
	log.SetFlags(0)
	log.SetPrefix("instructions: ")
	if err := compare(); err != nil {
		log.Fatal(err)
	}
}

func compare() error {
	earlier, err := os.MkdirTemp("", "instructions")
	if err != nil {
		return err
	}
	defer os.RemoveAll(earlier)
	archive := filepath.Join(earlier, "tree.tar")
	if err := run(exec.Command("git", "archive", "-o", archive, target)); err != nil {
		return err
	}
	if err := run(exec.Command("tar", "-xf", archive, "-C", earlier)); err != nil {
		return err
	}
	fmt.Printf("| a ping, in instructions | now | %s |\n|---|--:|--:|\n", target)
	var risen []error
	for _, r := range rows {
		var each [2]int
		for i, tree := range []string{".", earlier} {
			program := filepath.Join(earlier, fmt.Sprintf("%d.test", i))
			if err := run(exec.Command("go", "test", "-C", filepath.Join(tree, r.folder), "-c", "-o", program)); err != nil {
				return err
			}
			// The difference between two runs leaves the start of the node out.
			const pings = 20_000
			short, errShort := count(program, r.benchmarks[i], pings/r.pings)
			long, errLong := count(program, r.benchmarks[i], 2*pings/r.pings)
			if err := errors.Join(errShort, errLong); err != nil {
				return err
			}
			if each[i] = (long - short) / pings; each[i] < 1000 {
				return fmt.Errorf("%s has handled no pings", r.benchmarks[i])
			}
		}
		fmt.Printf("| %s | %d | %d |\n", r.what, each[0], each[1])
		if each[0] > each[1] {
			risen = append(risen, fmt.Errorf("%s: %d instructions; the target is %d at most", r.what, each[0], each[1]))
		}
	}
	return errors.Join(risen...)
}

// Of Go's runtime only the functions that copy, clear and compare count. The rest is mostly the scheduler,
// whose work grows with the time that a run takes. The other names make the benchmarks' pings.
var (
	leftOut  = regexp.MustCompile(`^(internal/)?runtime[./]|^fmt\.|/interop/bench\.|wire\.(Ping\.Append|appendSource)`)
	onMemory = regexp.MustCompile(`^runtime\.(mem|typedmem|duff|strequal|map)|^internal/runtime/maps`)
)

// count returns the instructions of one run of a benchmark.
func count(program, benchmark string, iterations int) (sum int, err error) {
	counts := program + ".out"
	cmd := exec.Command("valgrind", "--tool=cachegrind", "--cache-sim=no", "--cachegrind-out-file="+counts, program,
		"-test.run=^$", "-test.bench="+benchmark, fmt.Sprintf("-test.benchtime=%dx", iterations))
	cmd.Env = append(os.Environ(), "GOMAXPROCS=1", "GOGC=off", "GODEBUG=asyncpreemptoff=1")
	if err := run(cmd); err != nil {
		return 0, err
	}
	text, err := os.ReadFile(counts)
	counted := false
	for line := range strings.Lines(string(text)) {
		if name, ok := strings.CutPrefix(line, "fn="); ok {
			counted = !leftOut.MatchString(name) || onMemory.MatchString(name)
		} else if f := strings.Fields(line); counted && len(f) == 2 && '0' <= line[0] && line[0] <= '9' { // number of a line, count
			n, _ := strconv.Atoi(f[1])
			sum += n
		}
	}
	return sum, err
}

func run(cmd *exec.Cmd) error {
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", cmd, err, out)
	}
	return nil
}
