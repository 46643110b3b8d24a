package main

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/status"
)

func TestNoFaultFoundSaysHowMuchHistoryItRestsOn(t *testing.T) {
	testkit.Slow(t)
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, time.Millisecond)
		c.startWithoutKeys("a")
		c.startWithoutKeys("b", "-join=10.0.0.1")
		time.Sleep(90 * time.Minute)

		c.check("map -agent http://a", exitOK, "no fault found", "\nbased on 40m of history; for an older slowdown, use -since 6h -timeout 1m\n")
		c.check("map -agent http://a -since 6h -timeout 1m", exitOK, "no fault found", "\nbased on 1h30m of history\n")
		c.check("map -agent http://b -json", exitOK, `"history_ns":`, `"more_history":true`)
	})
}

func TestMapOfAnOlderAgentNamesNoHistory(t *testing.T) {
	var out strings.Builder
	older := fixedAnswers{"/v1/map": status.Map{}}
	exit := run(strings.Fields("map -agent http://a"), streams{out: &out, err: &out, transport: older})
	if exit != exitOK || strings.Contains(out.String(), "history") {
		t.Errorf("status %d, %q", exit, &out)
	}
}
