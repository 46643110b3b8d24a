package option

import (
	"flag"
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestParse(t *testing.T) {
	for line, want := range map[string]string{
		"":                             "[] 6h 0 a false",
		"x --for=3d2h - -n 5 -on y":    "[x - y] 3d2h 5 a true",
		"-for 1.25s -n 0 -is b -- -on": "[-on] 1.25s 0 b false",
		"-for 1h0m1s":                  "[] 1h0m1s 0 a false",
		"-for 5":                       `-for: must be a time with its unit, such as 500ms, 10s, 2h or 90d`,
		"-for 1d-1h":                   `-for: must be a time with its unit, such as 500ms, 10s, 2h or 90d`,
		"-for 65535d2500000h":          `-for: must be from 1s to 36500d`,
		"-for -1s":                     `-for: must be at least 1s`,
		"-n 6":                         `-n: must be a whole number from 2 to 5`,
		"-is c":                        `-is: must be a or b`,
		"-on=yes":                      `-on: must be true or false`,
		"-n":                           "-n needs a value",
		"-fro=secret":                  "unknown flag -fro; the nearest is -for",
	} {
		fs := new(flag.FlagSet)
		Time(fs, new(time.Duration), "for", 6*time.Hour, time.Second, Ever, "")
		Number(fs, new(int), "n", 0, 2, 5, "")
		Choice(fs, new(string), "is", "", "a", "b")
		fs.Bool("on", false, "")
		args, err := Parse(fs, strings.Fields(line))
		got := fmt.Sprintf("%v %v %v %v %v", args, fs.Lookup("for").Value, fs.Lookup("n").Value, fs.Lookup("is").Value, fs.Lookup("on").Value)
		if err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("%s: %s, want %s", line, got, want)
		}
	}
}
