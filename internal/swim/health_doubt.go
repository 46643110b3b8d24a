package swim

import (
	"slices"
	"time"
)

// A node that doubts its own judgement withholds most accusations. It doubts when
// its probes fail one after the other, whichever member it probes. An answered probe ends
// this doubt. It also doubts when the members that it accuses refute one after the other.
// The death of one of them ends this doubt. Other members' accusations count as always.
//
//	probes     ✓✗✗✗✗✗✗✗✗✗✗✗✗✗✗✗✗…
//	accused      !!!!!!       !       !      one in doubtPace intervals, for doubtFor
//
// A mass failure alone is no reason to doubt. When a fifth of a cluster crashes, four of
// five probes still succeed. In one half of a partition it is one of two.
const (
	// This node doubts after doubtFailures failed probes in a row, or after
	// doubtRefutations refuted accusations in a row, the last one within doubtWindow.
	doubtFailures    = 7
	doubtRefutations = 3
	doubtWindow      = time.Minute

	// In doubt it accuses one member in doubtPace probe intervals. After doubtFor it
	// accuses as usual, because the other members may really be gone.
	doubtPace = 8
	doubtFor  = time.Minute
)

// doubt counts the failed probes and the refuted accusations of this node.
type doubt struct {
	failed      int // probes that failed since the last one that was answered
	refutations int // accusations refuted since one of them ended with a death
	lastRefuted time.Time
	lastRefuter *member
	anyRefuted  time.Time // when a suspect last refuted the accusation of any member
	since       time.Time // when the doubt began, or zero
	accused     time.Time // when this node last accused a member in spite of the doubt
}

// doubtful reports whether there is a reason to doubt.
func (d *doubt) doubtful(now time.Time) bool {
	return d.failed >= doubtFailures || d.refutations >= doubtRefutations && now.Sub(d.lastRefuted) < doubtWindow
}

// withhold decides whether this node accuses m, which has failed a probe. It returns true
// if this node is in doubt and must not accuse m.
func (c *Core) withhold(now time.Time, m *member) bool {
	d := &c.doubt
	if !c.p.has(mechDoubt) || c.hearing.deaf() {
		return false // a node that was deaf for deafFor has waited long enough
	}
	if !d.doubtful(now) {
		d.since = time.Time{}
		return false
	}
	if d.since.IsZero() {
		d.since = now
		c.trace(TraceEvent{Kind: TraceDoubtful})
	}
	if sp := m.details().suspicion; sp != nil && sp.accusedBy(c.p.Name) {
		return false // m is accused already, so this must not use up the next accusation
	}
	if now.Sub(d.since) > doubtFor || now.Sub(d.accused) >= doubtPace*c.p.ProbeInterval {
		d.accused = now
		return false
	}
	c.trace(TraceEvent{Kind: TraceWithheld, Node: m.node.Name})
	c.note(now, m, Evidence{Kind: EvidenceWithheld})
	return true
}

// accusationEnded notes how the suspicion of m has ended, if there is one.
func (c *Core) accusationEnded(now time.Time, m *member, died bool) {
	sp := m.details().suspicion
	if sp != nil && !died && len(sp.witnesses) == 0 { // with witnesses it is a restart
		c.doubt.anyRefuted = now
	}
	switch {
	case sp == nil || sp.accuser != c.p.Name:
	case died:
		c.doubt.refutations, c.doubt.lastRefuter = 0, nil
	case slices.Contains(sp.witnesses, c.p.Name):
		// This node saw the process end, so the refutation is probably that of a new one.
	case !sp.ownProbe:
		// The accusation may have been forged in the name of this node.
	case m != c.doubt.lastRefuter: // a member that refutes twice in a row is probably at fault itself
		c.doubt.refutations++
		c.doubt.lastRefuted, c.doubt.lastRefuter = now, m
	}
}

// Doubtful reports whether this node keeps accusations to itself.
func (c *Core) Doubtful(now time.Time) bool {
	return c.p.has(mechDoubt) && c.doubt.doubtful(now) && !c.doubt.since.IsZero() && now.Sub(c.doubt.since) <= doubtFor
}
