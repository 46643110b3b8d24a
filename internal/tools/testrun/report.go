package main

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"
)

// report prints the output of failed tests and the result of each package, and counts both.
type report struct {
	w        io.Writer
	open     map[string]*testedPackage // the packages without a result
	passed   int                       // tests and subtests
	failures []string                  // one for each test function, package or go test
}

type testedPackage struct {
	output     map[string][]byte // not yet shown, by test; "" is the package itself
	running    map[string]bool   // test functions, without those that wait in t.Parallel
	testFailed bool
	crash      string // why the process has ended early, if its output says so
}

func newReport(w io.Writer) *report {
	return &report{w: w, open: map[string]*testedPackage{}}
}

func (r *report) add(e event) {
	if e.Action == commandFailed {
		r.failures = append(r.failures, e.Output)
		return
	}
	if e.Package == "" {
		fmt.Fprint(r.w, e.Output)
		return
	}
	p := r.open[e.Package]
	if p == nil {
		p = &testedPackage{output: map[string][]byte{}, running: map[string]bool{}}
		r.open[e.Package] = p
	}
	switch {
	case e.Action == "output":
		p.addOutput(e.Test, e.Output)
	case e.Test != "":
		r.addTestEvent(p, e)
	case e.FailedBuild != "":
		r.failPackage(e.Package, "does not build")
	case e.Action == "fail":
		r.failPackage(e.Package, p.crash)
	case e.Action == "pass", e.Action == "skip":
		r.w.Write(p.output[""])
		delete(r.open, e.Package)
	}
}

func (p *testedPackage) addOutput(test, text string) {
	line := strings.TrimSpace(text)
	switch {
	case strings.HasPrefix(line, "--- PASS: "), strings.HasPrefix(line, "--- SKIP: "):
		// Later output under the name of this test is the panic of another test.
		delete(p.output, test)
	case line != "PASS" && !strings.HasPrefix(line, "=== "):
		p.output[test] = append(p.output[test], text...)
	}
	for _, prefix := range []string{"panic: ", "fatal error: ", "signal: ", "*** Test killed"} {
		if strings.HasPrefix(text, prefix) {
			p.crash = line
		}
	}
}

func (r *report) addTestEvent(p *testedPackage, e event) {
	isFunction := !strings.Contains(e.Test, "/")
	switch e.Action {
	case "run", "cont":
		if isFunction {
			p.running[e.Test] = true
		}
	case "pause", "skip":
		delete(p.running, e.Test)
	case "pass":
		delete(p.running, e.Test)
		r.passed++
	case "fail":
		delete(p.running, e.Test)
		r.w.Write(p.output[e.Test])
		delete(p.output, e.Test)
		if isFunction {
			p.testFailed = true
			r.failures = append(r.failures, e.Package+" "+e.Test)
		}
	}
}

// failPackage shows the rest of a package's output. The package counts as a failure of its own,
// unless it has run to its end and a failed test explains its result.
func (r *report) failPackage(name, cause string) {
	p := r.open[name]
	delete(r.open, name)
	for _, test := range slices.Sorted(maps.Keys(p.output)) {
		r.w.Write(p.output[test])
	}
	if len(p.running) > 0 {
		tests := strings.Join(slices.Sorted(maps.Keys(p.running)), ", ")
		cause = cmp.Or(cause, "exited") + ", during " + tests
	}
	if cause != "" || !p.testFailed {
		r.failures = append(r.failures, name+" ("+cmp.Or(cause, "outside its tests")+")")
	}
}

func (r *report) counts() string {
	return fmt.Sprintf("%d passed, %d failed", r.passed, len(r.failures))
}

func (r *report) progress() string {
	var names []string
	for name, p := range r.open {
		for test := range p.running {
			names = append(names, path.Base(name)+"."+test)
		}
	}
	if len(names) == 0 {
		return r.counts()
	}
	slices.Sort(names)
	return r.counts() + ", running: " + strings.Join(names[:min(3, len(names))], ", ")
}

// finish prints the counts and the failures, and reports whether all tests have passed.
func (r *report) finish() bool {
	for _, name := range slices.Sorted(maps.Keys(r.open)) {
		r.failPackage(name, "go test has ended early")
	}
	fmt.Fprintf(r.w, "\n%s\n", r.counts())
	slices.Sort(r.failures)
	for _, failure := range r.failures {
		fmt.Fprintln(r.w, "FAILED", failure)
	}
	return len(r.failures) == 0
}
