package main

import (
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestBusyAgentIsToldFromAHungOne(t *testing.T) {
	t.Setenv("MEMBERLIST_AGENT", "http://a")
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, time.Millisecond)
		c.startWithoutKeys("a")
		c.startWithoutKeys("b", "-join=10.0.0.1")
		time.Sleep(5 * time.Second)

		var others sync.WaitGroup
		defer others.Wait()
		for range 12 {
			others.Go(func() { c.check("rtt b -timeout 1m", exitOK) })
		}
		time.Sleep(time.Second)
		for line, want := range map[string]string{
			"info":                      "is busy (-timeout has passed); raise -timeout",
			"rtt b -timeout 5s":         "is busy (-timeout has passed); raise -timeout",
			"info -agent http://silent": "does not answer (-timeout has passed)",
		} {
			others.Go(func() {
				began := time.Now()
				out, exit := c.exec(line)
				if exit != exitNoAgent || !strings.Contains(out, want) {
					t.Errorf("%s: status %d, %q", line, exit, out)
				}
				if took := time.Since(began); took > defaultTimeout+time.Second {
					t.Errorf("%s took %v", line, took)
				}
			})
		}
	})
}
