package broadcast

import (
	"time"

	"github.com/swimguard/memberlist"
)

// A member that joins is sent a greeting: the number of this node's last message. It can then
// notice lost messages even if it reads no digests. It needs one from every sender, so each sends
// its first copy at once, and delays only the repeats.
const (
	greetingCopies   = 4
	greetingInterval = 2 * time.Second
)

// greeting is a notice that tells a newly joined member the number of this node's last message. It
// is sent several times.
type greeting struct {
	to     *memberlist.Node
	mark   *record
	copies int
	due    time.Time
}

// greet sends a member that has joined the number of this node's last message.
func (c *core) greet(now time.Time, n *memberlist.Node) {
	// The member may have restarted with another release, so test again whether it reads digests.
	if p := c.peerNamed(n.Name); p != nil {
		p.hasPackage = false
		p.tookDigest = false
		p.unanswered = 0
		p.due = now
	}
	if c.own.last > 0 && n.Name != c.own.name {
		c.sendGreeting(now, greeting{to: n, mark: c.own.greeting(now), copies: greetingCopies})
	}
}

func (c *core) sendGreeting(now time.Time, g greeting) {
	packet, _ := pack(now, []*record{g.mark}, c.room)
	c.emit(g.to, false, packet)
	g.copies--
	g.due = now.Add(greetingInterval)
	if g.copies > 0 {
		c.greetings = append(c.greetings, g)
	}
}

// repeatGreetings tells newly joined members again the number of this node's last message. It skips
// a member that is gone, because another process may have its address now.
func (c *core) repeatGreetings(now time.Time) {
	for len(c.greetings) > 0 && !c.greetings[0].due.After(now) {
		g := c.greetings[0]
		c.greetings = c.greetings[1:]
		g.to = c.roster.running[g.to.Name]
		if g.to != nil {
			c.sendGreeting(now, g)
		}
	}
}
