package sim

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/swimguard/memberlist/internal/test/plantfault"
)

var plantedFlag = flag.Bool("sim.planted", false, "check that each case of found.txt fails without its fix; with -sim.runs, count how many seeds do")

const foundFile = "testdata/found.txt"

// foundFault is a fault of foundFile. The head of that file describes the format.
type foundFault struct {
	name  string
	rule  string // without the fix: the Result.Rule of each case, or a part of the failure of test
	test  string // stands in for cases; may be empty
	edits []plantfault.Edit
	cases []*Case
}

// TestFoundCasesFailWithoutTheirFix checks that the cases of foundFile still reach their faults. Each change of the
// protocol shifts the random choices of a run, and a case that misses its fault passes for no reason.
//
// The test builds this package once, with the edits of all faults, and runs that program for each fault:
// there it calls provoke, or runs the test that stands in for cases.
func TestFoundCasesFailWithoutTheirFix(t *testing.T) {
	if !*plantedFlag {
		t.Skip("needs -sim.planted")
	}
	faults := readFound(t)
	if name := os.Getenv(plantfault.Variable); name != "" {
		for _, f := range faults {
			if f.name == name {
				f.provoke(t)
				return
			}
		}
		t.Fatalf("%s has no fault %q", foundFile, name)
	}
	var edits []plantfault.Edit
	for _, f := range faults {
		edits = append(edits, f.edits...)
	}
	program, self := plantfault.Build(t, "../..", edits), t.Name()
	for _, f := range faults {
		t.Run(f.name, func(t *testing.T) {
			cmd := exec.CommandContext(t.Context(), program, "-test.run=^"+cmp.Or(f.test, self)+"$", "-sim.planted", fmt.Sprint("-sim.runs=", *runsFlag))
			cmd.Env = append(os.Environ(), plantfault.Variable+"="+f.name)
			out, err := cmd.CombinedOutput()
			t.Logf("%s", out)
			if f.test == "" && err != nil {
				t.Error(err)
			}
			if f.test != "" && (err == nil || !strings.Contains(string(out), f.rule)) {
				t.Errorf("without its fix %s must fail with %q. Change the test so that it reaches the fault again.", f.test, f.rule)
			}
		})
	}
}

// provoke runs the cases of f in a program whose fix of f is switched off. It prints for the test that has
// started the program.
func (f *foundFault) provoke(t *testing.T) {
	breaksRule := func(r Result) bool { return r.Err != nil && r.Rule == f.rule }
	for _, c := range f.cases {
		if r := runRecovering(c); breaksRule(r) {
			fmt.Println(r.Err)
		} else {
			t.Errorf("without its fix this case must break the rule %q, but its error is: %v\n%v\n"+
				"Renew the case: -sim.runs=100 lists the seeds that break the rule. If they are few, change the faults.", f.rule, r.Err, c)
		}
		if *runsFlag == 0 {
			continue
		}
		var seeds []uint64
		for other := *c; other.Seed < c.Seed+*runsFlag; other.Seed++ {
			if breaksRule(runRecovering(&other)) {
				seeds = append(seeds, other.Seed)
			}
		}
		fmt.Printf("%d of %d seeds break the rule: %v\n", len(seeds), *runsFlag, seeds)
	}
}

// runRecovering runs c. A panic counts as a violation of the rule "panic".
func runRecovering(c *Case) (r Result) {
	defer func() {
		if p := recover(); p != nil {
			r = Result{Rule: "panic", Err: fmt.Errorf("panic: %v", p)}
		}
	}()
	return c.Run(nil)
}

// readFound returns the faults of foundFile.
func readFound(t *testing.T) (faults []*foundFault) {
	data, err := os.ReadFile(foundFile)
	if err != nil {
		t.Fatal(err)
	}
	f := new(foundFault) // takes what precedes the first fault
	var e plantfault.Edit
	var script string
	for line := range strings.Lines(string(data)) {
		line = strings.TrimSpace(line)
		switch key, value, _ := strings.Cut(line, ": "); {
		case key == "# fault":
			f = &foundFault{name: value}
			faults = append(faults, f)
		case key == "# rule":
			f.rule = value
		case key == "# test":
			f.test = value
		case key == "# file":
			e.File = value
		case key == "# old":
			e.Old = value
		case key == "# new":
			e.Fault, e.New = f.name, value
			f.edits = append(f.edits, e)
		case strings.HasPrefix(line, "#"):
		case line == "----":
			c, err := ParseCase(script)
			if err != nil || f.name == "" {
				t.Fatalf("%s: a case must be valid and follow a line \"# fault:\" (error: %v):\n%s", foundFile, err, script)
			}
			f.cases, script = append(f.cases, c), ""
		case script != "" || strings.HasPrefix(line, "cluster "):
			script += line + "\n"
		}
	}
	if len(faults) == 0 {
		t.Fatalf("%s has no faults", foundFile)
	}
	for _, f := range faults {
		if f.rule == "" || len(f.edits) == 0 || (len(f.cases) == 0) == (f.test == "") {
			t.Fatalf("%s: fault %s needs a rule, an edit, and either cases or a test", foundFile, f.name)
		}
	}
	return faults
}
