//go:build unix

package hooks

import (
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/linkmap"
	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/serf"
	"github.com/swimguard/memberlist/status"
)

// scriptRig runs the test in an empty folder.
func scriptRig(t *testing.T, handlers ...string) *rig {
	t.Chdir(t.TempDir())
	return newRig(t, handlers...)
}

func read(file string) string {
	data, _ := os.ReadFile(file)
	return string(data)
}

func TestNetworkTextCannotInject(t *testing.T) {
	const evil, escaped = "$(touch x);`touch x`\tb\nSERF_X=1\x00\x1b", "$(touch x);`touch x`" + `\tb\nSERF_X=1\x00\x1b`
	t.Setenv("MEMBERLIST_KEY", "secret")
	r := scriptRig(t, `sh:cat >>input; env | grep -E '^(SERF_[^R]|MEMBERLIST_K)' | sort >env; printf %s "$MEMBERLIST_EVENT" >json; echo $SERF_USER_EVENT`)
	r.send(serf.MemberEvent{Members: []serf.Member{{Name: evil, Addr: net.IPv6loopback, Tags: map[string]string{"role": evil, evil: ""}}}})
	r.send(serf.UserEvent{Name: evil, LTime: 7, Payload: []byte("touch x\xff")})
	r.finish(2, 0, 0, "")
	r.equal("input", read("input"), fmt.Sprintf("%s\t::1\t%[1]s\t%[1]s=,role=%[1]s\ntouch x\xff\n", escaped))
	r.equal("environment", read("env"),
		"SERF_EVENT=user\nSERF_SELF_NAME=self\nSERF_SELF_ROLE=web\nSERF_TAG_MY_TAG=x\nSERF_TAG_ROLE=web\nSERF_USER_EVENT="+escaped+"\nSERF_USER_LTIME=7\n")
	var e Event
	json.Unmarshal([]byte(read("json")), &e)
	r.equal("JSON", []string{e.Kind, e.Observer, e.Topic, e.PayloadBase64}, []string{"user", "self", evil, "dG91Y2ggeP8="})
	files, _ := os.ReadDir(".")
	r.equal("files", len(files), 3)
}

func TestNoShellUnlessAskedFor(t *testing.T) {
	r := scriptRig(t, "tee (a)&")
	r.send(serf.UserEvent{Payload: []byte("text\n")})
	r.finish(1, 0, 0, "")
	r.equal("file", read("(a)&"), "text\n")
}

func TestHugeFindingStillStartsTheScript(t *testing.T) {
	r := scriptRig(t, "tee input")
	e, _ := FromStatus(status.Event{Event: "trouble", Finding: &linkmap.Finding{Where: make([]linkmap.Place, 20000)}})
	r.Handle(e, "self", nil)
	r.finish(1, 0, 0, "")
	r.equal("places", strings.Count(read("input"), "group"), 20000)
}

func TestFailureIsLoggedWithTheEndOfTheOutput(t *testing.T) {
	r := scriptRig(t, "sh:printf %0100000d 0; printf end >&2; exit 3 # secret")
	r.send(serf.UserEvent{})
	r.finish(0, 1, 0, `err="exit status 3" output=`+strings.Repeat("0", 8192-3)+"end\n")
}

func TestTimeoutEndsAScript(t *testing.T) {
	r := scriptRig(t, "sleep 600")
	r.settings.Timeout = 100 * time.Millisecond
	r.send(serf.UserEvent{})
	r.finish(0, 1, 0, "stopped after")
}

func TestWholeGroupGetsTermAndThenKill(t *testing.T) { termAndKill(t, time.Second) }

func TestCloseDoesNotWaitForTheWholeGraceTime(t *testing.T) {
	testkit.Slow(t)
	termAndKill(t, time.Hour)
}

// A process that nobody reaps stays in its group, also after SIGKILL.
func TestCloseDoesNotWaitForAZombie(t *testing.T) {
	testkit.Slow(t)
	r := scriptRig(t, `sh:echo $$ >pipe; exec sleep 600`)
	r.grace = time.Hour
	syscall.Mkfifo("pipe", 0o600)
	r.send(serf.UserEvent{})
	text, err := os.ReadFile("pipe")
	if err != nil {
		t.Fatal(err)
	}
	zombie := exec.Command("true")
	zombie.SysProcAttr = ownGroup()
	fmt.Sscan(string(text), &zombie.SysProcAttr.Pgid)
	if err := zombie.Start(); err != nil {
		t.Fatal(err)
	}
	reap := time.AfterFunc(10*closeGrace, func() { zombie.Wait() })
	r.Close(0)
	if !reap.Stop() {
		t.Fatal("Close has waited until the zombie was reaped, want it to return after SIGKILL")
	}
	zombie.Wait()
}

