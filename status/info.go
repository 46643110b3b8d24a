package status

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/layer"
	"github.com/swimguard/memberlist/internal/probelog"
	"github.com/swimguard/memberlist/internal/wait"
)

// Info describes this node.
type Info struct {
	Name         string    `json:"name"`
	Addr         string    `json:"addr"`
	Title        string    `json:"title,omitempty"`
	Started      time.Time `json:"started"`
	Now          time.Time `json:"now"`
	Health       int       `json:"health"`
	Doubtful     bool      `json:"doubtful"`
	EventBacklog int       `json:"event_backlog"`
	NoSeed       bool      `json:"no_seed,omitempty"` // memberlist.Status.NoSeed
	Status       string    `json:"status"`            // memberlist.Status in one line
	ViewHash     string    `json:"view_hash"`         // Memberlist.ViewHash in hexadecimal: equal on members that agree
	Map          MapMode   `json:"map"`
	GroupBy      string    `json:"group_by,omitempty"` // empty with Options.Group
	Writable     bool      `json:"writable,omitempty"` // the request had the token
	Faults       bool      `json:"faults,omitempty"`   // the program serves GET /v1/faults, as the demo does
	HasView      bool      `json:"has_view,omitempty"` // Options.View is set

	NoQuickDetection string `json:"no_quick_detection,omitempty"` // as in memberlist.Status
}

// InfoWithProblems is the answer to GET /v1/info. The list is no field of Info, so that Info can be
// compared with ==.
type InfoWithProblems struct {
	Info
	Problems []memberlist.Problem `json:"problems"` // empty on a healthy node
}

// serveInfo is GET /v1/info.
func (s *Server) serveInfo(r *http.Request) (any, error) {
	own := s.list.Status()
	info := Info{
		Name: own.Name, Addr: own.Address, Title: s.o.Title, Started: s.started, Now: time.Now(),
		Health: own.Health, Doubtful: own.Doubtful, EventBacklog: own.EventBacklog, Status: own.String(), Map: s.o.Map,
		ViewHash: fmt.Sprintf("%016x", s.list.ViewHash()), NoSeed: own.NoSeed, NoQuickDetection: own.NoQuickDetection, HasView: s.o.View != nil,
	}
	if s.o.Group == nil {
		info.GroupBy = s.o.GroupBy
	}
	_, pattern := s.mux.Handler(&http.Request{Method: http.MethodGet, URL: &url.URL{Path: "/v1/faults"}})
	info.Writable = s.hasToken(r)
	info.Faults = pattern == "GET /v1/faults"
	return InfoWithProblems{info, append([]memberlist.Problem{}, own.Problems()...)}, nil
}

// Settings has the settings that should be the same on all members.
type Settings struct {
	Members  int `json:"members"`
	Answered int `json:"answered"`

	// Values has the names of the members by setting and value: Values["ProbeInterval"]["1s"].
	Values map[string]map[string][]string `json:"values"`

	// ViewHashes has the names of the members by the hash of their member list.
	ViewHashes map[string][]string `json:"view_hashes,omitempty"`
}

// serveSettings is GET /v1/settings. It asks all members, 2 ms apart, for three seconds at most.
func (s *Server) serveSettings(r *http.Request) (any, error) {
	ctx, cancel := context.WithTimeout(r.Context(), defaultWait)
	defer cancel()
	members := s.list.RunningMembers()
	answers := make([]map[string]string, len(members))
	var asks sync.WaitGroup
	for i := 0; i < len(members) && wait.Sleep(ctx, 2*time.Millisecond); i++ {
		asks.Go(func() { answers[i] = s.settingsOf(ctx, members[i].Name) })
	}
	asks.Wait()
	all := Settings{Members: len(members), Values: map[string]map[string][]string{}}
	for setting := range s.settingsOf(ctx, s.self) {
		names := map[string][]string{}
		for i, theirs := range answers {
			if value, ok := theirs[setting]; ok {
				names[value] = append(names[value], members[i].Name)
			}
		}
		for _, same := range names {
			slices.Sort(same)
		}
		all.Values[setting] = names
	}
	all.ViewHashes = all.Values[probelog.ViewHash]
	delete(all.Values, probelog.ViewHash)
	all.Answered = len(slices.DeleteFunc(answers, func(theirs map[string]string) bool { return len(theirs) == 0 }))
	return all, nil
}

func (s *Server) settingsOf(ctx context.Context, member string) map[string]string {
	a, _ := probelog.DecodeAnswer(probelog.Settings, s.ask(ctx, member, probelog.Request{Kind: probelog.Settings}.Encode()))
	settings := map[string]string{}
	for line := range strings.Lines(string(a.Data)) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		settings[name] = value
	}
	return settings
}

// ask sends a request for a part of a member's probe log, and retries once if no ack comes. It
// returns nil on failure.
func (s *Server) ask(ctx context.Context, member string, want []byte) []byte {
	got, err := layer.Of(s.list).PeerProbes(ctx, member, want)
	if errors.Is(err, layer.ErrNoAck) {
		got, _ = layer.Of(s.list).PeerProbes(ctx, member, want)
	}
	return got
}
