package agent

import (
	"strings"
	"testing"
	"time"
)

func TestTypedLinesAndRPCAreRefusedBeforeTheFirstJoin(t *testing.T) {
	const want = "has not joined its seeds"
	withTerminals(t, func(t *testing.T, open openFunc) {
		a := open("a", "-stdin -join 10.0.0.2")
		time.Sleep(time.Minute)
		for _, line := range []string{"event deploy", "query uptime", "hello"} {
			a.enter(line).shows("not sent: this agent " + want)
		}
		if err := a.rpc.CheckJoined(t.Context()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("the check of the RPC returns %v, want %q in it", err, want)
		}
	})
}
