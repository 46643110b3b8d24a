// Command events sends an event and a query with package serf. Four nodes run in this process, on 127.0.0.1.
// An operator tells all to deploy a version, and then asks the web servers which version they run.
//
//	go run ./examples/events
package main

import (
	"context"
	"fmt"
	"log"
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/swimguard/memberlist/serf"
)

func config(name, role string) *serf.Config {
	conf := serf.DefaultConfig()
	conf.NodeName = name // unique in the cluster
	conf.Tags = map[string]string{"role": role}
	conf.Slog = slog.New(slog.DiscardHandler) // a real program keeps the log
	list := conf.MemberlistConfig
	list.BindAddr, list.BindPort = "127.0.0.1", 0 // the system chooses a port
	list.PushPullInterval = time.Second           // brings the events that gossip has lost; the default is 30 s
	return conf
}

// startServer runs a node that deploys what it is told, sends a line to done, and answers queries.
func startServer(name, role string, done chan<- string) (*serf.Serf, error) {
	var version atomic.Value // OnQuery runs on other goroutines than OnUserEvent
	version.Store("v1")
	conf := config(name, role)
	conf.OnUserEvent = func(e serf.UserEvent) {
		if e.Name == "deploy" {
			version.Store(string(e.Payload))
			done <- fmt.Sprintf("%s deploys %s", name, e.Payload)
		}
	}
	conf.OnQuery = func(q *serf.Query) {
		if q.Name == "version" {
			if err := q.Respond([]byte(version.Load().(string))); err != nil {
				log.Printf("%s: %v", name, err)
			}
		}
	}
	return serf.Create(conf)
}

// await prints n different lines, sorted, because they arrive in any order.
func await(ctx context.Context, lines <-chan string, n int) error {
	got := map[string]bool{}
	for len(got) < n {
		select {
		case line := <-lines:
			got[line] = true
		case <-ctx.Done():
			return fmt.Errorf("only %q of %d has happened: %w", slices.Sorted(maps.Keys(got)), n, ctx.Err())
		}
	}
	for _, line := range slices.Sorted(maps.Keys(got)) {
		fmt.Println(line)
	}
	return nil
}

// askVersions repeats its query until all web servers have answered, because no push/pull repairs a lost query.
func askVersions(ctx context.Context, s *serf.Serf) (map[string]string, error) {
	versions := map[string]string{}
	for {
		replies, err := s.Query("version", nil, &serf.QueryParam{FilterTags: map[string]string{"role": "^web$"}})
		if err != nil {
			return nil, err
		}
		for answer := range replies.Answers(ctx) { // ends when all have answered, or after some seconds
			versions[answer.From] = string(answer.Payload)
		}
		if ctx.Err() != nil {
			return nil, fmt.Errorf("no answer from %v: %w", replies.Missing(), ctx.Err())
		}
		if !slices.ContainsFunc(replies.Missing(), func(name string) bool { return versions[name] == "" }) {
			return versions, nil
		}
	}
}

func run(ctx context.Context) error {
	servers := map[string]string{"web-1": "web", "web-2": "web", "db-1": "db"}
	// The channels have room, so that no handler waits.
	joined := make(chan string, 16)
	deployed := make(chan string, 16)

	conf := config("operator", "admin")
	conf.OnMemberEvent = func(e serf.MemberEvent) {
		for _, m := range e.Members {
			if e.Type == serf.EventMemberJoin && m.Name != "operator" {
				joined <- fmt.Sprintf("%s joins as %s", m.Name, m.Tags["role"])
			}
		}
	}
	operator, err := serf.Create(conf)
	if err != nil {
		return err
	}
	defer operator.Shutdown()

	for name, role := range servers {
		s, err := startServer(name, role, deployed)
		if err != nil {
			return err
		}
		defer s.Shutdown()
		if _, err := s.JoinContext(ctx, []string{operator.Memberlist().LocalNode().Address()}, false); err != nil {
			log.Printf("%s: %v", name, err) // the node goes on trying by itself
		}
	}
	if err := await(ctx, joined, len(servers)); err != nil {
		return err
	}

	if err := operator.UserEvent("deploy", []byte("v2"), false); err != nil {
		return err
	}
	if err := await(ctx, deployed, len(servers)); err != nil {
		return err
	}

	versions, err := askVersions(ctx, operator)
	for _, name := range slices.Sorted(maps.Keys(versions)) {
		fmt.Println(name, "answers", versions[name])
	}
	return err
}

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	if err := run(ctx); err != nil {
		log.Fatal(err)
	}
}
