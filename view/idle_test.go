package view

import (
	"fmt"
	"testing"
)

func TestKeyHasReturnedAfterItsLastCall(t *testing.T) {
	c := newCalls()
	for i, step := range []struct {
		call func(string)
		want bool
	}{{c.begin, false}, {c.begin, false}, {c.end, false}, {c.end, true}, {c.begin, false}} {
		step.call("key")
		if got := c.returned["key"]; got != step.want {
			t.Errorf("step %d: returned is %v", i, got)
		}
	}
}

func TestReturnedCallsTakeBoundedMemory(t *testing.T) {
	c := newCalls()
	for i := range maxReturned + 10 {
		c.begin(fmt.Sprint(i))
		c.end(fmt.Sprint(i))
	}
	if len(c.running) != 0 || len(c.returned) != maxReturned {
		t.Errorf("%d keys are running, and %d have returned", len(c.running), len(c.returned))
	}
}
