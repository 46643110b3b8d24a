package problem

import (
	"slices"
	"strings"
	"sync"
	"time"
)

// Values for Sign.Patience. Each outlasts a harmless event that causes the same symptom.
const (
	Glitch  = 10 * time.Second // a burst of packet loss
	Restart = 40 * time.Second // a restart or a rollout
)

// Sign is a symptom that the node shows. It becomes a problem once signs of its Kind have been
// observed for Patience without a gap.
type Sign struct {
	*Kind
	Text     string
	Patience time.Duration
}

// List holds the problems of one node. Code that notices a fault as it happens calls Raise. Faults
// that can be derived from the node's state at any time are passed to Update. The zero value is
// ready, and safe for concurrent use.
type List struct {
	mu       sync.Mutex // no other lock is taken under it
	raised   []raised
	since    map[*Kind]time.Time
	packets  packetFault
	expiries []Expiry
}

type raised struct {
	Sign
	source string
	until  time.Time // zero: until Clear
}

// Raise records a problem, replacing the previous one from the same source. source must be a
// constant, so that the list stays bounded. The problem ends with Clear, or after lasts unless that
// is 0.
func (l *List) Raise(source string, k *Kind, text string, lasts time.Duration) {
	r := raised{Sign: Sign{Kind: k, Text: text}, source: source}
	if lasts > 0 {
		r.until = time.Now().Add(lasts)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if i := slices.IndexFunc(l.raised, func(old raised) bool { return old.source == source }); i >= 0 {
		l.raised[i] = r
	} else {
		l.raised = append(l.raised, r)
	}
}

// Clear ends the problem from that source, if there is one.
func (l *List) Clear(source string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.raised = slices.DeleteFunc(l.raised, func(r raised) bool { return r.source == source })
}

// IsRaised reports whether a problem of that kind was raised, and has not ended.
func (l *List) IsRaised(k *Kind) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.ContainsFunc(l.raised, func(r raised) bool { return r.Kind == k && r.holds(time.Now()) })
}

func (r raised) holds(now time.Time) bool { return r.until.IsZero() || now.Before(r.until) }

// Update takes the signs that are present now, and returns the current problems: one for each kind,
// in the order of All.
func (l *List) Update(signs []Sign) (problems []Sign) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	for _, r := range l.raised {
		if r.holds(now) {
			signs = append(signs, r.Sign)
		}
	}
	for _, e := range l.expiries {
		if text := e.warning(now); text != "" {
			signs = append(signs, Sign{Kind: Certificate, Text: text})
		}
	}
	signs = l.packets.steady(now, signs)
	before := l.since
	l.since = nil
	if len(signs) == 0 {
		return nil
	}
	l.since = map[*Kind]time.Time{}
	slices.SortStableFunc(signs, func(a, b Sign) int { return slices.Index(All, a.Kind) - slices.Index(All, b.Kind) })
	for _, s := range signs {
		since, known := before[s.Kind]
		if !known {
			since = now
		}
		l.since[s.Kind] = since
		if now.Sub(since) < s.Patience {
			continue
		}
		s.Text = strings.TrimSuffix(s.Text, ".")
		// Pretend that the sign has always been present. The problem then stays listed even if the
		// next sign of its kind has a longer Patience.
		l.since[s.Kind] = time.Time{}
		if last := len(problems) - 1; last >= 0 && problems[last].Kind == s.Kind {
			problems[last].Text += "; " + s.Text
		} else {
			problems = append(problems, s)
		}
	}
	return problems
}

// Has reports whether one of the problems is of that kind.
func Has(problems []Sign, k *Kind) bool {
	return slices.ContainsFunc(problems, func(s Sign) bool { return s.Kind == k })
}
