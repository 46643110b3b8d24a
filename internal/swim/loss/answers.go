package loss

import "time"

// sent returns the ping with that sequence number and the series of pings it belongs to, or nil.
func (d *Detector) sent(seq uint32) (*check, *ping) {
	for _, s := range d.subjects {
		if s.check != nil && s.check.ping(seq) != nil {
			return s.check, s.check.ping(seq)
		}
	}
	return nil, nil
}

// Acked handles an ack that may answer a ping of a packet-loss check. A late ack makes the check
// inconclusive: the member is slow or has paused, so the later pings may still be answered too.
func (d *Detector) Acked(now time.Time, seq uint32) {
	c, p := d.sent(seq)
	if p == nil || p.acked {
		return
	}
	p.acked = true
	roundTrip := now.Sub(p.sent)
	if 2*roundTrip > d.streamWait(c) {
		c.streamsFailed = 0 // the failed TCP pings had too little time for this round trip
		c.dialTooShort = c.dialing
	}
	c.acks++
	c.slowestAck = max(c.slowestAck, roundTrip)
	if roundTrip > c.wait {
		c.void = true
	}
}

// Nacked handles a nack that may answer an indirect ping of a packet-loss check.
func (d *Detector) Nacked(seq uint32) {
	if _, p := d.sent(seq); p != nil {
		p.nacked = true
	}
}

// Dialed handles the result of a TCP ping.
func (d *Detector) Dialed(now time.Time, seq uint32, ok bool) {
	c, _ := d.sent(seq)
	if c == nil {
		return
	}
	tooShort := c.dialTooShort
	c.dialing, c.dialTooShort = false, false
	switch {
	case !ok && tooShort: // the deadline was too short, so the failure proves nothing
	case !ok:
		c.streamsFailed++
	case c.kind == streamRecovery:
		d.Acked(now, seq)
	default:
		c.streamsAnswered++
	}
}

// NotDialed is called after Dialed if this node could not even attempt the TCP ping. The
// packet-loss check then ends without a result, because it cannot tell whether only UDP is
// affected. No member is measured for a while, because that would probably end in the same way.
func (d *Detector) NotDialed(now time.Time, seq uint32) {
	if c, _ := d.sent(seq); c != nil {
		c.void = true
		d.restUntil = now.Add(brokenLinkRest * d.interval())
	}
}

// Refused is called after Dialed if the member's host has refused the connection. That ends the
// check: the host is reachable, so this is a crash and not packet loss.
func (d *Detector) Refused(seq uint32) {
	if c, _ := d.sent(seq); c != nil {
		c.void = true
	}
}

// Distrust ends the running packet-loss checks without a result. Call it when this node may have
// missed their acks through its own fault.
func (d *Detector) Distrust() {
	for _, s := range d.subjects {
		if s.check != nil {
			s.check.void = true
		}
	}
}