func termAndKill(t *testing.T, grace time.Duration) {
	// The child survives TERM, and has the pipe open for as long as it lives.
	r := scriptRig(t, `sh:(trap 'echo TERM' TERM; sleep 600 & echo; wait; sleep 600) >pipe 2>/dev/null & wait`)
	r.grace = grace
	syscall.Mkfifo("pipe", 0o600)
	r.send(serf.UserEvent{})
	pipe, err := os.Open("pipe")
	if err != nil {
		t.Fatal(err)
	}
	defer pipe.Close()
	pipe.SetDeadline(time.Now().Add(time.Minute))
	pipe.Read(make([]byte, 1))
	go r.Close(0)
	said, err := io.ReadAll(pipe)
	r.equal("the child", fmt.Sprint(string(said), err), "TERM\n<nil>")
}

func TestScriptHasFourProcessesAtMost(t *testing.T) {
	r := scriptRig(t, `sh:echo $SERF_EVENT >>started; exec sleep 600`)
	for range 5 {
		r.send(serf.UserEvent{})
		r.send(&serf.Query{})
	}
	testkit.Await(t, "four processes", time.Millisecond, time.Minute, func() (any, bool) {
		started := slices.Sorted(strings.FieldsSeq(read("started")))
		return started, fmt.Sprint(started) == "[query query query user]"
	})
	r.Close(0)
	r.finish(0, 4, 6, "stopped after")
}

func TestSerfHandlersTakeTurnsInTheOrderOfEvents(t *testing.T) {
	// mkdir fails while another call is under way.
	note := func(word string) string { return "mkdir turn && echo " + word + " $(cut -f1) >>calls && rmdir turn" }
	r := scriptRig(t, OfSerf("member-join="+note("add")), OfSerf("member-leave,query="+note("remove")), OfSerf("member-join="+note("reload")))
	for range 3 {
		r.send(serf.MemberEvent{Type: serf.EventMemberLeave, Members: []serf.Member{{Name: "a"}}})
		r.send(serf.MemberEvent{Type: serf.EventMemberJoin, Members: []serf.Member{{Name: "a"}, {Name: "b"}}})
		r.send(&serf.Query{Payload: []byte("q")})
	}
	r.finish(12, 0, 0, "")
	r.equal("calls", read("calls"), strings.Repeat("remove a\nadd a b\nreload a b\nremove q\n", 3))
}

func TestSerfHandlerHasOnlyItsOwnTimeout(t *testing.T) {
	r := scriptRig(t, OfSerf("true"))
	r.settings.Timeout = time.Nanosecond
	r.send(serf.UserEvent{})
	r.finish(1, 0, 0, "")
	r = scriptRig(t, OfSerf("sleep 600"))
	r.settings.SerfTimeout = 100 * time.Millisecond
	r.send(serf.UserEvent{})
	r.finish(0, 1, 0, "stopped after")
}

func TestServiceInTheBackgroundOutlivesTheCallAndTheRunner(t *testing.T) {
	// The service waits for the test, and then writes more than a pipe holds to its inherited output.
	r := scriptRig(t, `sh:(read x <go && printf %0200000d 0 && echo >&2 && echo alive >said) & echo output; exit 3`)
	syscall.Mkfifo("go", 0o600)
	r.send(serf.UserEvent{})
	r.finish(0, 1, 0, `output="output\n"`)
	os.WriteFile("go", []byte("\n"), 0)
	testkit.Await(t, "the service", time.Millisecond, time.Minute, func() (any, bool) { return read("said"), read("said") == "alive\n" })
}

func TestSerfHandlerOutlivesTheRunner(t *testing.T) {
	r := scriptRig(t, OfSerf("read x <go && echo output && echo alive >said"))
	syscall.Mkfifo("go", 0o600)
	r.send(serf.UserEvent{})
	pipe, err := os.OpenFile("go", os.O_WRONLY, 0) // returns when the script runs
	if err != nil {
		t.Fatal(err)
	}
	defer pipe.Close()
	r.Close(0)
	pipe.WriteString("\n")
	testkit.Await(t, "the script", time.Millisecond, time.Minute, func() (any, bool) { return read("said"), read("said") == "alive\n" })
}

