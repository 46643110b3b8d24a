package serf

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/meter"
	"github.com/swimguard/memberlist/internal/transmit"
	"github.com/swimguard/memberlist/serf/internal/core"
	"github.com/swimguard/memberlist/serf/internal/message"
)

// QueryParam selects the members that a query asks, and says how they reply. The zero value asks
// all members.
type QueryParam struct {
	// FilterNodes, unless empty, names the members that are asked.
	FilterNodes []string

	// FilterTags has a regular expression for each tag. All must match somewhere in the member's
	// value, so write ^web$ for exactly "web". A missing tag is empty. A bad expression matches
	// no member, and is logged.
	FilterTags map[string]string

	// RequestAck makes each member confirm that it has got the query, whether or not its program
	// answers.
	RequestAck bool

	// RelayFactor is the number of other members, at most 8, that each forward a copy of a reply.
	// That helps if a direct path is broken.
	RelayFactor uint8

	// Timeout is how long replies are collected. Zero or less means Serf.DefaultQueryTimeout.
	Timeout time.Duration
}

// DefaultQueryTimeout returns GossipInterval × QueryTimeoutMult × the number of digits of the
// number of living members. By default that is 3.2 s up to 9 members, and 6.4 s up to 99.
func (s *Serf) DefaultQueryTimeout() time.Duration {
	mult := setting(s.live().QueryTimeoutMult, defaults.QueryTimeoutMult)
	return s.gossipInterval() * time.Duration(transmit.SteppedLimit(mult, max(1, s.list.NumMembers())))
}

// DefaultQueryParams returns parameters that ask all members for DefaultQueryTimeout.
func (s *Serf) DefaultQueryParams() *QueryParam { return &QueryParam{Timeout: s.DefaultQueryTimeout()} }

// queryVersion is the lowest protocol version that can send queries.
const queryVersion = 4

// Query asks all members that match params, this node included. params may be nil. Query copies
// payload, and does not wait for answers.
//
// The errors are *SizeError, ErrBacklog, FeatureNotSupported and memberlist.ErrShutdown. Query also
// fails if the regular expressions in FilterTags are too complex.
func (s *Serf) Query(name string, payload []byte, params *QueryParam) (r *QueryResponse, err error) {
	if s.ProtocolVersion() < queryVersion {
		return nil, FeatureNotSupported
	}
	params = cmp.Or(params, new(QueryParam))
	query := s.queryMessage(name, payload, params)
	size := len(query.Encode())
	if limit := setting(s.live().QuerySizeLimit, defaults.QuerySizeLimit); size > limit {
		return nil, &SizeError{size, limit, "query exceeds limit of %d bytes"}
	}
	matcher, badFilter := message.NewMatcher(query.Filters)
	// Other bad filters are only logged, as in hashicorp/serf.
	if errors.Is(badFilter, message.ErrComplex) {
		return nil, badFilter
	}
	var expected []string
	if badFilter == nil {
		expected = s.matching(matcher)
	}
	err = memberlist.ErrShutdown
	fx := s.decide(func(c *core.Core, now time.Time) {
		id, ok := c.SendQuery(now, query, expected)
		if !ok {
			err = ErrBacklog
			return
		}
		r = &QueryResponse{s: s, id: id, sent: now, timeout: query.Timeout}
		err = nil
		r.expect(expected, params.RequestAck)
		s.asked[id] = r
	})
	for _, own := range fx.Requests {
		own.Matcher = matcher
	}
	s.carryOut(&fx)
	if errors.Is(err, ErrBacklog) {
		s.meter.Report(meter.SerfRefused, 1)
	}
	return r, err
}

// queryMessage returns a query with time 0 and the longest ID, so that its size depends only on the
// arguments.
func (s *Serf) queryMessage(name string, payload []byte, params *QueryParam) message.Query {
	self := s.list.LocalNode()
	q := message.Query{
		ID: math.MaxInt32, Addr: self.Addr, Port: self.Port, SourceNode: self.Name,
		RelayFactor: params.RelayFactor, Timeout: params.Timeout, Name: name, Payload: payload,
	}
	if q.Timeout <= 0 {
		q.Timeout = s.DefaultQueryTimeout()
	}
	if params.RequestAck {
		q.Flags = message.FlagAck
	}
	if len(params.FilterNodes) > 0 {
		q.Filters = append(q.Filters, message.NodeFilter(params.FilterNodes))
	}
	for tag, expr := range params.FilterTags {
		q.Filters = append(q.Filters, message.TagFilter(tag, expr))
	}
	return q
}

