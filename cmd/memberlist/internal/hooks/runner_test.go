package hooks

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	metrics "github.com/hashicorp/go-metrics"

	"github.com/swimguard/memberlist/serf"
	"github.com/swimguard/memberlist/status"
)

// rig is a Runner with its log and its counters. It also receives the Runner's webhooks.
type rig struct {
	*Runner
	metrics.BlackholeSink
	t      *testing.T
	logged bytes.Buffer
	answer func(*http.Request) (int, error) // nil: 200
	server http.HandlerFunc                 // in place of answer

	mu     sync.Mutex
	counts map[string]float32
	posts  map[string][]post // by host
}

type post struct {
	Event
	at     time.Time
	body   []byte
	header http.Header
}

func newRig(t *testing.T, handlers ...string) *rig {
	r := &rig{t: t, counts: map[string]float32{}, posts: map[string][]post{}}
	metrics.NewGlobal(&metrics.Config{FilterDefault: true}, r)
	r.Runner = New(slog.New(slog.NewTextHandler(&r.logged, nil)))
	r.transport = r
	r.set(handlers...)
	t.Cleanup(func() { r.Close(0) })
	return r
}

func (r *rig) set(handlers ...string) {
	s := Settings{Timeout: time.Minute}
	for _, text := range handlers {
		h, err := Parse(text)
		if err != nil {
			r.t.Fatal(err)
		}
		s.Handlers = append(s.Handlers, h)
	}
	r.Set(s)
}

func (r *rig) IncrCounterWithLabels(key []string, n float32, labels []metrics.Label) {
	if key[1] == "handler" {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.counts[labels[0].Value] += n
	}
}

func (r *rig) RoundTrip(request *http.Request) (_ *http.Response, err error) {
	p, code := post{at: time.Now(), header: request.Header}, http.StatusOK
	p.body, _ = io.ReadAll(request.Body)
	json.Unmarshal(p.body, &p.Event)
	r.mu.Lock()
	r.posts[request.Host] = append(r.posts[request.Host], p)
	r.mu.Unlock()
	if r.server != nil {
		recorder := httptest.NewRecorder()
		request.Body = io.NopCloser(bytes.NewReader(p.body))
		r.server(recorder, request)
		return recorder.Result(), nil
	}
	if r.answer != nil {
		code, err = r.answer(request)
		if err != nil {
			return nil, err
		}
	}
	return &http.Response{StatusCode: code, Header: http.Header{"Location": {"/other"}}, Body: io.NopCloser(strings.NewReader(""))}, nil
}

func (r *rig) send(e serf.Event) {
	for _, e := range FromSerf(e) {
		r.Handle(e, "self", map[string]string{"role": "web", "my-tag": "x"})
	}
}

func (r *rig) topics(host string) (all []string) {
	for _, p := range r.posts[host] {
		all = append(all, p.Topic)
	}
	return all
}

// finish waits for all calls, and checks the counters and the log.
func (r *rig) finish(ok, failed, dropped float32, logged string) {
	r.t.Helper()
	r.Close(time.Hour)
	r.equal("counts", r.counts, map[string]float32{"ok": ok, "failed": failed, "dropped": dropped})
	if got := r.logged.String(); !strings.Contains(got, logged) || logged == "" && got != "" || strings.Contains(got, "secret") {
		r.t.Errorf("the log is %q, want %q", got, logged)
	}
}

func (r *rig) equal(what string, got, want any) {
	r.t.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		r.t.Errorf("%s:\ngot  %v\nwant %v", what, got, want)
	}
}

func slowExceptAt(host string) func(*http.Request) (int, error) {
	return func(request *http.Request) (int, error) {
		if request.Host != host {
			time.Sleep(time.Second)
		}
		return http.StatusNoContent, nil
	}
}

func TestSlowHandlerLosesItsOldestEventsAndDelaysNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, began := newRig(t, "http://slow", "http://fast", "trouble=http://other"), time.Now()
		r.answer = slowExceptAt("fast")
		var sent []string
		for i := range 1 + 1024 + 2 {
			sent = append(sent, fmt.Sprint(i))
			r.send(serf.UserEvent{Name: sent[i]})
			synctest.Wait()
		}
		r.equal("time", time.Since(began), "0s")
		r.equal("fast", r.topics("fast"), sent)
		r.finish(1027+1025, 0, 2, `missed events" handler="#1 *=webhook" events=2`)
		r.equal("slow", r.topics("slow"), append(sent[:1], sent[3:]...))
	})
}

