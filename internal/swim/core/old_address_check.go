package core

import (
	"net/netip"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// oldAddressCheck finds out whether the former owner of a name is back. It begins when the name
// moves to another address. A few members ping the old address, with pauses that double, and each
// member does so when that address claims the name. The check ends when the former owner answers
// and gets its name back, when the name moves again or is removed, or after oldAddressRounds.
// Nobody pings an owner that has left.
type oldAddressCheck struct {
	acksOnly
	ping
	member *member // the present owner
	node   *swim.Node
	key    []byte      // its public key, or nil; the address may belong to a liar by now
	left   bool        // it gave the name up, so it is not asked, and has no better claim than others
	asked  int         // how often it was due to be asked
	pinged time.Time   // when the last ping to it was sent
	claim  *wire.Alive // its claim to the name, or nil
}

const (
	// A former owner is asked oldAddressRounds times whether it is back. The first pause is
	// oldAddressDelay, and each further one twice as long: after 5 s, 15 s, 35 s, ... 315 s.
	oldAddressDelay  = 5 * time.Second
	oldAddressRounds = 6

	// oldAddressCheckers is how many members, on average, ask it each time.
	oldAddressCheckers = 3
)

// oldAddressCheckAt returns the check of the former owner of m's name if that owner had this
// address, or nil.
func oldAddressCheckAt(m *member, at netip.AddrPort) *oldAddressCheck {
	if f := historyOf(m).oldAddressCheck; f != nil && f.node.AddrPort() == at {
		return f
	}
	return nil
}

// onTimer asks the former owner again, or forgets it.
func (f *oldAddressCheck) onTimer(c *Core, now time.Time) {
	if f.asked == oldAddressRounds {
		c.endOldAddressCheck(f.member)
		return
	}
	f.asked++
	c.timers.Set(now, &f.timer, now.Add(oldAddressDelay<<f.asked))
	if !f.left && c.rng.IntN(max(1, c.table.Live())) < oldAddressCheckers {
		f.send(c, now)
	}
}

// send pings the former owner by its name, because the address may belong to another
// node by now.
func (f *oldAddressCheck) send(c *Core, now time.Time) {
	c.begin(&f.ping, f)
	f.pinged = now
	c.sendPing(f.node, f.seq)
}

// handleClaim handles the former owner's claim to the name. A forged claim must not take
// the name from the present owner, so the former owner has to answer a ping.
func (f *oldAddressCheck) handleClaim(c *Core, now time.Time, a *wire.Alive, port uint16) {
	if f.claim == nil || a.Incarnation > f.claim.Incarnation {
		cloned := cloneAlive(a, port)
		f.claim = &cloned
	}
	if c.awaited[f.seq] != f || now.Sub(f.pinged) >= c.p.ProbeTimeout {
		f.send(c, now)
	}
}

// onAck handles an ack of the former owner. If it has not claimed the name yet, it
// may not know that it was declared dead. This node tells it, and it refutes.
func (f *oldAddressCheck) onAck(c *Core, now time.Time, in *swim.Message) {
	c.awaited.forget(in.Ack.SeqNo, f)
	m, a := f.member, f.claim
	if a == nil || !c.supersedes(a, m) {
		c.fx.SendToNode(f.node, appendDead(c.fx.Buf, m, c.p.Name))
		return
	}
	c.traceMove(m, m.Addr(), f.node.AddrPort())
	c.endOldAddressCheck(m)
	c.alive(now, m, a, a.Port)
}

func (c *Core) endOldAddressCheck(m *member) {
	f := historyOf(m).oldAddressCheck
	if f == nil {
		return
	}
	c.end(&f.ping, f)
	editHistory(m).oldAddressCheck = nil
}

func (f *oldAddressCheck) count(*waits, uint32) {}
