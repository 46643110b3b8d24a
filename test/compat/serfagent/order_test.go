//go:build unix

package serfagent

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The first call waits at a gate until the agent has all events, so a handler that did not wait its turn would come first.
func TestHandlersRunInTheSameOrderUnderOurAgent(t *testing.T) {
	compare(t, func(t *testing.T, ours bool) []string {
		dir := t.TempDir()
		file, gate := filepath.Join(dir, "calls"), filepath.Join(dir, "gate")
		note := func(word string) string { return "echo " + word + " $SERF_USER_EVENT >>" + file }
		a := startEither(t, ours, "a", map[string]any{"event_handlers": []string{
			"user:remove=until [ -e " + gate + " ] || [ ! -d " + dir + " ]; do sleep 1; done; " + note("slow"),
			"user:add,user:=" + note("each"),
			"user:add=" + note("same"),
			"user:add=" + note("same"),
			"user:end=" + note("last"),
		}})
		for _, name := range []string{"remove", "add", "end"} {
			a.serf("event", "-coalesce=false", name)
		}
		must(t, os.WriteFile(gate, nil, 0o600))
		var calls []byte
		a.await("the last call", func() (any, bool) {
			calls, _ = os.ReadFile(file)
			return string(calls), strings.Contains(string(calls), "last end\n")
		})
		return []string{string(calls)}
	})
}
