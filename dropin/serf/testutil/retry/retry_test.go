package retry

import (
	"fmt"
	"testing"
	"testing/synctest"
)

type record struct{ text string }

func (r *record) Log(args ...any) { r.text += fmt.Sprint(args...) }
func (r *record) FailNow()        { r.text += "!" }

func TestAttemptsEndWithSuccessOrAtTheLimit(t *testing.T) {
	for _, c := range []struct {
		retryer            Retryer
		failures, attempts int
		text               string
	}{
		{ThreeTimes(), 0, 1, ""},
		{ThreeTimes(), 2, 3, ""},
		{ThreeTimes(), 3, 3, "no!"},
		{TwoSeconds(), 100, 82, "no!"}, // at 0, 25, ... 2025 ms
	} {
		synctest.Test(t, func(t *testing.T) {
			var got record
			attempts := 0
			RunWith(c.retryer, &got, func(r *R) {
				attempts++
				if attempts <= c.failures {
					r.Fatal("no")
					t.Error("Fatal has returned")
				}
			})
			if attempts != c.attempts || got.text != c.text {
				t.Errorf("%+v: %d attempts, %q", c, attempts, got.text)
			}
		})
	}
}
