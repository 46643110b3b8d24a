// Package rate limits how often something happens. It reads no clock.
package rate

import "time"

// Limiter is a token bucket whose tokens are time: each action costs a duration, for which the next
// action must wait. Unused time is saved, up to maxSaved, and allows a burst. The zero value is a
// full bucket.
type Limiter struct{ next time.Time }

// Next returns when the next action is allowed.
func (l *Limiter) Next() time.Time { return l.next }

// Take reports whether an action is allowed now, and if so spends its cost.
func (l *Limiter) Take(now time.Time, cost, maxSaved time.Duration) bool {
	switch saved := now.Sub(l.next); {
	case saved < 0:
		return false
	case saved > maxSaved:
		l.next = now.Add(cost - maxSaved)
	default:
		l.Spend(cost)
	}
	return true
}

// Allows reports whether an action is allowed now, without spending anything. It discards saved
// time beyond maxSaved.
func (l *Limiter) Allows(now time.Time, maxSaved time.Duration) bool {
	if earliest := now.Add(-maxSaved); l.next.Before(earliest) {
		l.next = earliest
	}
	return !l.next.After(now)
}

// Spend delays the next action by cost. A negative cost is a refund.
func (l *Limiter) Spend(cost time.Duration) { l.next = l.next.Add(cost) }

// Window is a counter for a fixed time window. The caller adds to Count, and compares it with its
// limit.
type Window struct {
	Since time.Time
	Count int
}

// Renew starts a new window if the present one has lasted for length.
func (w *Window) Renew(now time.Time, length time.Duration) {
	if now.Sub(w.Since) >= length {
		*w = Window{Since: now}
	}
}
