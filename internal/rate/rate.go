// Package rate limits how often something happens. It reads no clock.
package rate

import "time"

// Limiter is a token bucket whose tokens are time: each action has a cost, and the next action must wait
// for that long. Unused time is saved for a burst. The zero value has saved as much as it may.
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

// Allows reports whether an action is allowed now. It drops the unused time beyond maxSaved.
func (l *Limiter) Allows(now time.Time, maxSaved time.Duration) bool {
	if earliest := now.Add(-maxSaved); l.next.Before(earliest) {
		l.next = earliest
	}
	return !l.next.After(now)
}

// Spend delays the next action. A negative cost gives time back.
func (l *Limiter) Spend(cost time.Duration) { l.next = l.next.Add(cost) }

// Window counts what has happened since a time. Its owner adds to Count, and compares it with a bound.
type Window struct {
	Since time.Time
	Count int
}

// Renew begins a new count if the present one has lasted for length.
func (w *Window) Renew(now time.Time, length time.Duration) {
	if now.Sub(w.Since) >= length {
		*w = Window{Since: now}
	}
}
