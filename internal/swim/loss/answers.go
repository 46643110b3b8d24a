package loss

import "time"

// sent returns the ping with that sequence number and its check, or nil.
func (d *Detector) sent(seq uint32) (*check, *ping) {
	for _, s := range d.subjects {
		if s.check != nil && s.check.ping(seq) != nil {
			return s.check, s.check.ping(seq)
		}
	}
	return nil, nil
}

// Acked handles an ack that may belong to a check. A late ack shows that the member is slow or has paused, and so the
// pings behind it may still be answered too.
func (d *Detector) Acked(now time.Time, seq uint32) {
	c, p := d.sent(seq)
	if p == nil || p.acked {
		return
	}
	p.acked = true
	roundTrip := now.Sub(p.sent)
	if 2*roundTrip > d.streamWait(c) {
		c.streamsFailed = 0 // they had too little time
		c.dialTooShort = c.dialing
	}
	c.acks++
	c.slowestAck = max(c.slowestAck, roundTrip)
	if roundTrip > c.wait {
		c.void = true
	}
}

// Nacked handles a nack that may belong to a check.
func (d *Detector) Nacked(seq uint32) {
	if _, p := d.sent(seq); p != nil {
		p.nacked = true
	}
}

// Dialed handles the end of a ping over a stream.
func (d *Detector) Dialed(now time.Time, seq uint32, ok bool) {
	c, _ := d.sent(seq)
	if c == nil {
		return
	}
	tooShort := c.dialTooShort
	c.dialing, c.dialTooShort = false, false
	switch {
	case !ok && tooShort: // the failure says nothing about the member
	case !ok:
		c.streamsFailed++
	case c.kind == streamRecovery:
		d.Acked(now, seq)
	default:
		c.streamsAnswered++
	}
}

// NotDialed follows Dialed if this node has not tried the stream, so the check cannot tell: see limit. The next
// measurement would probably end in the same way.
func (d *Detector) NotDialed(now time.Time, seq uint32) {
	if c, _ := d.sent(seq); c != nil {
		c.void = true
		d.restUntil = now.Add(brokenLinkRest * d.interval())
	}
}

// Refused follows Dialed if the member's host has refused the stream: the host is reachable, and the process has ended.
func (d *Detector) Refused(seq uint32) {
	if c, _ := d.sent(seq); c != nil {
		c.void = true
	}
}

// Distrust ends the measurements and confirmations without a result, because this node may not have read their acks.
func (d *Detector) Distrust() {
	for _, s := range d.subjects {
		if s.check != nil {
			s.check.void = true
		}
	}
}
