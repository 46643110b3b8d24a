package broadcast

import (
	"time"

	"github.com/swimguard/memberlist"
)

// Every sender greets a member that has joined, and all at the same moment. No greeting can stand
// for that of another sender, so only its copies wait.
const (
	greetingCopies   = 4
	greetingInterval = 2 * time.Second
)

// greeting has the copies of a mark that are still to go to one member.
type greeting struct {
	to     *memberlist.Node
	mark   *record
	copies int
	due    time.Time
}

// greet tells a member that has joined which message was the last: see numbering.
func (c *core) greet(now time.Time, n *memberlist.Node) {
	if p := c.peerNamed(n.Name); p != nil { // a new process may differ from the last one in having this package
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

// repeatGreetings skips a member that has gone, because its address may have a new owner.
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
