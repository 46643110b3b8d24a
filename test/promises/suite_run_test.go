package promises

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// testBinary is the compiled tests of one package.
type testBinary struct {
	path, dir string
	limit     time.Duration
}

// testRun is the result of one process.
type testRun struct {
	last    map[string]string   // by test and subtest: its last action in test2json, such as "pass"
	printed map[string][]string // by test, including its subtests; "" has the rest
	err     error
}

// failed includes a test that was running when the process ended, as after a panic or at the time limit.
func (r testRun) failed(test string) bool {
	return slices.Contains([]string{"fail", "run", "cont"}, r.last[test])
}

func (r testRun) text(test string) string { return strings.Join(r.printed[test], "") }

var progressLine = regexp.MustCompile(`^\s*(=== |--- (PASS|SKIP))`)

func (b testBinary) run(t *testing.T, flags ...string) testRun {
	args := []string{"tool", "test2json", b.path, "-test.v=test2json", "-test.paniconexit0", "-test.timeout=" + b.limit.String()}
	out, err := command(t.Context(), b.dir, "go", append(args, flags...)...).Output()
	r := testRun{last: map[string]string{}, printed: map[string][]string{}, err: err}
	for line := range strings.Lines(string(out)) {
		var event struct{ Action, Test, Output string }
		must(t, json.Unmarshal([]byte(line), &event))
		if event.Action != "output" {
			r.last[event.Test] = event.Action
		} else if !progressLine.MatchString(event.Output) {
			test, _, _ := strings.Cut(event.Test, "/")
			r.printed[test] = append(r.printed[test], event.Output)
		}
	}
	return r
}

// exactly returns a value for -test.run or -test.skip.
func exactly(tests ...string) string {
	var patterns []string
	for _, test := range tests {
		patterns = append(patterns, "^"+strings.ReplaceAll(regexp.QuoteMeta(test), "/", "$/^")+"$")
	}
	return strings.Join(patterns, "|")
}

// fails runs a test alone, because it may panic, and repeatedly, because its failure may depend on scheduling.
func (b testBinary) fails(t *testing.T, test string) bool {
	b.limit = min(b.limit, patience)
	for range 20 {
		r := b.run(t, "-test.run="+exactly(test))
		if r.err != nil || r.last[test] != "pass" {
			return r.err != nil && r.last[test] != ""
		}
	}
	return false
}

// runAll requires a result from each test. If a test ends the process, a new process runs the remaining ones.
func (b testBinary) runAll(t *testing.T, only string, skip []string) error {
	list, err := output(command(t.Context(), b.dir, b.path, "-test.list="+cmp.Or(only, ".")))
	if err != nil {
		return err
	}
	open := regexp.MustCompile(`(?m)^(Test|Example|Fuzz)\S*$`).FindAllString(list, -1)
	if len(open) == 0 {
		return errors.New("found no test to run")
	}
	isDone := func(test string) bool { return slices.Contains(skip, test) }
	open = slices.DeleteFunc(open, isDone)
	var problems []error
	passed := 0
	for len(open) > 0 {
		r := b.run(t, "-test.run="+only, "-test.skip="+exactly(skip...))
		if r.err != nil && !slices.ContainsFunc(open, r.failed) {
			problems = append(problems, fmt.Errorf("a failure outside the tests: %w\n%s", r.err, r.text("")))
		}
		for _, test := range open {
			switch {
			case r.failed(test):
				problems = append(problems, fmt.Errorf("%s fails or does not end:\n%s", test, r.text(test)))
			case r.last[test] == "skip":
				t.Logf("%s skips itself: %s", test, strings.TrimSpace(r.text(test)))
			case r.last[test] == "pass":
				passed++
			default:
				continue
			}
			skip = append(skip, test)
		}
		if !slices.ContainsFunc(open, isDone) {
			problems = append(problems, fmt.Errorf("these tests did not run: %v", open))
			break
		}
		open = slices.DeleteFunc(open, isDone)
	}
	t.Logf("%d tests passed", passed)
	return errors.Join(problems...)
}
