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
	// For each kind of line and topic, the log allows Burst lines at once, and then one per
	// Interval: three a minute.
	Burst    = 20
	Interval = 20 * time.Second

	// For each kind of line about one member or host, the log allows Line.atOnce lines at once, and
	// then one per Repeat, unless the line has its own interval. Repeat is also the interval
	// between summaries of suppressed lines.
	Repeat = 5 * time.Minute

	// maxSubjects bounds the number of rate limiters for single members and hosts.
	maxSubjects = 1024

	// maxTopics bounds the topics of one line. Further topics share one rate limit.
	maxTopics = 64
)

// topicAttrs are the attributes whose value is the topic of a line. The topic distinguishes the
// things that one Line can report: a join or a failure, a wrong key or a wrong label. Each topic
// has its own rate limit, so that a frequent one does not hide a rare one. These values are
// constants of this library, and never come from the network.
var topicAttrs = []string{"event", "reason", "advice", "query", "callback"}

// rateLimiter limits how often lines are written, because other nodes can trigger most lines at any
// rate.
type rateLimiter struct {
	mu       sync.Mutex              // no other lock is taken under it
	quotas   map[int]*quota          // by Line.index; created at first use
	subjects map[uint64]rate.Limiter // by the hash from Line.about
}

// quota holds the rate limits and the suppressed count for one kind of line.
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
		about = line.about(topic, values) // outside the lock, because it may call program code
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
		if line.atOnce > 1 { // repeats of a lasting state are not worth a summary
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

// remember stores the rate limiter of a subject, such as a member or a host. If there are too many
// subjects it evicts some, whose lines may then repeat too early.
func (r *rateLimiter) remember(now time.Time, about uint64, subject rate.Limiter) {
	if len(r.subjects) >= maxSubjects {
		for key, old := range r.subjects {
			// This limiter has its whole burst again, so deleting it changes nothing.
			if now.Sub(old.Next()) >= (eventsAtOnce-1)*Repeat {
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

// topic returns the value of the first attribute that is in topicAttrs, or "". It drops a suffix
// such as " about web-1" from "NotifyJoin about web-1".
func (l *Line) topic(values []any) string {
	for i, v := range values[:min(len(values), len(l.attrs))] {
		if slices.Contains(topicAttrs, l.attrs[i]) {
			topic, _, _ := strings.Cut(printable(v).String(), " about ")
			return topic
		}
	}
	return ""
}

// about returns a hash of the line's kind, topic and subject. The subject is the first value, if
// that is text: a member, a host, a callback or an error.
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

// takeSuppressed returns and resets the numbers of suppressed lines, by Line.index. It skips kinds
// whose last summary is less than Repeat old, unless final is set.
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
