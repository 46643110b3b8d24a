package swim

import (
	"bytes"
	"time"

	"github.com/swimguard/memberlist/internal/wire"
)

// A member announces six version bytes, which users see. More may follow: the tail. Its first
// byte holds flags that say what the member can do beyond the protocol of v0.7.0.
//
// v0.7.0 passes a tail on in gossip, and loses it in push/pulls. This library does the same with
// a tail that it does not understand, except that its push/pulls keep the knownFlags. A tail
// with a wire.Credential is stored like a foreign tail; credentialOf reads it.
//
// Package wire has the flags 2 to 16, for credentials, so only 128 is free. A new flag goes into knownFlags and
// ownFlags. It must stay out of signedFlags and usualVersions in package wire, because older members use their own values.
const (
	versionsLen = 6
	maxTail     = 256

	flagSeal2 = 1              // the member asks for encryption version 2
	flagWires = 32             // the member accepts wires
	flagShort = wire.FlagShort // the member reads short records, and has extra rounds of push/pull under load

	knownFlags = flagSeal2 | flagWires | flagShort
)

// tailOf returns the bytes behind the six versions.
func tailOf(vsn []byte) []byte { return vsn[min(len(vsn), versionsLen):] }

// flagsOf returns the knownFlags that the version bytes have.
func flagsOf(vsn []byte) uint8 {
	if len(vsn) <= versionsLen {
		return 0
	}
	return vsn[versionsLen] & knownFlags
}

// hasForeignTail reports whether a Record cannot hold the tail. It holds one byte with some of the knownFlags.
func hasForeignTail(vsn []byte) bool {
	tail := tailOf(vsn)
	return len(tail) > 1 || len(tail) == 1 && (tail[0] == 0 || tail[0] != flagsOf(vsn))
}

func (r *Record) wired() bool { return r.flags&flagWires != 0 }

func (r *Record) readsShort() bool { return r.flags&flagShort != 0 }

// Versions is room for the version bytes of one Record.
type Versions [versionsLen + 1]byte

// versions returns the version bytes of r, which may be in room.
func (r *Record) versions(room *Versions) []byte {
	if r.flags == 0 {
		return r.vsn()
	}
	copy(room[:], r.vsn())
	room[versionsLen] = r.flags
	return room[:]
}

// versions returns the version bytes for gossip about m, which may be in room.
func (m *member) versions(room *Versions) []byte {
	if foreign := m.foreignVersions(); foreign != nil {
		return foreign
	}
	return m.node.versions(room)
}

// foreignVersions returns m's version bytes if they have a foreign tail, or nil.
func (m *member) foreignVersions() []byte {
	if m.extra == nil || m.extra.history == nil {
		return nil
	}
	return m.extra.history.versions
}

// keepForeignVersions remembers version bytes that m's Record has no room for.
func (m *member) keepForeignVersions(vsn []byte) {
	if hasForeignTail(vsn) {
		m.editHistory().versions = bytes.Clone(vsn)
	} else if m.foreignVersions() != nil {
		m.editHistory().versions = nil
	}
}

// areOwnVersions reports whether vsn are the version bytes of this node. They may have lost flags on their way.
func (c *Core) areOwnVersions(vsn []byte) bool {
	r, foreign := c.self.node, hasForeignTail(vsn)
	if c.p.Identity.On {
		key := c.credentialOf(vsn).key
		foreign = key != nil && !bytes.Equal(key, c.signing.own.Key)
	}
	return bytes.HasPrefix(vsn, r.vsn()) && !foreign && flagsOf(vsn)&^r.flags == 0
}

// addFlags notes that m has these flags, although its incarnation is the known one: the first
// copy of the news had lost its tail, or m has restarted with this library in place of v0.7.0.
func (c *Core) addFlags(now time.Time, m *member, flags uint8) {
	if flags&^m.node.flags == 0 || m.node.State != Alive || m.details().departure != nil {
		return
	}
	n := m.node.clone()
	n.flags |= flags
	c.notify(NoticeChanged, m, c.table.set(m, n, now))
	if !c.merging || m.news != nil { // the queue must know the new length of the news
		c.queueNewcomer(now, m, classAccusation, false)
	}
}

// ownFlags returns the flags that the settings ask for.
func (c *Core) ownFlags() (flags uint8) {
	if c.p.Seal2 {
		flags |= flagSeal2
	}
	if c.p.Wires > 0 && c.p.ProbeInterval > 0 && c.p.StreamPings && c.p.has(mechWires) {
		flags |= flagWires
	}
	if flags != 0 || c.p.Identity.On { // otherwise the record has no tail, like that of v0.7.0
		flags |= flagShort
	}
	return flags
}

// announceSealing tells the cluster if Params.Seal2 has changed.
func (c *Core) announceSealing(now time.Time) {
	if c.self == nil || c.self.node.Seal2() == c.p.Seal2 || c.leaving || !c.renew(0) {
		return
	}
	n := c.self.node.clone()
	n.flags ^= flagSeal2
	c.notify(NoticeChanged, c.self, c.table.set(c.self, n, now))
	c.announce(now)
}

// Seal2 reports whether the member has asked for encryption version 2.
func (r *Record) Seal2() bool { return r.flags&flagSeal2 != 0 }

// badVersions reports whether the lowest protocol version is 0 or above the highest, or the
// tail is too long.
func badVersions(vsn []byte) bool {
	return len(vsn) >= 3 && (vsn[0] == 0 || vsn[0] > vsn[1] || len(vsn) > versionsLen+maxTail)
}
