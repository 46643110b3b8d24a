package heal

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/table"
)

// leaver is a member that has left. This node does not look for it, but its host may only be rebooting, which
// takes longer than the table keeps the member.
type leaver struct {
	name string
	at   time.Time
}

// The last maxLeavers count, each for leaverTime. Package serf lists a member that has left for as long.
const (
	maxLeavers = 256
	leaverTime = 24 * time.Hour
)

// RecordLeaver remembers m, which is gone, if it has left.
func (h *Search) RecordLeaver(now time.Time, m *table.Member) {
	h.forgetLeaver(m.Name())
	if m.State() != swim.Left {
		return
	}
	if len(h.left) == maxLeavers { // in a rolling restart, those that are back must not displace one that is not
		h.left = dropOldest(h.left, h.isBack)
	}
	h.left = append(h.left, leaver{m.Name(), now})
}

func (h *Search) forgetLeaver(name string) {
	h.left = slices.DeleteFunc(h.left, func(l leaver) bool { return l.name == name })
}

func (h *Search) isBack(l leaver) bool {
	m := h.table.Peek(l.name)
	return m != nil && !m.Gone()
}

// Left returns the names of the members that have left lately, and are not back.
func (h *Search) Left(now time.Time) (names []string) {
	for _, l := range h.left {
		if now.Sub(l.at) < leaverTime && !h.isBack(l) {
			names = append(names, l.name)
		}
	}
	return names
}

// GoneAt returns when a member has left or was lost. It is zero if this node does not remember that.
func (h *Search) GoneAt(name string) time.Time {
	if i := slices.IndexFunc(h.left, func(l leaver) bool { return l.name == name }); i >= 0 {
		return h.left[i].at
	}
	if l := h.named(name); l != nil {
		return l.since
	}
	return time.Time{}
}
