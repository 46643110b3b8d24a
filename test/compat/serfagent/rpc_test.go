package serfagent

import (
	"bufio"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/hashicorp/serf/client"
)

// compare runs a session with Serf's agent and with the agent of cmd/memberlist. Both must return
// the same notes.
func compare(t *testing.T, session func(t *testing.T, ours bool) []string) {
	t.Parallel()
	var got, want []string
	var both sync.WaitGroup
	both.Go(func() { t.Run("serf", func(t *testing.T) { want = session(t, false) }) })
	both.Go(func() { t.Run("ours", func(t *testing.T) { got = session(t, true) }) })
	both.Wait()
	if len(got) != len(want) {
		t.Fatalf("ours: %q\nSerf: %q", got, want)
	}
	for i := range want {
		if got[i] != want[i] {
			t.Errorf("ours: %s\nSerf: %s", got[i], want[i])
		}
	}
	t.Logf("compared:\n%s", strings.Join(got, "\n"))
}

// varying is what differs between two runs: ports, times and the counters of serf info.
var varying = regexp.MustCompile(`:\d{4,5}\b|\d+\.\d+|(goroutines|_queue|_time|_score) = \d+`)

func TestSerfsCommandPrintsTheSameWithOurAgent(t *testing.T) {
	const oldKey, newKey = "AAAAAAAAAAAAAAAAAAAAAA==", "BBBBBBBBBBBBBBBBBBBBBA=="
	compare(t, func(t *testing.T, ours bool) (notes []string) {
		keys := filepath.Join(t.TempDir(), "keys") // our agent changes only keys that it can save
		must(t, os.WriteFile(keys, []byte(`["`+oldKey+`"]`), 0o600))
		a := startEither(t, ours, "a", map[string]any{"keyring_file": keys, "role": "web"})
		b := startEither(t, false, "b", map[string]any{"encrypt_key": oldKey, "event_handlers": []string{"query:load=echo low"}})
		run := func(commands ...string) {
			for _, command := range commands {
				words := strings.Fields(command)
				out, err := a.serfProcess(words[0], words[1:]...).CombinedOutput()
				lines := slices.DeleteFunc(slices.Sorted(strings.Lines(string(out))), regexp.MustCompile("event_gaps|event_backlog").MatchString) // our additions
				for i, line := range lines {
					lines[i] = strings.TrimRight(line, " \n") // the command pads every row but the last, and the order of members varies
				}
				notes = append(notes, varying.ReplaceAllString(fmt.Sprintf("%s: %q %v", command, lines, err), "#"))
			}
		}
		run("members -rpc-auth=", "members -rpc-auth=wrong", "join "+b.address, "members -detailed", "info",
			"tags -set zone=eu -delete role", "members -tag zone=e.", "members -tag zone=e", "members -name b -status alive",
			"event deploy v1", "query -timeout 2s load", "query -timeout 2s -no-ack -tag zone=eu load", "query _serf_list-keys", "reachability",
			"keys -install "+newKey, "keys -list", "keys -use "+newKey, "keys -remove "+newKey, "keys -remove "+oldKey, "keys -list")
		a.await("a coordinate", func() (any, bool) {
			c, err := a.GetCoordinate("b")
			return err, c != nil
		})
		run("rtt b", "rtt nobody")
		b.process.Kill()
		self := shown{"a", a.address, "alive", map[string]string{"zone": "eu"}}
		a.awaitShown(self, shown{"b", b.address, "failed", nil})
		run("force-leave b", "members", "force-leave -prune b")
		a.awaitShown(self)
		run("leave")
		receive(t, a.ended)
		return append(notes, a.process.Cmd.ProcessState.String())
	})
}

func TestSerfsClientGetsTheSameStreamsFromOurAgent(t *testing.T) {
	compare(t, func(t *testing.T, ours bool) (notes []string) {
		a := startEither(t, ours, "a", nil)
		events, answers := make(chan map[string]any, 8), make(chan client.NodeResponse, 1)
		next := func() map[string]any {
			e := receive(t, events)
			notes = append(notes, regexp.MustCompile(`"Port":\w+`).ReplaceAllString(fmt.Sprintf("%#v", e), ""))
			return e
		}
		stream, err := a.Stream("member-update,user:deploy,query", events)
		must(t, err)
		must(t, a.UpdateTags(map[string]string{"role": "db"}, nil))
		next()
		must(t, a.UserEvent("other", nil, false))
		must(t, a.UserEvent("deploy", []byte("\xff"), true))
		next()
		must(t, a.Query(&client.QueryParam{Name: "load", Payload: []byte("15m"), Timeout: patience, RespCh: answers}))
		id, _ := strconv.ParseUint(fmt.Sprint(next()["ID"]), 10, 64)
		must(t, a.Respond(id, []byte("low")))
		must(t, a.Stop(stream))
		return append(notes, fmt.Sprint(receive(t, answers)))
	})
}

func TestSerfMonitorShowsOurLog(t *testing.T) {
	t.Parallel()
	a := startEither(t, true, "a", nil)
	monitor := a.serfProcess("monitor")
	out, _ := monitor.StdoutPipe()
	must(t, monitor.Start())
	defer monitor.Wait()
	defer monitor.Process.Kill()
	go func() { // ends with the agent; serf monitor does not say when it is ready
		for i := 0; a.UpdateTags(map[string]string{"n": fmt.Sprint(i)}, nil) == nil; i++ {
		}
	}()
	for lines := bufio.NewScanner(out); !strings.Contains(lines.Text(), "[INFO] "); {
		if !lines.Scan() {
			t.Fatal("no line of the log has come")
		}
	}
}
