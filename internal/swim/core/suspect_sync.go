package core

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

// suspectSync is a push/pull with a suspect, which regular push/pulls leave out. It begins when the
// suspect answers pings but its refutation does not arrive. It exchanges member lists over TCP, and
// ends with the connection. Rounds do not wait for it, because the suspect may keep the connection
// open on purpose.
type suspectSync struct {
	member *member
	repeat bool // a second one follows if the member is still suspect
}

// maxSuspectPulls bounds the push/pulls with suspects that are in progress, because invented members can leave them open.
const maxSuspectPulls = 128

func (c *Core) syncWithSuspect(now time.Time, m *member, repeat bool) {
	if c.p.PushPullInterval <= 0 || c.leaving || c.suspectPulls >= maxSuspectPulls {
		return
	}
	c.suspectPulls++
	c.dial(now, swim.Dial{Kind: swim.DialPushPull, To: m.Endpoint()}, suspectSync{m, repeat})
}

func (s suspectSync) onDialed(c *Core, now time.Time, result dialResult) {
	c.suspectPulls--
	if result == dialOK && s.repeat && s.member.State() == swim.Suspect {
		c.syncWithSuspect(now, s.member, false)
	}
}

// streamAckLasts is for how many intervals an ack over TCP shows that a member's UDP is blocked. A member has one
// prober in each interval, so about that many nodes fetch its refutation, however large the cluster is.
const streamAckLasts = 3

// fetchRefutation lets a suspect refute that answers only over TCP, and so cannot use gossip. One push/pull tells it of
// the suspicion, and a second one brings the refutation. It counts as the reminder of this interval.
func (c *Core) fetchRefutation(now time.Time, m *member) {
	maySync := c.p.PushPullInterval > 0 && !c.health.CPUStarved()
	if m.State() != swim.Suspect || !maySync || now.Sub(c.reminded) < c.p.ProbeInterval {
		return
	}
	if now.Sub(lastStreamAck(m)) < streamAckLasts*c.p.ProbeInterval {
		c.reminded = now
		c.syncWithSuspect(now, m, true)
	}
}

// lastStreamAck returns when m last answered a probe only over TCP, or zero if its evidence has no such probe.
func lastStreamAck(m *member) time.Time {
	for _, e := range slices.Backward(historyOf(m).evidence) {
		if e.Kind == swim.EvidenceStreamOK {
			return e.At
		}
	}
	return time.Time{}
}
