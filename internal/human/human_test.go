package human

import (
	"testing"
	"time"
)

func TestDuration(t *testing.T) {
	for in, want := range map[string]string{
		"0": "0s", "412us": "0.41ms", "9.999ms": "10ms", "999.7ms": "1.0s", "9.97s": "10s", "59.7s": "1m", "125s": "2m5s", "6h20s": "6h", "74h": "3d2h",
	} {
		if d, _ := time.ParseDuration(in); Duration(d) != want {
			t.Errorf("%s: %s, want %s", in, Duration(d), want)
		}
	}
}

func TestPercent(t *testing.T) {
	for in, want := range map[float64]string{0: "0%", 1e-5: "0.1%", 0.005: "0.5%", 0.0999: "10%", 1: "100%"} {
		if got := Percent(in); got != want {
			t.Errorf("%v: %s, want %s", in, got, want)
		}
	}
}

func TestNames(t *testing.T) {
	if got, want := Names([]string{"a", "b c", "\x1b[2J", "", "e", "f", "g"}), `a, "b c", "\x1b[2J", "", e and 2 more`; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}
