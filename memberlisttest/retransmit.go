package memberlisttest

import (
	"math/rand/v2"
	"time"
)

// The model of TCP behind Faults.StreamLoss. It has timeouts only: acks are never lost, and
// there is neither fast retransmission nor congestion control.
const (
	handshakeTimeout  = time.Second            // RFC 6298, section 2.1
	retransmitTimeout = 200 * time.Millisecond // the minimum of Linux
	longestTimeout    = 2 * time.Minute        // the maximum of Linux
	longestStall      = 24 * time.Hour         // bounds the work for a loss close to 1
	segmentBytes      = 1400
)

func backOff(timeout time.Duration) time.Duration { return min(2*timeout, longestTimeout) }

// lost returns how many of these segments are lost. Without StreamLoss it takes no random
// numbers, and so leaves the jitter of a seed alone.
func (l *link) lost(f *Faults, segments int) (lost int) {
	if f.StreamLoss == 0 {
		return 0
	}
	r := rand.New(&l.streams)
	for range segments {
		if r.Float64() < f.StreamLoss {
			lost++
		}
	}
	return lost
}

// stall returns by how much retransmissions delay size bytes of a stream.
func (l *link) stall(f *Faults, size int) (stall time.Duration) {
	missing := l.lost(f, 1+size/segmentBytes)
	for timeout := retransmitTimeout; missing > 0 && stall < longestStall; timeout = backOff(timeout) {
		stall += timeout
		missing = l.lost(f, missing)
	}
	return stall
}
