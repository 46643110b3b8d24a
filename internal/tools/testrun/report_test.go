package main

import (
	"strings"
	"testing"
)

// A report prints all output that explains a failure, and no output of tests that passed.
func TestShow(t *testing.T) {
	for name, test := range map[string]struct{ events, want string }{
		"a package that passes": {`
			{"Action":"start","Package":"m/a"}
			{"Action":"run","Package":"m/a","Test":"TestOne"}
			{"Action":"output","Package":"m/a","Test":"TestOne","Output":"=== RUN   TestOne\n"}
			{"Action":"output","Package":"m/a","Test":"TestOne","Output":"    a_test.go:3: a log\n"}
			{"Action":"output","Package":"m/a","Test":"TestOne","Output":"--- PASS: TestOne (0.00s)\n"}
			{"Action":"pass","Package":"m/a","Test":"TestOne"}
			{"Action":"output","Package":"m/a","Output":"PASS\n"}
			{"Action":"output","Package":"m/a","Output":"ok  \tm/a\t0.1s\n"}
			{"Action":"pass","Package":"m/a"}`,
			"ok  \tm/a\t0.1s\n"},
		"a test that fails": {`
			{"Action":"start","Package":"m/a"}
			{"Action":"run","Package":"m/a","Test":"TestOne"}
			{"Action":"output","Package":"m/a","Test":"TestOne","Output":"    a_test.go:3: the reason\n"}
			{"Action":"output","Package":"m/a","Test":"TestOne","Output":"--- FAIL: TestOne (0.00s)\n"}
			{"Action":"fail","Package":"m/a","Test":"TestOne"}
			{"Action":"output","Package":"m/a","Output":"FAIL\tm/a\t0.1s\n"}
			{"Action":"fail","Package":"m/a"}`,
			"    a_test.go:3: the reason\n--- FAIL: TestOne (0.00s)\nFAIL\tm/a\t0.1s\n"},
		"a panic that goes under the name of a test that passed": {`
			{"Action":"start","Package":"m/a"}
			{"Action":"run","Package":"m/a","Test":"TestOne"}
			{"Action":"output","Package":"m/a","Test":"TestOne","Output":"    a_test.go:3: a log\n"}
			{"Action":"output","Package":"m/a","Test":"TestOne","Output":"--- PASS: TestOne (1.00s)\n"}
			{"Action":"output","Package":"m/a","Test":"TestOne","Output":"panic: boom\n"}
			{"Action":"pass","Package":"m/a","Test":"TestOne"}
			{"Action":"output","Package":"m/a","Output":"FAIL\tm/a\t2.0s\n"}
			{"Action":"fail","Package":"m/a"}`,
			"FAIL\tm/a\t2.0s\npanic: boom\n"},
		"a package that does not build": {`
			{"ImportPath":"m/a","Action":"build-output","Output":"a.go:1:1: undefined: x\n"}
			{"ImportPath":"m/a","Action":"build-fail"}
			{"Action":"start","Package":"m/a"}
			{"Action":"output","Package":"m/a","Output":"FAIL\tm/a [build failed]\n"}
			{"Action":"fail","Package":"m/a","FailedBuild":"m/a"}`,
			"a.go:1:1: undefined: x\nFAIL\tm/a [build failed]\n"},
	} {
		t.Run(name, func(t *testing.T) {
			var shown strings.Builder
			decode(strings.NewReader(strings.TrimSpace(test.events)), newReport(&shown).add)
			if shown.String() != test.want {
				t.Errorf("shown:\n%s\nwanted:\n%s", shown.String(), test.want)
			}
		})
	}
}

func TestEveryFailureIsCountedAndNamed(t *testing.T) {
	begin := event{Action: "run", Test: "TestOne"}
	end := event{Action: "fail"}
	output := func(line string) event {
		return event{Action: "output", Test: "TestOne", Output: line + "\n"}
	}
	for want, events := range map[string][]event{
		"TestOne": {
			begin, {Action: "fail", Test: "TestOne/sub"}, {Action: "fail", Test: "TestOne"}, end,
		},
		"(panic: test timed out after 1s, during TestOne)": {
			{Action: "run", Test: "TestLater"}, {Action: "pause", Test: "TestLater"},
			begin, output("panic: test timed out after 1s"), end,
		},
		"(panic: boom, during TestOne)": {begin, output("panic: boom"), end},
		"(exited, during TestOne)":      {begin, end},
		"(outside its tests)":           {end},
		"(does not build)":              {{Action: "fail", FailedBuild: "m/b"}},
	} {
		var shown strings.Builder
		r := newReport(&shown)
		for _, e := range events {
			e.Package = "m/a"
			r.add(e)
		}
		if got := r.progress(); got != "0 passed, 1 failed" {
			t.Errorf("%s: the progress is %q", want, got)
		}
		if r.finish() || !strings.HasSuffix(shown.String(), "FAILED m/a "+want+"\n") {
			t.Errorf("%s: the run passes, or ends otherwise:\n%s", want, &shown)
		}
	}
}
