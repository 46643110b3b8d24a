package memberlisttest

import (
	"math/rand/v2"
	"time"
)

// This file models TCP retransmission for Faults.StreamLoss. The model has timeouts only: acks are
// never lost, and there is neither fast retransmission nor congestion control.
const (
	handshakeTimeout  = time.Second            // RFC 6298, section 2.1
	retransmitTimeout = 200 * time.Millisecond // the minimum of Linux
	longestTimeout    = 2 * time.Minute        // the maximum of Linux
	longestStall      = 24 * time.Hour         // ends the loop in stall if the loss is close to 1
	segmentBytes      = 1400
)

func backOff(timeout time.Duration) time.Duration { return min(2*timeout, longestTimeout) }

// lost draws how many of the given number of segments are lost. Without StreamLoss it draws no
// random numbers, so that the jitter for a given seed stays the same.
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

// stall returns the delay that retransmissions add to size bytes of a stream.
func (l *link) stall(f *Faults, size int) (stall time.Duration) {
	missing := l.lost(f, 1+size/segmentBytes)
	for timeout := retransmitTimeout; missing > 0 && stall < longestStall; timeout = backOff(timeout) {
		stall += timeout
		missing = l.lost(f, missing)
	}
	return stall
}
