package heal

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/table"
)

// leaver is a member that has left. This node does not try to reach it, but remembers it: its host
// may only be rebooting, which takes longer than the member list keeps the member.
type leaver struct {
	name string
	at   time.Time
}

// The last maxLeavers leavers are remembered, each for leaverTime. Package serf lists a member that
// has left for the same time.
const (
	maxLeavers = 256
	leaverTime = 24 * time.Hour
)

// RecordLeaver is called when m is gone. It remembers m if it has left and not died.
func (h *Search) RecordLeaver(now time.Time, m *table.Member) {
	h.forgetLeaver(m.Name())
	if m.State() != swim.Left {
		return
	}
	// Make room by dropping a member that has rejoined, so that a rolling restart does not push out
	// one that is still missing.
	if len(h.left) == maxLeavers {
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

// Left returns the names of the members that have left within leaverTime, and are not back.
func (h *Search) Left(now time.Time) (names []string) {
	for _, l := range h.left {
		if now.Sub(l.at) < leaverTime && !h.isBack(l) {
			names = append(names, l.name)
		}
	}
	return names
}

// GoneAt returns when a member left or was declared dead, or zero if this node does not remember.
func (h *Search) GoneAt(name string) time.Time {
	if i := slices.IndexFunc(h.left, func(l leaver) bool { return l.name == name }); i >= 0 {
		return h.left[i].at
	}
	if l := h.named(name); l != nil {
		return l.since
	}
	return time.Time{}
}
