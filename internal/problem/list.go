package problem

import (
	"slices"
	"strings"
	"sync"
	"time"
)

// How long a sign must last if it also has a harmless cause.
const (
	Glitch  = 10 * time.Second // a burst of packet loss
	Restart = 40 * time.Second // a restart or a rollout
)

// Sign is an observation. It is a problem once its kind has been observed for Patience without a gap.
type Sign struct {
	*Kind
	Text     string
	Patience time.Duration
}

// List has the problems of one node. A part that notices a fault when it happens calls Raise. What can be read
// from the node's state at any time is given to Update. The zero value is ready, and any goroutine may use it.
type List struct {
	mu       sync.Mutex // leaf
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

// Raise notes a problem, in place of the last one from that source. Sources are constants, which bounds the list.
// The problem ends with Clear, or after lasts unless that is 0.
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

// Update takes the signs that hold now. It returns the problems, one for each kind, in the order of All.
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
		l.since[s.Kind] = time.Time{} // a problem stays listed when another sign of its kind takes over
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