func TestScriptAnswersQueriesWithItsOutput(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, "query:upper=tr a-z A-Z", "query:upper=echo LOAD", "query:fails=sh:echo no; false", "query:silent=true", "query:long=printf %02000d 0")
		network, c := memberlisttest.New(memberlisttest.Options{}), serf.DefaultConfig()
		defer network.Close()
		c.MemberlistConfig.Transport, c.LogOutput, c.OnQuery = network.Transport("a"), io.Discard, func(q *serf.Query) { r.send(q) }
		s, err := serf.Create(c)
		if err != nil {
			t.Fatal(err)
		}
		defer s.Shutdown()
		for name, want := range map[string]string{"upper": "[LOAD\n]", "fails": "[]", "silent": "[]", "long": "[]"} {
			q, _ := s.Query(name, []byte("load"), nil)
			var got []string
			for a := range q.Answers(t.Context()) {
				got = append(got, string(a.Payload))
			}
			r.equal(name, got, want)
		}
		r.finish(3, 2, 0, "1024")
	})
}

// The link between two of three zones is 50 % slower for 20 minutes.
func TestSlowLinkCallsScriptAndWebhookOnce(t *testing.T) {
	testkit.Long(t)
	if testkit.RaceEnabled {
		t.Skip("a virtual hour takes too long with the race detector")
	}
	synctest.Test(t, func(t *testing.T) {
		r := scriptRig(t, "trouble,recovered=tee -a input", "trouble,recovered=http://h")
		usual := memberlisttest.Faults{Latency: time.Millisecond, Jitter: 100 * time.Microsecond}
		network := memberlisttest.New(memberlisttest.Options{Faults: usual})
		defer network.Close()
		var list *memberlist.Memberlist
		for _, name := range strings.Fields("a1 a2 b1 b2 c1 c2") {
			c := memberlist.DefaultLANConfig()
			c.Name, c.Transport, c.LogOutput = name, network.Transport(name), io.Discard
			list, _ = memberlist.Create(c)
			defer list.Shutdown()
			list.Join([]string{"10.0.0.1:7946"})
		}
		server := status.New(list, status.Options{Map: status.MapAlways, Group: func(n *memberlist.Node) string { return n.Name[:1] }})
		defer server.Close()
		go func() {
			for e := range server.Events(t.Context()) {
				if e, ok := FromStatus(e); ok {
					r.Handle(e, "c2", nil)
				}
			}
		}()
		phase := func(latency, lasts time.Duration) time.Time {
			for _, pair := range strings.Fields("a1b1 a1b2 a2b1 a2b2") {
				network.SetLink(pair[:2], pair[2:], memberlisttest.Faults{Latency: latency, Jitter: usual.Jitter})
			}
			defer time.Sleep(lasts)
			return time.Now()
		}
		phase(usual.Latency, 25*time.Minute)
		began := phase(2*usual.Latency, 20*time.Minute)
		ended := phase(usual.Latency, 10*time.Minute)
		r.finish(4, 0, 0, "")
		if t.Failed() {
			t.Fatal(read("input"))
		}
		trouble, recovered := r.posts["h"][0], r.posts["h"][1]
		r.equal("events", []any{trouble.Kind, recovered.Kind, trouble.Finding.Where, trouble.Finding.Other}, "[trouble recovered [a] [b]]")
		r.equal("the script's input", read("input"), fmt.Sprintf("%s\n%s\n", trouble.json(), recovered.json()))
		found, cleared := trouble.at.Sub(began), recovered.at.Sub(ended)
		t.Logf("trouble after %v, recovered after %v: %s", found, cleared, trouble.json())
		if min(found, cleared) < 0 || found > 5*time.Minute || cleared > 6*time.Minute {
			t.Error("want 5 and 6 minutes at most")
		}
	})
}

func TestLogHasNoPayloadAndNoAnswer(t *testing.T) {
	event := serf.UserEvent{Payload: []byte("secret")}
	for name, tt := range map[string]struct {
		handler string
		event   serf.Event
		failed  float32
		logged  string
	}{
		"an answer that is not sent": {"echo secret", &serf.Query{}, 1, "7 bytes"},
		"half an answer":             {"serf:echo secret; false", &serf.Query{}, 1, "exit status 1"},
		"a script that fails":        {"sh:cat >&2; false", event, 1, "7 bytes"},
		"a script that works":        {"cat", event, 0, "7 bytes"},
		"a refusal that quotes":      {"http://h", event, 1, "400 Bad Request"},
	} {
		t.Run(name, func(t *testing.T) {
			r := scriptRig(t, tt.handler)
			r.log = slog.New(slog.NewTextHandler(&r.logged, &slog.HandlerOptions{Level: slog.LevelDebug}))
			r.server = func(w http.ResponseWriter, request *http.Request) {
				w.WriteHeader(http.StatusBadRequest)
				io.Copy(w, request.Body)
			}
			r.send(tt.event)
			r.finish(1-tt.failed, tt.failed, 0, tt.logged)
		})
	}
}
