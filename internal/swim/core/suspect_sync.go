package core

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

// suspectSync is a push/pull with a suspect that answers pings but whose gossip does not arrive. It
// fetches the suspect's refutation. Regular push/pulls skip suspects. They do not wait for this
// one, because the suspect may keep the connection open on purpose.
type suspectSync struct {
	member *member
	repeat bool // a second push/pull follows if the member is still suspect
}

// maxSuspectPulls limits concurrent push/pulls with suspects, because forged members can keep them
// open.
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

// After a member has answered a probe only over TCP, this node assumes for streamAckLasts probe
// intervals that its UDP is blocked. Only nodes that assume so fetch its refutation over TCP. One
// node probes the member in each interval, so about streamAckLasts nodes do that, at any cluster
// size.
const streamAckLasts = 3

// fetchRefutation gets the refutation of a suspect that answers only over TCP, and so cannot use
// gossip. One push/pull tells the suspect of the suspicion, and a second one brings the refutation.
// It shares a limit with remind: together they contact one verified suspect per ProbeInterval.
func (c *Core) fetchRefutation(now time.Time, m *member) {
	maySync := c.p.PushPullInterval > 0 && !c.health.CPUStarved()
	if m.State() != swim.Suspect || !maySync || now.Sub(c.reminded.verified) < c.p.ProbeInterval {
		return
	}
	if now.Sub(lastStreamAck(m)) < streamAckLasts*c.p.ProbeInterval {
		c.reminded.verified = now
		c.syncWithSuspect(now, m, true)
	}
}

// lastStreamAck returns when m last answered a probe over TCP only, or zero if m's recent events
// include no such probe.
func lastStreamAck(m *member) time.Time {
	for _, e := range slices.Backward(historyOf(m).evidence) {
		if e.Kind == swim.EvidenceStreamOK {
			return e.At
		}
	}
	return time.Time{}
}
