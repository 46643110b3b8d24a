package view_test

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/broadcast"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/status"
	"github.com/swimguard/memberlist/view"
)

// shutdown is the order of docs/guide.md, which quotes it.
func shutdown(list *memberlist.Memberlist, group *view.Group, server *http.Server, page *status.Server) error {
	server.RegisterOnShutdown(page.Close) // or step 4 waits for clients such as "memberlist watch"
	finishRequests := func() error {
		ctx, cancel := context.WithTimeout(context.Background(), 15*time.Second)
		defer cancel()
		return server.Shutdown(ctx)
	}
	return errors.Join(
		group.Leave(context.Background()), // 1. jobs finish, and move to other members
		group.Shutdown(),                  // 2. the group releases its Dir
		list.Leave(5*time.Second),         // 3. seeds.Ready fails, and peers stop sending work here
		finishRequests(),                  // 4. requests in flight finish, and may still broadcast
		list.Shutdown(),                   // 5. the last messages are delivered, and the gossip port closes
	)
}

// service has a job, and an HTTP handler that broadcasts after three seconds.
type service struct {
	bus      *broadcast.Bus
	group    *view.Group
	server   *http.Server
	page     *status.Server
	listener *testkit.Pipes
	leads    atomic.Bool
	received atomic.Int64
	jobEnded atomic.Value // the cause
}

func startService(t *testing.T, network *memberlisttest.Network, name string) *service {
	s, conf := &service{listener: testkit.NewPipes()}, memberlist.DefaultLANConfig()
	conf.Name, conf.Transport, conf.LogOutput, conf.Meta = name, network.Transport(name), io.Discard, []byte("http")
	var err error
	s.bus, err = broadcast.Create(conf, broadcast.Options{
		Receive: func(string, []byte) { s.received.Add(1) },
		Missed:  func(from string) { t.Errorf("%s has missed a message of %s", name, from) },
	})
	if err != nil {
		t.Fatal(err)
	}
	list := s.bus.Memberlist()
	t.Cleanup(func() { list.Shutdown() })
	if _, err := list.Join([]string{"10.0.0.1"}); err != nil {
		t.Fatal(err)
	}
	s.group, err = view.Start(list, view.Config{Expect: 4, Slog: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.group.Shutdown() })
	go s.group.Lead(t.Context(), func(ctx context.Context, _ uint64) error {
		s.leads.Store(true)
		defer s.leads.Store(false)
		<-ctx.Done()
		s.jobEnded.Store(context.Cause(ctx))
		return nil
	})
	s.page = status.New(list, status.Options{Token: "secret"})
	mux := http.NewServeMux()
	mux.Handle("/memberlist/", s.page)
	mux.HandleFunc("/work", func(w http.ResponseWriter, _ *http.Request) {
		time.Sleep(3 * time.Second)
		if err := s.bus.Send([]byte("changed")); err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
		}
	})
	s.server = &http.Server{Handler: mux}
	go s.server.Serve(s.listener)
	t.Cleanup(func() { s.server.Close() })
	return s
}

// request reads one answer to its end, and returns its status, or 0.
func (s *service) request(path string) int {
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: s.listener.Dial}}
	request, err := http.NewRequest("GET", "http://localhost"+path, nil)
	if err != nil {
		return 0
	}
	request.Header.Set("Authorization", "Bearer secret")
	answer, err := client.Do(request)
	if err != nil {
		return 0
	}
	defer answer.Body.Close()
	if _, err := io.Copy(io.Discard, answer.Body); err != nil {
		return 0
	}
	return answer.StatusCode
}

func TestShutdownOfTheGuideLosesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memberlisttest.New(memberlisttest.Options{Faults: memberlisttest.Faults{Latency: time.Millisecond}})
		t.Cleanup(network.Close)
		all := map[string]*service{}
		for _, name := range []string{"a", "b", "c", "d"} {
			all[name] = startService(t, network, name)
		}
		time.Sleep(30 * time.Second)
		name := all["a"].group.View().Leader
		leader := all[name]
		delete(all, name)

		work := make(chan int)
		go func() { work <- leader.request("/work") }()
		events := make(chan int)
		go func() { events <- leader.request("/memberlist/v1/events") }()
		synctest.Wait()
		if err := shutdown(leader.bus.Memberlist(), leader.group, leader.server, leader.page); err != nil {
			t.Error(err)
		}
		if got := <-events; got != http.StatusOK {
			t.Errorf("the stream of events has the status %d", got)
		}
		if got := <-work; got != http.StatusOK {
			t.Errorf("the request in flight has the status %d", got)
		}
		if cause := leader.jobEnded.Load(); cause != view.ErrHandover {
			t.Errorf("the job has ended with %v", cause)
		}
		leaders := 0
		for other, s := range all {
			why, _ := s.bus.Memberlist().Explain(name)
			if why.State != memberlist.StateLeft || s.received.Load() != 1 {
				t.Errorf("%s has %d messages, and %s in the state %v", other, s.received.Load(), name, why.State)
			}
			if s.leads.Load() {
				leaders++
			}
		}
		if leaders != 1 {
			t.Errorf("%d members lead", leaders)
		}
	})
}
