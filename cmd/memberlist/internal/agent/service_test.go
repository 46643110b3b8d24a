package agent

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/memberlisttest"
)

// answers checks the answer to a request such as "GET /readyz" or "POST /v1/agent/event BODY".
func (term *terminal) answers(request string, code int, part string) {
	term.t.Helper()
	method, rest := cutWord(request)
	path, body := cutWord(rest)
	w := httptest.NewRecorder()
	term.Handler().ServeHTTP(w, httptest.NewRequest(method, path, strings.NewReader(body)))
	if w.Code != code || !strings.Contains(w.Body.String(), part) {
		term.t.Errorf("%s: %d %s, want %d and %s", request, w.Code, w.Body, code, part)
	}
}

func TestReadyAfterTheFirstJoin(t *testing.T) {
	withTerminals(t, func(t *testing.T, open openFunc) {
		a := open("a", "-join "+firstAgent)
		a.answers("GET /readyz", 503, "1 of 2 expected")
		a.answers("GET /healthz", 200, "")
		open("single", "-expect 1").answers("GET /readyz", 200, "")

		b := open("b", "-join "+firstAgent)
		b.answers("GET /readyz", 200, "")
		b.stop <- os.Interrupt
		b.shows("leaving")
		b.answers("GET /readyz", 503, "leaving")
		time.Sleep(time.Minute)
		a.answers("GET /readyz", 200, "") // although it is alone again
	})
}

func TestOwnPaths(t *testing.T) {
	withTerminals(t, func(t *testing.T, open openFunc) {
		a := open("a", "-tag dc=x")
		a.answers("GET /v1/agent/members", 200, `[{"Name":"a","Addr":"10.0.0.1","Port":7946,"Tags":{"dc":"x"},"Status":1,"ProtocolMin":1,`)
		open("b", "-plain").answers("GET /v1/agent/members", 200, `"Tags":{},"Status":1,"ProtocolMin":1,`)
		a.answers(`POST /v1/agent/keys {"action":"install"}`, 409, "does not encrypt")
		a.answers(`POST /v1/agent/event {"name":"x"}`, 400, "unknown field")
		a.answers(`POST /v1/agent/event {"topic":"x","members":["a"]}`, 400, "goes to all")
		a.answers(`POST /v1/agent/event {"topic":"x","payload_base64":"/wA="}`, 200, "1 member")
		a.shows("event     x  base64:/wA=")
		open("c", "-key "+strings.Repeat("0a", 16)).answers(`POST /v1/agent/keys {"action":"install","force":true,"key":"`+strings.Repeat("0b", 16)+`"}`, 200, "a restart undoes")
	})
}

func TestListsToJoinAreReadAgain(t *testing.T) {
	t.Chdir(t.TempDir())
	withTerminals(t, func(t *testing.T, open openFunc) {
		a := open("a", "-join file:seeds,file:more")
		a.shows("cannot read the addresses to join")
		open("b", "")
		open("c", "")
		open("d", "-join-once -join file:seeds").shows("exit cannot join")
		writeIn(t, ".", "seeds", "# 10.0.0.3\n10.0.0.2 # b\n")
		time.Sleep(aloneCheckInterval)
		a.shows("joined    b")
		writeIn(t, ".", "more", "10.0.0.3:7946\n")
		time.Sleep(20 * time.Second)
		a.shows("joined    c")
	})
}

// The seeds are replaced by agents with other names, which know only each other.
func TestAgentsKeepJoiningTheirSeeds(t *testing.T) {
	withTerminals(t, func(t *testing.T, open openFunc) {
		first := open("a", "-join "+firstAgent)
		b := open("b", "-join 10.0.0.1,10.0.0.4")
		open("c", "-join 10.0.0.1")
		time.Sleep(time.Second)
		first.answers("GET /v1/info", 200, `3 members, healthy"`)
		first.node.Leave()
		first.node.Shutdown()
		time.Sleep(11 * time.Minute)
		b.answers("GET /v1/info", 200, `"no_seed"`)
		b.answers("GET /v1/info", 200, "2 members; problem no-seed: no seed is a member")
		b.answers("GET /readyz", 200, "ready")
		open("d", "")
		time.Sleep(30 * time.Second)
		b.answers("GET /v1/info", 200, "3 members; problem seed-missing: failed to join 10.0.0.1:7946")
	})
}

func TestTroubleIsPrinted(t *testing.T) {
	withTerminals(t, func(t *testing.T, open openFunc) {
		a := open("a", "-map always")
		open("b", "-join "+firstAgent)
		open("c", "-join "+firstAgent).node.Shutdown()
		time.Sleep(time.Minute)
		a.answers(`POST /v1/agent/forget {"member":"c"}`, 200, "")
		time.Sleep(2 * time.Minute)
		a.shows("failed    c", `trouble   "host c`, "left      c", "recovered")
	})
}

func TestBlockedOutputDelaysNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memberlisttest.New(memberlisttest.Options{})
		defer network.Close()
		o, conf, _ := parseAgent(t, "-name", "a", "-log", "debug")
		conf.Transport = network.Transport("a")
		unread, out := io.Pipe()
		defer unread.Close()
		unreadLog, log := io.Pipe()
		defer unreadLog.Close()
		stop := make(chan os.Signal, 1)
		a, err := Start(o, Process{Out: out, Err: log, Stop: stop})
		if err != nil {
			t.Fatal(err)
		}
		(&terminal{Agent: a, t: t}).answers(`POST /v1/agent/query {"topic":"uptime"}`, 200, "1 of 1 answered in 0s")
		stop <- os.Interrupt
		if err := a.Wait(); err != nil {
			t.Error(err)
		}
	})
}

func TestSpoolDropsAndCounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, w := io.Pipe()
		defer w.Close()
		lost := 0
		s := newSpool(w, func(n int) { lost += n })
		for range 1 + 4 + 3 { // one line is being written, four wait, and three are dropped
			s.Write(make([]byte, spoolMax/4))
			synctest.Wait()
		}
		go io.Copy(io.Discard, r)
		s.close()
		if lost != 3 {
			t.Errorf("%d lines are reported as lost", lost)
		}
	})
}

func TestConnectionsAndBodiesAreBounded(t *testing.T) {
	withTerminals(t, func(t *testing.T, open openFunc) {
		a, l := open("a", ""), testkit.NewPipes()
		a.serve(l, a.Handler())
		for range maxConnections {
			l.Dial(t.Context(), "", "")
		}
		begin, client := time.Now(), http.Client{Transport: &http.Transport{DialContext: l.Dial}}
		answer, err := client.Post("http://a/v1/agent/tags", "", strings.NewReader(strings.Repeat(" ", maxRequest+1)))
		if err != nil || answer.StatusCode != 400 || time.Since(begin) != readTimeout {
			t.Fatalf("behind silent clients, after %v: %v, %v", time.Since(begin), answer, err)
		}
		answer.Body.Close()

		// The timeouts do not end a stream.
		answer, err = client.Post("http://a/v1/agent/query", "", strings.NewReader(`{"topic":"x","timeout_ns":300000000000}`+"\n"))
		if err != nil {
			t.Fatal(err)
		}
		if text, err := io.ReadAll(answer.Body); !bytes.Contains(text, []byte("0 of 1 answered in 5m")) {
			t.Errorf("%s, %v", text, err)
		}
	})
}
