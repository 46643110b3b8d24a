package main

import (
	"errors"
	"strings"
	"testing"
)

// giving returns a runner with a value for each seed. It fails if it is asked for more.
func giving(values ...float64) runner {
	return func(seed int) (figures, error) {
		if seed > len(values) {
			return nil, errors.New("crashed")
		}
		return figures{"lost": {Value: values[seed-1], Slack: 1}}, nil
	}
}

func TestJudgement(t *testing.T) {
	const same = "0 clearly worse, 0 clearly better; 1 of 1"
	low, high := giving(10, 12, 8, 11, 9, 10), giving(30, 20, 25, 90, 22, 21)
	for name, test := range map[string]struct {
		before, after runner
		want          string
		fails         bool
	}{
		"worse":                  {low, high, "WORSE rest, serf, 3 members lost 8 to 12 20 to 90", false},
		"better":                 {high, low, "better rest, serf, 3 members lost 20 to 90 8 to 12", false},
		"worse than zero":        {giving(0, 0, 0, 0, 0, 0), low, "1 clearly worse, 0 clearly better", false},
		"the last seed overlaps": {low, giving(30, 20, 25, 90, 22, 11), same, false},
		"within the spread":      {giving(10, 50), giving(30, 90), same, false},
		"a small share":          {giving(1000), giving(1090), same, false},
		"within the slack":       {giving(0), giving(1), same, false},
		"the old version fails":  {giving(10), high, "0 of 1 cases", true},
		"the new version fails":  {low, giving(30), "0 of 1 cases", true},
	} {
		c := &testCase{operation: "rest", layer: "serf", size: 3}
		c.changes, c.err = compare(test.before, test.after)
		var out strings.Builder
		err := report(&out, "old", "new", []*testCase{c})
		got := strings.Join(strings.Fields(out.String()), " ")
		if !strings.Contains(got, test.want) || (err != nil) != test.fails {
			t.Errorf("%s: got %q and the error %v, want %q", name, got, err, test.want)
		}
	}
}
