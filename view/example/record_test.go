package main

import (
	"fmt"
	"testing"
	"time"
)

func TestCheckFindsOverlapsAndLowTokens(t *testing.T) {
	for _, c := range []struct {
		token  uint64
		second int64
		want   string
	}{
		{8, 4, "<nil>"},
		{8, 2, "a and b have held the job at once"},
		{7, 4, "the token of b is not above that of a"},
	} {
		r, a, b := record{began: time.Now()}, &process{name: "a"}, &process{name: "b"}
		r.add(b, c.token, time.Unix(c.second, 0)) // the lines of two processes arrive in any order
		r.add(a, 7, time.Unix(1, 0))
		r.add(a, 7, time.Unix(3, 0))
		if got := fmt.Sprint(r.check()); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}
