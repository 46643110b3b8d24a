package status

import (
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/httpapi"
)

// Watched is a memberlist.Watch at one moment.
type Watched struct {
	Time   time.Time     `json:"time"`
	Name   string        `json:"name"`
	Up     bool          `json:"up"`
	Left   bool          `json:"left,omitempty"` // it is not up because it has left
	Silent time.Duration `json:"silent_ns"`
	Phi    float64       `json:"phi"`
	P50    time.Duration `json:"p50_ns"`
	P99    time.Duration `json:"p99_ns"`
	By     string        `json:"by,omitempty"` // as in memberlist.WatchEvent; only when Up has just changed
}

func (s *Server) watched(w *memberlist.Watch) Watched {
	p50, p99 := w.RTT()
	now := Watched{Time: time.Now(), Name: w.Node(), Up: w.Up(), Silent: w.Silent(), Phi: w.Phi(), P50: p50, P99: p99}
	if !now.Up {
		m, _ := s.Member(now.Name)
		now.Left = m.State == "left"
	}
	return now
}

// serveWatches is GET /v1/watches: the members that the program or a client watches.
func (s *Server) serveWatches(*http.Request) (any, error) {
	all := []Watched{}
	for _, w := range slices.CompactFunc(s.list.Watches(), func(a, b *memberlist.Watch) bool { return a.Node() == b.Node() }) {
		all = append(all, s.watched(w))
	}
	return all, nil
}

// streamWatch is POST /v1/watch?member=NAME&every=100ms&phi=8. It watches the member, and streams
// its state, until the client disconnects.
func (s *Server) streamWatch(r *http.Request, out *httpapi.Sender) error {
	params := httpapi.ParamsOf(r)
	changes := make(chan memberlist.WatchEvent)
	conf := memberlist.WatchConfig{Interval: params.Duration("every", 0, time.Hour), Phi: params.Number("phi", 8, 300), Notify: func(e memberlist.WatchEvent) {
		select {
		case changes <- e:
		case <-r.Context().Done():
		}
	}}
	if params.Err != nil {
		return params.Err
	}
	watch, err := s.list.Watch(params.Get("member"), conf)
	if errors.Is(err, memberlist.ErrUnknownMember) {
		return s.whyNotWatched(params.Get("member"))
	} else if err != nil {
		return err
	}
	defer watch.Stop()
	for now := s.watched(watch); out.Send(0, now) == nil; {
		select {
		case e := <-changes:
			now = s.watched(watch)
			now.Time = e.At
			now.Up = e.Up
			now.Silent = e.Silent
			now.Phi = e.Phi
			now.By = e.By
			now.Left = e.By == "left"
		case <-time.After(100 * time.Millisecond):
			now = s.watched(watch)
		case <-r.Context().Done():
			return nil
		}
	}
	return nil
}

// whyNotWatched turns ErrUnknownMember from Memberlist.Watch into a helpful error. Watch also
// returns that error for this node and for failed or left members, which the Server does list.
func (s *Server) whyNotWatched(name string) error {
	m, err := s.member(name)
	switch {
	case err != nil:
		return err
	case m.Self:
		return httpapi.Errorf(http.StatusNotFound, "%q cannot watch itself; ask another member", name)
	}
	return httpapi.Errorf(http.StatusNotFound, "%q is listed as %s; a watch can begin only on a living member", name, m.State)
}
