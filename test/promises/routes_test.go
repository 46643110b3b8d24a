package promises

import (
	"bufio"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var routePattern = regexp.MustCompile(`^(GET|POST|PUT|PATCH|DELETE) /[\w/.{}-]*$`)

// requests has the parameters and the body for each route that needs some. The agent's name is "a", and
// ADDRESS stands for the address of the member "b".
var requests = map[string]struct{ parameters, body string }{
	"GET /v1/explain":       {parameters: "?member=a"},
	"GET /v1/between":       {parameters: "?from=a&to=a"},
	"GET /v1/pair":          {parameters: "?from=a&to=a&since=1h"},
	"GET /v1/findings":      {parameters: "?wait=0s"},
	"GET /v1/map":           {parameters: "?show=p90&by=member&since=5m&cells=yes&wait=0s"},
	"GET /v1/history":       {parameters: "?from=a&to=a&since=1h&slots=2&wait=0s"},
	"GET /v1/events":        {parameters: "?after=0"},
	"POST /v1/watch":        {parameters: "?member=b&every=100ms&phi=8"},
	"POST /v1/agent/log":    {parameters: "?level=debug"},
	"POST /v1/agent/join":   {body: `{"addresses": ["ADDRESS"]}`},
	"POST /v1/agent/forget": {body: `{"member": "x", "prune": true, "force": true, "dry_run": true}`},
	"POST /v1/agent/tags":   {body: `{"set": {"rack": "r1"}, "delete": ["old"]}`},
	"POST /v1/agent/event":  {body: `{"topic": "deploy", "payload": "v42"}`},
	"POST /v1/agent/query":  {body: `{"topic": "uptime", "payload_base64": "AA==", "members": ["a"], "timeout_ns": 60000000000}`},
	"POST /v1/agent/keys":   {body: `{"action": "list"}`},
}

const (
	leaveRoute = "POST /v1/agent/leave" // ends the agent, so it is asked last
	logRoute   = "POST /v1/agent/log"   // may stay silent, so only its header is read
)

// routes returns each constant in the source that has the form of a pattern of http.ServeMux.
func (tr *tree) routes(t *testing.T) []string {
	routes := map[string]bool{}
	for _, s := range tr.packages(t) {
		for e := range s.info.Types {
			if text := s.text(e); routePattern.MatchString(text) {
				routes[text] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(routes))
}

// An agent of the release and one of today's code get the same requests. The agent serves all routes of package status.
func TestRoutesStay(t *testing.T) {
	release := theRelease(t)
	routes := release.routes(t)
	old, now := startServer(t, release), startServer(t, today)
	optional, served := optionalFields(t), 0
	if i := slices.Index(routes, leaveRoute); i >= 0 {
		routes = append(slices.Delete(routes, i, i+1), leaveRoute)
	}
	for _, route := range routes {
		want := old.ask(t, route)
		_, hasRequest := requests[route]
		switch {
		case !hasRequest && (want.status == http.StatusNotFound || want.status == http.StatusMethodNotAllowed):
			t.Logf("the agent does not serve %s; the source must still have it", route)
			if !slices.Contains(today.routes(t), route) {
				broken(t, route, "%s is gone from the source", route)
			}
			continue
		case want.status != http.StatusOK:
			t.Errorf("the release answers %s with %v; put a valid request into the table requests", route, want)
			continue
		}
		served++
		got := now.ask(t, route)
		if got.status != want.status || got.contentType != want.contentType {
			broken(t, route, "%s is answered with %v; the release answers with %d %s", route, got, want.status, want.contentType)
			continue
		}
		for _, loss := range lostValues("", want.value, got.value, optional) {
			broken(t, route, "the answer to %s: %s", route, loss)
		}
	}
	t.Logf("%d routes", served)
	if served == 0 {
		t.Fatal("found no route that the agent serves")
	}
}

// server is the agent "a" of a cluster of two.
type server struct {
	*agent
	peer *agent
}

func startServer(t *testing.T, tr *tree) server {
	b := tr.start(t, "", "b", "-key", testKeys[0])
	a := tr.start(t, "", "a", "-key", testKeys[0], "-tag", "zone=z1", "-map", "always", "-expect", "1", "-join", b.addr)
	a.await(t, "the join of b", func() bool { return a.lists(b) })
	return server{a, b}
}

type answer struct {
	status      int
	contentType string
	value       any // the JSON of the body, or of the first event of a stream
}

func (a answer) String() string { return fmt.Sprint(a.status, " ", a.contentType, " ", a.value) }

func (s server) ask(t *testing.T, route string) answer {
	r := s.request(t, route+requests[route].parameters, strings.ReplaceAll(requests[route].body, "ADDRESS", s.peer.addr))
	defer r.Body.Close()
	a := answer{status: r.StatusCode}
	a.contentType, _, _ = strings.Cut(r.Header.Get("Content-Type"), ";")
	switch {
	case a.contentType == "application/json":
		must(t, json.NewDecoder(r.Body).Decode(&a.value))
	case a.contentType == "text/event-stream" && route != logRoute:
		for lines := bufio.NewScanner(r.Body); a.value == nil; {
			if !lines.Scan() {
				t.Fatalf("%v ends the stream of %s without an event: %v", s, route, lines.Err())
			}
			if data, ok := strings.CutPrefix(lines.Text(), "data: "); ok {
				must(t, json.Unmarshal([]byte(data), &a.value))
			}
		}
	}
	return a
}

// optionalFields returns the names of the fields that an answer may lack, depending on what has been measured so
// far. TestJSONFieldsStay holds those.
func optionalFields(t *testing.T) map[string]bool {
	names := map[string]bool{}
	for _, s := range today.shapes(t) {
		for path, f := range s {
			if f.optional {
				names[path[strings.LastIndex(path, ".")+1:]] = true
			}
		}
	}
	return names
}

// lostValues says which fields of the JSON value old are missing in now, or have another kind there.
func lostValues(path string, old, now any, optional map[string]bool) (lost []string) {
	if old == nil || now == nil {
		return nil
	} else if reflect.TypeOf(old) != reflect.TypeOf(now) {
		return []string{fmt.Sprintf("%s has changed from %T to %T", path, old, now)}
	}
	switch old := old.(type) {
	case []any:
		if now := now.([]any); len(old) > 0 && len(now) > 0 {
			return lostValues(path+"[]", old[0], now[0], optional)
		}
	case map[string]any:
		if path == ".view_hashes" { // its keys are no fields but hashes, which differ between two clusters
			return lostValues(path, slices.Collect(maps.Values(old)), slices.Collect(maps.Values(now.(map[string]any))), optional)
		}
		for _, name := range slices.Sorted(maps.Keys(old)) {
			value, ok := now.(map[string]any)[name]
			if !ok && !optional[name] {
				lost = append(lost, path+"."+name+" is gone")
			}
			lost = append(lost, lostValues(path+"."+name, old[name], value, optional)...)
		}
	}
	return lost
}