// matching returns the names of the live and hidden members that match the filters of a query.
func (s *Serf) matching(matcher *message.Matcher) (names []string) {
	for _, m := range read(s, (*core.Core).Recipients) {
		if matcher.Matches(m.Name, m.Meta) {
			names = append(names, m.Name)
		}
	}
	return names
}

// QueryResponse collects the replies to a query: at most one ack and one answer of each member.
// Read them with Answers, or from the channels. It is safe for concurrent use.
type QueryResponse struct {
	s       *Serf
	id      core.QueryID
	sent    time.Time
	timeout time.Duration

	// Guarded by s.mu.
	answers   []Answer
	missing   map[string]bool
	ended     bool
	changed   chan struct{} // closed by the next answer, or when the query ends
	acks      chan string   // nil without RequestAck
	responses chan NodeResponse
}

// NodeResponse is the answer of one member.
type NodeResponse struct {
	From    string
	Payload []byte
}

// Answer is the answer of one member, and how long after the query it arrived.
type Answer struct {
	From    string
	Payload []byte
	Took    time.Duration
}

// expect records the members that should answer, and makes channels with room for every reply that
// the core accepts.
func (r *QueryResponse) expect(names []string, acks bool) {
	r.missing = make(map[string]bool, len(names))
	r.changed = make(chan struct{})
	for _, name := range names {
		r.missing[name] = true
	}
	r.responses = make(chan NodeResponse, len(names)+core.MaxUnexpected)
	if acks {
		r.acks = make(chan string, cap(r.responses))
	}
}

// add records a new reply. s.mu must be held.
func (r *QueryResponse) add(now time.Time, reply core.Reply) {
	if reply.Ack {
		if r.acks != nil {
			r.acks <- reply.From
		}
		return
	}
	r.responses <- NodeResponse{reply.From, slices.Clone(reply.Payload)}
	r.answers = append(r.answers, Answer{reply.From, reply.Payload, now.Sub(r.sent)})
	delete(r.missing, reply.From)
	close(r.changed)
	r.changed = make(chan struct{})
}

// endQuery closes the channels of a query. s.mu must be held.
func (s *Serf) endQuery(id core.QueryID) {
	r := s.asked[id]
	delete(s.asked, id)
	r.ended = true
	close(r.changed)
	close(r.responses)
	if r.acks != nil {
		close(r.acks)
	}
}

// Answers yields all answers in the order of their arrival. It ends as soon as Missing is empty, or
// when the query or ctx ends. So it does not wait for members that this node did not know when it
// asked. Each loop begins with the first answer.
func (r *QueryResponse) Answers(ctx context.Context) iter.Seq[Answer] {
	return func(yield func(Answer) bool) {
		for next := 0; ; {
			r.s.mu.Lock()
			answers := r.answers
			over := r.ended || len(r.missing) == 0
			changed := r.changed
			r.s.mu.Unlock()
			for ; next < len(answers); next++ {
				if !yield(answers[next]) {
					return
				}
			}
			if over {
				return
			}
			select {
			case <-changed:
			case <-ctx.Done():
				return
			}
		}
	}
}

// Missing returns the sorted names of the members that have not answered, although they were
// running and matched the filters when the query was sent.
func (r *QueryResponse) Missing() []string {
	r.s.mu.Lock()
	defer r.s.mu.Unlock()
	return slices.Sorted(maps.Keys(r.missing))
}

// ResponseCh returns a channel of the answers. It is closed at the deadline, even if all have
// answered earlier, or by Close or Serf.Shutdown.
func (r *QueryResponse) ResponseCh() <-chan NodeResponse { return r.responses }

// AckCh is like ResponseCh, for the names of the members that have got the query. It is nil without
// RequestAck.
func (r *QueryResponse) AckCh() <-chan string { return r.acks }

// Deadline returns when the query ends.
func (r *QueryResponse) Deadline() time.Time { return r.sent.Add(r.timeout) }

// Finished reports whether the query has ended.
func (r *QueryResponse) Finished() bool {
	r.s.mu.Lock()
	defer r.s.mu.Unlock()
	return r.ended || !time.Now().Before(r.Deadline())
}

// Close ends the query before its deadline. It need not be called, and may be called again.
func (r *QueryResponse) Close() {
	r.s.step(func(c *core.Core, _ time.Time) { c.EndQuery(r.id) })
}
