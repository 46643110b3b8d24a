package pushpull

import (
	"sync/atomic"
	"time"

	"github.com/swimguard/memberlist/internal/places"
	"github.com/swimguard/memberlist/internal/shell/stream"
)

// An answer holds several copies of the user state, however short its request was. So requests for
// a large state wait in a queue. The queue refuses nobody, and closes no stream.

const (
	// Answers with more than largeState bytes of user state are made largeAnswers at a time.
	largeState   = 256 << 10
	largeAnswers = 8

	// answerCounts is how long an answer keeps its place. One that takes longer is likely to be
	// waiting for the program or for its peer, and the others would run out of time behind it.
	answerCounts = 250 * time.Millisecond
)

// answerQueue has the places for large answers, and predicts the next answer from the last one.
type answerQueue struct {
	places         places.Places
	join, periodic stateCost // a program may have different states for the two
}

// stateCost describes the last call of LocalState.
type stateCost struct {
	bytes atomic.Int64
	took  atomic.Int64 // a time.Duration
}

func newAnswerQueue() answerQueue {
	return answerQueue{places: places.Places{Most: largeAnswers, PerSource: largeAnswers}}
}

func (q *answerQueue) cost(join bool) *stateCost {
	if join {
		return &q.join
	}
	return &q.periodic
}

// localState returns the user state, and notes its cost.
func (e *Exchanger) localState(join bool) []byte {
	began := time.Now()
	state := e.program.LocalState(join)
	cost := e.answers.cost(join)
	cost.took.Store(int64(time.Since(began)))
	cost.bytes.Store(int64(len(state)))
	return state
}

// longestWait bounds the wait in the queue. A dialer that does not know of the queue keeps half of its time for the transfer.
func (e *Exchanger) longestWait() time.Duration { return e.streams.Timeout() / 2 }

// queueAnswer waits until a request for the user state may be answered.
// A large request has waited already, for the place that it has.
func (e *Exchanger) queueAnswer(c *stream.Conn, request *Remote) (leave func()) {
	q := &e.answers
	cost := q.cost(request.Join)
	if c.HasPlace() || cost.bytes.Load() <= largeState {
		return func() {}
	}
	patience := e.longestWait() - time.Duration(cost.took.Load())
	place := q.places.Take(e.life.Context(), nil, places.HostOf(request.host), patience)
	if place == nil {
		return func() {}
	}
	expiry := time.AfterFunc(answerCounts, func() { q.places.Leave(place) })
	return func() {
		if expiry.Stop() {
			q.places.Leave(place)
		}
	}
}
