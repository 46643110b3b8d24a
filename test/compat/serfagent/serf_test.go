package serfagent

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/serf"
)

// TestAgentAndPackageSerfSeeEachOther: tags, events, queries and leaves travel in both directions.
func TestAgentAndPackageSerfSeeEachOther(t *testing.T) {
	t.Parallel()
	web, db := map[string]string{"role": "web"}, map[string]string{"role": "db"}
	a := startAgent(t, "a", web)
	s, events := joinWithSerf(a, "s", db)
	seesAgent := func(status serf.MemberStatus) {
		t.Helper()
		a.await("s to see it as "+status.String(), func() (any, bool) {
			return s.Members(), slices.ContainsFunc(s.Members(), func(m serf.Member) bool {
				return m.Name == "a" && m.Status == status && maps.Equal(m.Tags, web)
			})
		})
	}
	shownA, shownS := shown{"a", a.address, "alive", web}, shown{"s", s.Memberlist().LocalNode().Address(), "alive", db}
	seesAgent(serf.StatusAlive)
	a.awaitShown(shownA, shownS)

	a.serf("event", "deploy", "v7")
	if e := receive(t, events); e.Name != "deploy" || string(e.Payload) != "v7" {
		t.Errorf("s got %+v", e)
	}
	stream := make(chan map[string]any, 8)
	_, err := a.Stream("user:restart,query:uptime", stream)
	must(t, err)
	a.serf("members") // gives the agent time to set the stream up
	must(t, s.UserEvent("restart", []byte("now"), false))
	if e := receive(t, stream); e["Name"] != "restart" || fmt.Sprintf("%s", e["Payload"]) != "now" {
		t.Errorf("the agent got %v", e)
	}

	var result struct{ Responses map[string]string }
	must(t, json.Unmarshal(a.serf("query", "-format=json", "-timeout=5s", "-tag", "role=db", "load"), &result))
	if !maps.Equal(result.Responses, map[string]string{"s": "load of s"}) {
		t.Errorf("the agent got the answers %v", result.Responses)
	}
	query, err := s.Query("uptime", nil, &serf.QueryParam{FilterTags: web, Timeout: patience})
	must(t, err)
	id, err := strconv.ParseUint(fmt.Sprint(receive(t, stream)["ID"]), 10, 64)
	must(t, err)
	must(t, a.Respond(id, []byte("3 days")))
	if r := receive(t, query.ResponseCh()); r.From != "a" || string(r.Payload) != "3 days" {
		t.Errorf("s got the answer %+v", r)
	}

	leaves, _ := joinWithSerf(a, "leaves", db)
	left := shown{"leaves", leaves.Memberlist().LocalNode().Address(), "left", db}
	must(t, leaves.Leave())
	a.awaitShown(shownA, shownS, left)
	a.serf("leave")
	seesAgent(serf.StatusLeft)
}

// joinWithSerf starts a member of package serf that answers every query, and lets it join a.
func joinWithSerf(a *agent, name string, tags map[string]string) (*serf.Serf, <-chan serf.UserEvent) {
	t, events := a.t, make(chan serf.UserEvent, 8)
	c, list := serf.DefaultConfig(), memberlist.DefaultLocalConfig()
	list.BindAddr, list.BindPort, list.LogOutput = "127.0.0.1", 0, t.Output()
	c.NodeName, c.Tags, c.MemberlistConfig, c.LogOutput = name, tags, list, t.Output()
	c.OnUserEvent = func(e serf.UserEvent) { events <- e }
	c.OnQuery = func(q *serf.Query) { q.Respond([]byte(q.Name + " of " + name)) }
	s, err := serf.Create(c)
	must(t, err)
	t.Cleanup(func() { s.Shutdown() })
	_, err = s.Join([]string{a.address}, false)
	must(t, err)
	return s, events
}

func receive[T any](t *testing.T, ch <-chan T) (v T) {
	t.Helper()
	select {
	case v = <-ch:
	case <-time.After(patience):
		t.Fatalf("no %T has come", v)
	}
	return v
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
