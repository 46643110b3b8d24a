package logs

import (
	"hash/maphash"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/swimguard/memberlist/internal/rate"
)

const (
	// The log writes Burst lines of one kind and topic at once, and then one in each Pause: three a minute.
	Burst    = 20
	Interval = 20 * time.Second

	// It writes Line.atOnce lines of one kind about the same member or host at once, and then one in
	// each Repeat, unless the line says otherwise. A summary of the suppressed lines comes as often.
	Repeat = 5 * time.Minute

	// maxSubjects bounds how many members and hosts are remembered.
	maxSubjects = 1024

	// maxTopics bounds the topics of one line. Further ones share a ration.
	maxTopics = 64
)

// topicAttrs name the values that say what has happened, if one Line reports several things: a join or a
// failure, a wrong key or a wrong label. Each topic has a ration of its own, so that a frequent one hides no
// rare one. These values are words of this library, and never come from the network.
var topicAttrs = []string{"event", "reason", "advice", "query", "callback"}

// rateLimiter limits the rate of lines, because other nodes can cause most lines at any rate.
type rateLimiter struct {
	mu       sync.Mutex              // leaf
	quotas   map[int]*quota          // by Line.index, of the lines written so far
	subjects map[uint64]rate.Limiter // by Line.about
}

// quota counts the lines of one kind.
type quota struct {
	plain      rate.Limiter // for the empty topic, so that most lines need no map
	topics     map[string]*rate.Limiter
	suppressed int
	summarised time.Time // when suppressed was last reported
}

func (q *quota) limiter(topic string) *rate.Limiter {
	if topic == "" {
		return &q.plain
	}
	if q.topics[topic] == nil && len(q.topics) >= maxTopics { // no room for another topic
		return &q.plain
	}
	if q.topics == nil {
		q.topics = map[string]*rate.Limiter{}
	}
	if q.topics[topic] == nil {
		q.topics[topic] = new(rate.Limiter)
	}
	return q.topics[topic]
}

func newRateLimiter() rateLimiter {
	return rateLimiter{quotas: make(map[int]*quota), subjects: make(map[uint64]rate.Limiter)}
}

var seed = maphash.MakeSeed()

// allow reports whether a line may be written now.
func (r *rateLimiter) allow(now time.Time, line *Line, values []any) bool {
	topic := line.topic(values)
	about := uint64(0)
	if line.atOnce > 0 {
		about = line.about(topic, values) // may call code of the program, so not under the lock
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	q := r.quotas[line.index]
	if q == nil {
		q = new(quota)
		r.quotas[line.index] = q
	}
	subject := r.subjects[about]
	if line.atOnce > 0 && !subject.Take(now, line.repeat, time.Duration(line.atOnce-1)*line.repeat) {
		if line.atOnce > 1 { // otherwise the line would say the same again
			q.suppressed++
		}
		return false
	}
	if !q.limiter(topic).Take(now, Interval, (Burst-1)*Interval) {
		q.suppressed++
		return false
	}
	if line.atOnce > 0 {
		r.remember(now, about, subject)
	}
	return true
}

// suppress counts a line that was allowed but not written.
func (r *rateLimiter) suppress(line *Line) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if q := r.quotas[line.index]; q != nil {
		q.suppressed++
	}
}

// remember notes that a line about a subject was written. If there are too many subjects it
// forgets one, whose line may then come again too early.
func (r *rateLimiter) remember(now time.Time, about uint64, subject rate.Limiter) {
	if len(r.subjects) >= maxSubjects {
		for key, old := range r.subjects {
			if now.Sub(old.Next()) >= (eventsAtOnce-1)*Repeat { // forgetting old allows no extra line
				delete(r.subjects, key)
			}
		}
		for key := range r.subjects {
			if len(r.subjects) < maxSubjects {
				break
			}
			delete(r.subjects, key)
		}
	}
	r.subjects[about] = subject
}

// topic returns the first value that topicAttrs names, or "". Of "NotifyJoin about web-1" it returns the callback.
func (l *Line) topic(values []any) string {
	for i, v := range values[:min(len(values), len(l.attrs))] {
		if slices.Contains(topicAttrs, l.attrs[i]) {
			topic, _, _ := strings.Cut(printable(v).String(), " about ")
			return topic
		}
	}
	return ""
}

// about returns a hash of the line's kind, its topic and its subject. That is its first value, if
// it is a text: the name of a member, a host, a callback or an error.
func (l *Line) about(topic string, values []any) uint64 {
	subject := ""
	if len(values) > 0 {
		if v := printable(values[0]); v.Kind() == slog.KindString {
			subject = v.String()
		}
		if host, _, err := net.SplitHostPort(subject); err == nil && l.attrs[0] == "addr" {
			subject = host // streams come from a new port each time
		}
	}
	return maphash.Comparable(seed, struct {
		kind           int
		topic, subject string
	}{l.index, topic, subject})
}

// takeSuppressed returns, by Line.index, how many lines were left out since the last
// summary, where that is at least Repeat ago or final is set.
func (r *rateLimiter) takeSuppressed(now time.Time, final bool) []int {
	r.mu.Lock()
	defer r.mu.Unlock()
	counts := make([]int, len(All))
	for i, q := range r.quotas {
		if q.suppressed > 0 && (final || now.Sub(q.summarised) >= Repeat) {
			counts[i] = q.suppressed
			q.suppressed = 0
			q.summarised = now
		}
	}
	return counts
}
