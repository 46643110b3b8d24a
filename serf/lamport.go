package serf

import "sync/atomic"

// LamportTime orders events without a common clock: a cause has a lower time than its effect.
type LamportTime uint64

// LamportClock counts Lamport time from 0. It is safe for concurrent use. At the highest time it
// stops, and does not begin again at 0.
type LamportClock struct {
	now atomic.Uint64
}

// Time returns the present time.
func (l *LamportClock) Time() LamportTime { return LamportTime(l.now.Load()) }

// Increment adds one to the time, and returns the new time.
func (l *LamportClock) Increment() LamportTime {
	for {
		now := l.now.Load()
		if next := max(now, now+1); l.now.CompareAndSwap(now, next) {
			return LamportTime(next)
		}
	}
}

// Witness moves the clock beyond a time that another node has sent.
func (l *LamportClock) Witness(v LamportTime) {
	for beyond := uint64(max(v, v+1)); ; {
		if now := l.now.Load(); now >= beyond || l.now.CompareAndSwap(now, beyond) {
			return
		}
	}
}
