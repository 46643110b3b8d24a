//go:build unix

package serfagent

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
)

// No command line has -join after the first start, so each member returns through the files that the other binary has written.
func TestClusterMovesToOurAgentAndBack(t *testing.T) {
	t.Parallel()
	key := func(round int) string { return strings.Repeat(fmt.Sprint(round), 42) + "A=" }
	line := []string{"-profile=lan", "-broadcast-timeout=1m", "-snapshot=s", "-tags-file=tags", "-keyring-file=keys", "-event-handler=user=echo $SERF_USER_EVENT >>calls"}
	hosts := []*host{newHost(t, "a"), newHost(t, "b")}
	for _, h := range hosts {
		h.write("keys", `["`+key(0)+`"]`)
		h.start(false, line...)
	}
	hosts[1].serf("join", hosts[0].address)
	calls := ""
	whole := func(tags map[string]string) {
		t.Helper()
		for _, h := range hosts {
			h.awaitShown(shown{"a", hosts[0].address, "alive", tags}, shown{"b", hosts[1].address, "alive", tags})
		}
	}
	// event checks that both members have handled each event once.
	event := func(from *host, name string) {
		t.Helper()
		from.serf("event", "-coalesce=false", name)
		calls += name + "\n"
		for _, h := range hosts {
			h.awaitIn("calls", name)
			if h.read("calls") != calls {
				t.Fatalf("%s has handled %q, want %q", h.name, h.read("calls"), calls)
			}
		}
	}
	// A key request fails if an answer is late. Each is safe to repeat.
	keys := func(args ...string) {
		t.Helper()
		hosts[0].await(fmt.Sprint("keys ", args), func() (any, bool) {
			out, err := hosts[0].serfProcess("keys", args...).CombinedOutput()
			return string(out), err == nil
		})
	}
	whole(nil)
	for i, ours := range []bool{true, false} {
		round := i + 1
		tags := map[string]string{"round": fmt.Sprint(round)}
		for _, h := range hosts {
			h.serf("tags", "-set", "round="+tags["round"])
		}
		whole(tags)
		keys("-install", key(round))
		keys("-use", key(round))
		keys("-remove", key(round-1))
		for _, h := range hosts {
			event(h, fmt.Sprint("before-", h.name, round))
			h.process.Signal(syscall.SIGTERM)
			h.status()
			h.start(ours, line...)
			whole(tags)
			var saved []string
			json.Unmarshal([]byte(h.read("keys")), &saved)
			if !slices.Equal(saved, []string{key(round)}) {
				t.Fatalf("the key file of %s has %s", h.name, h.read("keys"))
			}
		}
	}
	event(hosts[0], "last")
}