func TestFloodOfUserEventsPushesNoFailureOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, "http://slow")
		r.answer = slowExceptAt("")
		r.send(serf.UserEvent{})
		synctest.Wait()
		r.send(serf.MemberEvent{Type: serf.EventMemberFailed, Members: []serf.Member{{Name: "a"}}})
		for range 2 * maxQueue {
			r.send(serf.UserEvent{})
		}
		r.finish(1+maxQueue, 0, 1+maxQueue, "missed events")
		r.equal("second event", r.posts["slow"][1].Kind, "member-failed")
	})
}

func TestSetKeepsTheQueuesOfHandlersThatStay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, "http://goes", "http://stays")
		r.answer = slowExceptAt("")
		r.send(serf.UserEvent{Name: "1"})
		r.send(serf.UserEvent{Name: "2"})
		synctest.Wait()
		r.set("http://stays", "http://comes")
		r.send(serf.UserEvent{Name: "3"})
		r.finish(5, 0, 1, "")
		r.equal("events", [][]string{r.topics("goes"), r.topics("stays"), r.topics("comes")}, "[[1] [1 2 3] [3]]")
	})
}

func TestCloseEndsRetries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, began := newRig(t, "http://secret"), time.Now()
		r.answer = func(*http.Request) (int, error) { return 500, nil }
		r.send(serf.UserEvent{})
		r.send(serf.UserEvent{})
		r.Close(2 * time.Second)
		r.equal("time", time.Since(began), "2s")
		r.set("http://late")
		r.send(serf.UserEvent{})
		r.finish(0, 1, 1, "500")
	})
}

func TestWebhookRetries(t *testing.T) {
	for _, tt := range []struct {
		code          int
		err           error
		times, logged string
	}{
		{503, nil, "[0s 1s 5s 21s]", "503 Service Unavailable"},
		{408, nil, "[0s 1s 5s 21s]", "408"},
		{404, nil, "[0s]", "404"},
		{302, nil, "[0s]", "302"},
		{0, &net.DNSError{Err: "no such host", Name: "secret"}, "[0s 1s 5s 21s]", "no such host"},
		{0, nil, "[0s 6s 15s 36s]", "deadline exceeded"},
	} {
		synctest.Test(t, func(t *testing.T) {
			r, began := newRig(t, "https://secret/secret?secret"), time.Now()
			r.answer = func(request *http.Request) (int, error) {
				if tt.code == 0 && tt.err == nil {
					<-request.Context().Done()
					return 0, request.Context().Err()
				}
				return tt.code, tt.err
			}
			r.send(serf.UserEvent{})
			r.finish(0, 1, 0, tt.logged)
			var times []time.Duration
			for _, p := range r.posts["secret"] {
				times = append(times, p.at.Sub(began))
				r.equal("header", p.header, r.posts["secret"][0].header)
			}
			r.equal(tt.logged, times, tt.times)
		})
	}
}

func TestWebhookHeaders(t *testing.T) {
	r, to := newRig(t), &webhook{url: &url.URL{Scheme: "http", Host: "h"}}
	r.post(to, content{body: []byte("what do ya want for nothing?")}, []byte("Jefe"), r.log) // RFC 4231, case 2
	r.post(to, content{}, nil, r.log)
	signed, plain := r.posts["h"][0].header, r.posts["h"][1].header
	r.equal("signature", signed.Get("X-Memberlist-Signature"), "sha256=5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843")
	r.equal("without a key", plain.Get("X-Memberlist-Signature"), "")
	if signed.Get("Idempotency-Key") == plain.Get("Idempotency-Key") {
		t.Error("two events have the same Idempotency-Key")
	}
}

func TestFromStatus(t *testing.T) {
	for kind, want := range map[string]string{"failed": "member-failed", "link-slow": "link-slow", "link-ok": "link-ok", "lost": "", "user": ""} {
		if e, ok := FromStatus(status.Event{Event: kind}); ok != (want != "") || ok && e.Kind != want {
			t.Errorf("%s becomes %s, %v", kind, e.Kind, ok)
		}
	}
}

func TestEventsThatTheStopDropsAreLogged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.cancel()
		r.deliver(Handler{}, 1, new(Event), nil)
		r.finish(0, 0, 1, "handlers miss the events")
	})
}
