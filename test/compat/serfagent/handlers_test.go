//go:build unix

package serfagent

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

func TestScriptSeesTheSameUnderOurAgent(t *testing.T) {
	compare(t, func(t *testing.T, ours bool) (calls []string) {
		file := filepath.Join(t.TempDir(), "calls")
		script := fmt.Sprintf("*={ env | grep ^SERF_ | sort; cat; echo END; } >>%s; echo out; echo err >&2", file)
		a := startEither(t, ours, "a", map[string]any{"event_handlers": []string{script}, "tags": map[string]string{"my-tä.g": "x y"}})
		// Serf's agent merges events that follow each other closely, so each step waits for its call.
		called := func() {
			a.await(fmt.Sprint("call ", len(calls)+1), func() (any, bool) {
				text, _ := os.ReadFile(file)
				all := strings.Split(string(text), "END\n")
				if len(all) != len(calls)+2 {
					return all, false
				}
				calls = append(calls, fmt.Sprintf("%q", all[len(calls)]))
				return nil, true
			})
		}
		called()
		const name = "b\t$(id)\nc"
		b := startAgent(t, name, map[string]string{"role": "d\tb"})
		var answer []byte
		for _, step := range []func(){
			func() { a.serf("event", "-coalesce=false", "empty") },
			func() { a.serf("event", "-coalesce=false", "deploy", "v1\nv2") },
			func() { answer = a.serf("query", "-format=json", "-timeout=3s", "load", "15m\n") },
			func() { a.serf("join", b.address) },
			b.process.Kill,
			func() { a.serf("force-leave", name) },
			func() { a.serf("force-leave", "-prune", name) },
			func() { a.serf("tags", "-set", "role=web", "-delete", "my-tä.g") }, // last, because Serf repeats an update with later events
		} {
			step()
			called()
		}
		return append(calls, string(answer))
	})
}

// The script ignores TERM, so it lives for the timeout of 1 s and 5 s more. The test logs the round
// trips of that time.
func TestPingsAreAnsweredUntilAHangingScriptIsKilled(t *testing.T) {
	file := filepath.Join(t.TempDir(), "pid")
	a := startEither(t, true, "a", map[string]any{"on": "user=sh:trap '' TERM; echo $$ >" + file + "; sleep 600", "on-timeout": "1s"})
	s, _ := joinWithSerf(a, "s", nil)
	began, pid := time.Now(), 0
	must(t, s.UserEvent("hang", nil, false))
	var rtts []time.Duration
	for tick := time.Tick(10 * time.Millisecond); pid == 0 || syscall.Kill(pid, 0) == nil; <-tick {
		if rtt, err := s.Memberlist().Ping("a", net.UDPAddrFromAddrPort(netip.MustParseAddrPort(a.address))); err != nil {
			t.Errorf("%v after the event: %v", time.Since(began), err)
		} else if pid != 0 {
			rtts = append(rtts, rtt)
		}
		text, _ := os.ReadFile(file)
		fmt.Sscan(string(text), &pid)
		if time.Since(began) > patience {
			t.Fatalf("the script %d was not killed", pid)
		}
	}
	n, lived := len(rtts), time.Since(began)
	slices.Sort(rtts)
	if n < 10 || lived < 6*time.Second {
		t.Fatalf("killed after %v and %d answers", lived, n)
	}
	t.Logf("killed after %v; %d pings: P50 %v, P99 %v, longest %v", lived, n, rtts[n/2], rtts[n*99/100], rtts[n-1])
}
