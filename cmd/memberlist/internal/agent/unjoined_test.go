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

// Under the name serf, the agent does not run seeds.Follow.
func TestFirstMemberUnderTheNameSerfSendsMessages(t *testing.T) {
	load := func(args []string, lookupEnv func(string) (string, bool)) (*Options, error) {
		o, err := Load(args, lookupEnv) // LoadAsSerf would listen for real signals
		if err == nil {
			o.serf.invokedAsSerf = true
		}
		return o, err
	}
	withTerminalsOf(t, load, func(t *testing.T, open openFunc) {
		a := open("a", "-retry-join 10.0.0.1 -retry-join 10.0.0.2")
		time.Sleep(55 * time.Second)
		if err := a.checkJoined(t.Context()); err == nil {
			t.Error("a message is allowed within the first minute, want a refusal")
		}
		time.Sleep(10 * time.Second)
		if err := a.checkJoined(t.Context()); err != nil {
			t.Errorf("after a minute the check returns %v, want nil", err)
		}
	})
}
