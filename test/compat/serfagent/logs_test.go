//go:build unix

package serfagent

import (
	"regexp"
	"strings"
	"syscall"
	"testing"
)

// Each line has the level and the first sentence that Serf gives it.
func TestLogLinesBeginAsSerfs(t *testing.T) {
	compare(t, func(t *testing.T, ours bool) (notes []string) {
		a, b, twin := newHost(t, "a"), newHost(t, "b"), newHost(t, "b")
		addresses := strings.NewReplacer(a.address, "A", b.address, "B", twin.address, "TWIN")
		note := func(h *host, words string) {
			t.Helper()
			h.awaitIn("out", words)
			line := regexp.MustCompile(`\[[A-Z]+\] .*` + regexp.QuoteMeta(words) + `.*`).FindString(h.read("out"))
			sentence, _, _ := strings.Cut(line, ". ")
			notes = append(notes, addresses.Replace(sentence))
		}
		stop := func(h *host) {
			t.Helper()
			h.process.Signal(syscall.SIGTERM)
			h.status()
			note(h, "without a Leave")
		}

		// The snapshot names a before the two have met, so a cannot find b first.
		a.write("reconnect.json", `{"reconnect_interval": "1s"}`)
		a.start(ours, "-config-file=reconnect.json")
		b.write("snapshot", "alive: a "+a.address+"\n")
		b.start(ours, "-snapshot=snapshot")
		note(b, "Attempting re-join")
		note(b, "Re-joined")

		a.awaitIn("out", "EventMemberJoin: b")
		twin.launch(ours, "-join", a.address)
		note(a, "Name conflict")
		note(twin, "name conflicts")
		twin.process.Kill()

		stop(b)
		note(a, "attempting reconnect")
		a.serf("force-leave", "b")
		note(a, "Force leaving node:")
		note(a, "EventMemberLeave")
		a.serf("force-leave", "-prune", "b")
		note(a, "(prune)")
		note(a, "EventMemberReap")

		stop(a)
		b.start(ours, "-snapshot=snapshot")
		note(b, "Failed to re-join")
		return notes
	})
}
