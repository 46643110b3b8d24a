package target

import (
	"fmt"
	"math"
	"testing"
)

type recorder struct {
	testing.TB
	failure string
}

func (r *recorder) Error(args ...any) { r.failure = fmt.Sprint(args...) }

func TestMissFailsUnlessItIsOnlyReported(t *testing.T) {
	for _, tt := range []struct {
		mode    string
		got     float64
		failure string
	}{
		{"", 2, ""},
		{"", 2.06001, "Missed target: x. The target is at most 2; measured 2.06."},
		{"", math.NaN(), "Missed target: x. The target is at most 2; measured NaN."},
		{"report", 3, ""},
	} {
		t.Setenv("MEASURE_TARGETS", tt.mode)
		r := &recorder{TB: t}
		AtMost(r, "x", 2, tt.got)
		if r.failure != tt.failure {
			t.Errorf("%+v: got %q", tt, r.failure)
		}
	}
}
