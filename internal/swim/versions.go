package swim

import (
	"bytes"
	"time"
)

// A member announces six version bytes, which users see. More may follow: the tail. Its first
// byte holds flags that say what the member can do beyond the protocol of v0.7.0.
//
// v0.7.0 passes a tail on in gossip, and loses it in push/pulls. This library does the same with
// a tail that it does not understand, except that its push/pulls keep flagWires.
const (
	versionsLen = 6
	maxTail     = 256

	flagWires = 32 // the member accepts wires
)

// tailOf returns the bytes behind the six versions.
func tailOf(vsn []byte) []byte { return vsn[min(len(vsn), versionsLen):] }

// announcesWires reports whether the version bytes have flagWires.
func announcesWires(vsn []byte) bool {
	return len(vsn) > versionsLen && vsn[versionsLen]&flagWires != 0
}

// Versions is room for the version bytes of one Record.
type Versions [versionsLen + 1]byte

// versions returns the version bytes of r, which may be in room.
func (r *Record) versions(room *Versions) []byte {
	if !r.wired {
		return r.vsn()
	}
	copy(room[:], r.vsn())
	room[versionsLen] = flagWires
	return room[:]
}

// versions returns the version bytes for gossip about m, which may be in room.
func (m *member) versions(room *Versions) []byte {
	if foreign := m.foreignVersions(); foreign != nil {
		return foreign
	}
	return m.node.versions(room)
}

// foreignVersions returns m's version bytes if their tail is more than flagWires, or nil.
func (m *member) foreignVersions() []byte {
	if m.extra == nil || m.extra.history == nil {
		return nil
	}
	return m.extra.history.versions
}

// keepForeignVersions remembers version bytes that m's Record has no room for.
func (m *member) keepForeignVersions(vsn []byte) {
	if tail := tailOf(vsn); len(tail) > 1 || len(tail) == 1 && tail[0] != flagWires {
		m.editHistory().versions = bytes.Clone(vsn)
	} else if m.foreignVersions() != nil {
		m.editHistory().versions = nil
	}
}

// matches reports whether vsn are the version bytes of r. They may have lost their tail.
func (r *Record) matches(vsn []byte) bool {
	return bytes.Equal(vsn, r.vsn()) || bytes.Equal(vsn, r.versions(new(Versions)))
}

// addWires notes that m accepts wires, although its incarnation is the known one: the first
// copy of the news had lost its tail, or m has restarted with this library in place of v0.7.0.
func (c *Core) addWires(now time.Time, m *member) {
	if m.node.wired || m.node.State != Alive || m.details().departure != nil {
		return
	}
	n := m.node.clone()
	n.wired = true
	c.notify(NoticeChanged, m, c.table.set(m, n, now))
	if !c.merging || m.news != nil { // the queue must know the new length of the news
		c.queueNewcomer(now, m)
	}
}
