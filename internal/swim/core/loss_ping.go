package core

import "time"

// lossPing is a TCP ping to a member that seems to lose UDP packets. Its value is its sequence
// number. It begins when package loss asks for it, and ends with the connection, whose result goes
// back to that package.
type lossPing uint32

func (s lossPing) onDialed(c *Core, now time.Time, result dialResult) {
	seq := uint32(s)
	c.loss.Dialed(now, seq, result == dialOK)
	switch result {
	case dialRefused:
		c.loss.Refused(seq)
	case dialSkipped:
		c.loss.NotDialed(now, seq)
	}
}
