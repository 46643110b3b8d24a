package core

import (
	"time"

	"github.com/swimguard/memberlist/view/internal/state"
)

// Rights is what a member may do, as of one step. It never changes, so other goroutines may read it.
type Rights struct {
	Epoch uint64
	State *state.State // the newest
	Until Time         // the lease ends when either clock reaches this

	boot  uint64
	views []*state.State // all that a member with a lease may still use; none if this member holds nothing
}

// Holds reports whether this member has the key at that time, and no other member has.
func (r *Rights) Holds(key string, now Time) (token uint64, ok bool) {
	if now.Mono >= r.Until.Mono || now.Wall >= r.Until.Wall || !ownsInAll(r.views, key, r.boot) {
		return 0, false
	}
	return r.Epoch + r.State.Number, true
}

func ownsInAll(views []*state.State, key string, boot uint64) bool {
	for _, s := range views {
		if owner := s.Owner(key); owner == nil || owner.Boot != boot {
			return false
		}
	}
	return len(views) > 0
}

// Rights returns the rights of this member. The caller must publish them before it sends the messages of this step.
func (c *Core) Rights() Rights {
	m := &c.member
	left := m.leaseEnd - m.clock()
	return Rights{c.epoch, m.newest(), Time{c.now - origin + left, c.wall + left}, c.self.Boot, m.inUse()}
}

// inUse returns the views from the settled one on. A member holds the keys that it owns in all of them.
func (m *member) inUse() []*state.State {
	if !m.leased() || m.leaving || m.views[0].Number > m.settled {
		return nil
	}
	return m.views
}

// hold is a job of the program that relies on a key. The key moves only after the job has ended, or the lease.
type hold struct {
	view    uint64        // the last in which the job was allowed to run
	revoked time.Duration // when the job was told to end, or 0
}

// Acquire begins a job, if this member holds the key and has no job for it.
func (c *Core) Acquire(key string) (token uint64, ok bool) {
	m := &c.member
	if m.holds[key] != nil || !m.mayWork() || !ownsInAll(m.inUse(), key, c.self.Boot) {
		return 0, false
	}
	m.holds[key] = &hold{view: m.newest().Number}
	return c.epoch + m.newest().Number, true
}

// Release ends a job.
func (c *Core) Release(key string) {
	m := &c.member
	if m.holds[key].revoked > 0 {
		if m.ending--; m.ending == 0 {
			m.renewNow() // other members wait for this news
		}
	}
	delete(m.holds, key)
}

// Lost reports whether the job for this key is revoked.
func (c *Core) Lost(key string) bool { return c.member.holds[key].revoked > 0 }

// Revoked returns the keys whose jobs must end, each once.
func (c *Core) Revoked() (keys []string) {
	keys, c.member.revoked = c.member.revoked, nil
	return keys
}

// Leave ends all jobs, and then gives up the lease, the place in the view and the seat.
func (c *Core) Leave() {
	c.member.leaving = true
	c.member.renewNow()
	c.member.review()
}

// Progress changes whenever a caller that waits for a key, a view, Leave or Found should look again.
type Progress struct {
	Leaving, Left, InView bool

	state              *state.State
	settled, foundings uint64
	mayWork            bool
}

// Progress returns the present value.
func (c *Core) Progress() Progress {
	m := &c.member
	return Progress{m.leaving, m.left(), m.record != nil, m.newest(), m.settled, c.founder.ended, m.mayWork()}
}

// left reports whether this member has neither a place nor a seat. The last members to leave keep their seats, because
// nobody could take them. They stay a moment, for those that have missed the empty view or are about to join.
func (m *member) left() bool {
	if !m.resigned() || m.record != nil {
		return false
	}
	empty := m.newest().Rev == m.outline.Rev && len(m.newest().Members) == 0
	return !m.outline.Seated(m.self.Disk) || empty && (len(m.peers) == 1 || m.reached(m.viewAt+m.outline.Lease/4))
}

// resigned reports whether this member needs no lease any more.
func (m *member) resigned() bool { return m.leaving && len(m.holds) == 0 }

// mayWork leaves jobs the last tenth of the lease to end in.
func (m *member) mayWork() bool { return !m.reached(m.leaseEnd - m.newest().Lease/10) }

// acked returns the oldest view on which this member still acts. With a job that does not end it acknowledges
// none, so that it is expelled and another member runs the job.
func (m *member) acked() uint64 {
	number := m.newest().Number
	for _, h := range m.holds {
		if number = min(number, h.view); h.revoked > 0 && m.clock()-h.revoked > m.outline.Lease {
			return 0
		}
	}
	return number
}

// expire ends the jobs and the lease when their time is up.
func (m *member) expire() {
	if !m.leased() || m.mayWork() && !m.resigned() {
		return
	}
	if m.ending < len(m.holds) {
		m.review()
	}
	if m.resigned() {
		m.leaseEnd = 0
	} else if m.reached(m.leaseEnd) {
		m.leaseEnd = 0
		m.note(Note{Kind: Lapsed})
	}
}

// review carries each job over to the newest view, or revokes it.
func (m *member) review() {
	for key, h := range m.holds {
		if h.revoked == 0 && m.mayWork() && ownsInAll(m.inUse(), key, m.self.Boot) {
			h.view = m.newest().Number
		} else {
			m.revoke(key, h)
		}
	}
}

func (m *member) revoke(key string, h *hold) {
	if h.revoked == 0 {
		h.revoked, m.ending, m.revoked = m.clock(), m.ending+1, append(m.revoked, key)
	}
}

// Lease returns the length of a lease in this group.
func (c *Core) Lease() time.Duration { return c.outline.Lease }
