package status

import (
	"cmp"
	"errors"
	"net/http"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/httpapi"
	"github.com/swimguard/memberlist/internal/human"
	"github.com/swimguard/memberlist/linkmap"
)

// Path is a memberlist.Path with the result of its String method in Text.
type Path struct {
	From        string        `json:"from"`
	To          string        `json:"to"`
	Sent        int           `json:"sent"`
	Answered    int           `json:"answered"`
	Lost        int           `json:"lost"`
	RTT         time.Duration `json:"rtt_ns,omitempty"`
	Spread      time.Duration `json:"spread_ns,omitempty"`
	Unreachable bool          `json:"unreachable,omitempty"`
	ReachedBy   string        `json:"reached_by,omitempty"`
	Text        string        `json:"text"`
}

// Pair is what the probe logs of two members say about each other. A cell is nil if the log could
// not be read.
type Pair struct {
	There *linkmap.Cell `json:"there"` // the probes that the first member has made
	Back  *linkmap.Cell `json:"back"`
}

// ends returns the members that the query parameters from and to name. from defaults to this node.
func (s *Server) ends(r *http.Request) (from, to Member, err error) {
	from, errFrom := s.member(cmp.Or(r.URL.Query().Get("from"), s.self))
	to, errTo := s.member(r.URL.Query().Get("to"))
	return from, to, cmp.Or(errFrom, errTo)
}

// serveBetween is GET /v1/between?from=NAME&to=NAME.
func (s *Server) serveBetween(r *http.Request) (any, error) {
	from, to, err := s.ends(r)
	if err != nil {
		return nil, err
	}
	p, err := s.list.Between(r.Context(), from.Name, to.Name)
	if errors.Is(err, memberlist.ErrUnknownMember) {
		gone := to
		if _, known := s.list.Explain(to.Name); known {
			gone = from
		}
		return Path{From: from.Name, To: to.Name, Text: human.Name(gone.Name) + " has " + gone.State + ", and is no longer pinged"}, nil
	}
	return Path{
		From: p.From, To: p.To,
		Sent: p.Sent, Answered: p.Answered, Lost: p.Lost,
		RTT: p.RTT, Spread: p.Spread,
		Unreachable: p.Unreachable, ReachedBy: p.ReachedBy, Text: p.String(),
	}, err
}

// servePair is GET /v1/pair?from=NAME&to=NAME&since=6h. It reads the probe logs of only these two
// members.
func (s *Server) servePair(r *http.Request) (any, error) {
	p := httpapi.ParamsOf(r)
	since := p.Duration("since", 6*time.Hour, maxHistory)
	from, to, err := s.ends(r)
	err = cmp.Or(p.Err, err)
	if err != nil {
		return nil, err
	}
	changes := s.mapChanges()
	read := func(prober, target Member) *linkmap.Cell {
		got := s.ask(r.Context(), prober.Name, linkmap.PairRequest(target.Name, since))
		if c, err := linkmap.PairCellWith(time.Now(), got, changes[from.Name], changes[to.Name]); err == nil {
			return &c
		}
		return nil
	}
	return Pair{read(from, to), read(to, from)}, nil
}
