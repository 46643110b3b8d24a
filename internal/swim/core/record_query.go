package core

import (
	"time"

	"github.com/swimguard/memberlist/internal/backport"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// A record of a member with a key is hearsay if it would change something and that key has not signed it. It
// may be forged, or v0.7.0 has cut the signature off, or the member has restarted with another key or with none.
// This node neither stores it nor passes it on. It asks the member at the known address:
//
//	ping with Ask ─┬─ ack with a signed record ► that record counts, also with another key
//	               ├─ ack without one ─────────► the member has no key any more, and the hearsay counts
//	               └─ no ack ──────────────────► nothing changes
//
// Only a node that receives the ping knows its number. So a liar cannot answer, unless it reads the member's packets.
// It could guess one number in minutes. So an answer that takes the member's key away counts only if the next one does too.

// recordQuery asks a member for its signed record. It begins when a membership update about the
// member lacks a valid signature, and sends up to recordQueryPings pings with Ask until one is
// answered. It ends one ProbeTimeout after its last ping. So a member gets one such ping in that
// time at most, and one more after an answer without its key.
type recordQuery struct {
	acksOnly
	ping
	member     *member
	pings      int         // how many are still to be sent, unless an ack comes
	missed     int         // how many have got no ack
	hearsay    *wire.Alive // the last record which says that the member has no key, or nil
	answered   bool        // see TakeAnswer
	keyMissing bool        // the last answer lacked the member's key
}

// recordQueryPings is how many pings one doubtful record causes at most. As many follow an ack
// without the member's key.
const recordQueryPings = 3

// hearsay handles a record of m that m's key has not signed.
func (c *Core) hearsay(now time.Time, m *member, a *wire.Alive) {
	c.trace(swim.TraceEvent{Kind: swim.TraceHearsay})
	q := c.queryRecord(now, m)
	if !wire.HasIdentity(a.Vsn) {
		q.hearsay = backport.New(cloneAlive(a, c.p.PortOf(a.Port)))
	}
}

// queryRecord asks m for its record, now or when the last ping to it has timed out.
func (c *Core) queryRecord(now time.Time, m *member) *recordQuery {
	q := c.recordQueries[m]
	if q != nil {
		q.pings = recordQueryPings
		return q
	}
	if c.recordQueries == nil {
		c.recordQueries = make(map[*member]*recordQuery)
	}
	q = &recordQuery{member: m, pings: recordQueryPings}
	q.timer.Value, c.recordQueries[m] = q, q
	q.onTimer(c, now)
	return q
}

// onTimer sends the next ping, or ends the record query.
func (q *recordQuery) onTimer(c *Core, now time.Time) {
	m := q.member
	if q.pings == 0 || c.table.Named(m.Name()) != m {
		c.end(&q.ping, q)
		delete(c.recordQueries, m)
		return
	}
	q.pings--
	c.timers.Set(now, &q.timer, now.Add(c.p.ProbeTimeout))
	// A suspect that is heard or has a certificate is always asked, because a flood could hide its refutation
	// otherwise. Any other suspect may be invented.
	exists := c.isVerified(now, m) || c.credentialOf(extendedVersions(m)).until > 0
	if (m.State() != swim.Suspect || !exists) && !c.mayAsk(now, m) {
		return
	}
	if c.awaited[q.seq] != q {
		c.begin(&q.ping, q)
	} else {
		q.missed++
	}
	q.answered = false
	d := c.sendTo(m, c.appendSourced(c.fx.Buf, &wire.Ping{SeqNo: q.seq, Node: wire.Bytes(m.Name()), Ask: true}))
	// v0.7.0 may have taken the member's place. q.pings cannot choose this ping, because further hearsay resets it.
	if q.missed%recordQueryPings == recordQueryPings-1 {
		d.Sealing = swim.SealFallback
	}
}

// TakeAnswer reports whether an ack with that number is the first answer to the last ping of a
// record query. So the shell checks one signature for each ping at most.
func (c *Core) TakeAnswer(seq uint32) bool {
	q, ok := c.awaited[seq].(*recordQuery)
	ok = ok && !q.answered
	if ok {
		q.answered = true
	}
	return ok
}

// onAck handles the ack. The shell has decoded Ack.Alive into in.Alive.
func (q *recordQuery) onAck(c *Core, now time.Time, in *swim.Message) {
	m := q.member
	a := &in.Alive
	hearsay := q.hearsay
	c.awaited.forget(q.seq, q)
	keyMissing := q.keyMissing
	have := c.credentialOf(extendedVersions(m))
	q.pings = 0
	q.hearsay = nil
	q.keyMissing = false
	if c.table.Named(m.Name()) != m || in.Ack.Left {
		return
	}
	hasRecord := len(in.Ack.Alive) > 0
	showsKnownKey := hasRecord && have.sameKey(c.credentialOf(a.Vsn))
	switch {
	case !keyMissing && have.key != nil && !showsKnownKey:
		q.pings = recordQueryPings
		q.hearsay = hearsay
		q.keyMissing = true
		q.onTimer(c, now)
	case hasRecord:
		if string(a.Node) == m.Name() && swim.AddrPort(a.Addr, a.Port) == m.Addr() && c.plausible(now, m, a) {
			c.ownRecordShown(now, m, a)
		}
	case !c.p.Identity.Require:
		c.observeKey(m, nil)
		c.setVersions(now, m, nil)
		if hearsay != nil {
			c.handleAlive(now, hearsay)
		}
	}
}

// ownRecordShown handles the record with which m has answered a record query.
func (c *Core) ownRecordShown(now time.Time, m *member, a *wire.Alive) {
	have := c.credentialOf(extendedVersions(m))
	got := c.credentialOf(a.Vsn)
	switch {
	case !got.signed: // it proves nothing
	case have.signed && have.sameKey(got) && a.Incarnation <= m.Incarnation(): // the signed record here is as new
	case !c.accepts(now, a):
	case isAsIn(m, a) && (have.key == nil || have.sameKey(got)):
		c.addFlags(now, m, swim.FlagsOf(a.Vsn))
		c.setVersions(now, m, a.Vsn) // nothing new for others
	default:
		c.alive(now, m, a, a.Port)
	}
}

// setVersions replaces m's foreign version bytes. The queue must know the new length of the update about m.
func (c *Core) setVersions(now time.Time, m *member, vsn []byte) {
	keepForeignVersions(m, vsn)
	if e := m.Update; e != nil {
		n := e.Value
		if n.Kind == wire.TypeAlive {
			n.Incarnation = m.Incarnation() // a signature is for this one, and a push/pull may have raised it
		}
		c.queue(now, n, e.Transmits())
	}
}

// answerRecordQuery answers a ping with Ask. Only members get an answer, because it is many times
// as long as the ping. An ack without the record would say that this node has no key.
func (c *Core) answerRecordQuery(from *swim.Endpoint, ping *wire.Ping) {
	var to swim.Endpoint
	if m := c.replyTo(&to, from, ping.SourceAddr, ping.SourcePort, ping.SourceNode); m != nil && c.self != nil {
		c.sendTo(m, wire.Ack{SeqNo: ping.SeqNo, Left: c.leaving, Alive: c.appendSelf(nil)[1:]}.Append(c.fx.Buf))
	}
}

func (q *recordQuery) count(*waits, uint32) {}
