package service

import (
	"time"

	"github.com/swimguard/memberlist"
)

// peer is what the checks know about one replica, as seen from another. A large day checks
// 40,000 of them each second, so they are in a slice, and the lists are read only once.
type peer struct {
	node    *memberlist.Node // in Members at the last check, or nil
	hasKeys bool             // in ring at the last check

	listedHealthy bool // both were healthy at the last check, and the peer was listed
	gone          bool // removed after it began to stop

	failed, missing, outdated wait
	unlisted                  strikes
}

// peer returns what the checks know about another replica. The caller must hold world.mu.
func (r *replica) peer(other *replica) *peer {
	for len(r.peers) <= other.number {
		r.peers = append(r.peers, &peer{})
	}
	return r.peers[other.number]
}

// readLists notes what Members and ring say about the newest replica of each name.
func (w *world) readLists(at *replica) {
	for _, p := range at.peers {
		p.node, p.hasKeys = nil, false
	}
	for _, n := range at.list.Members() {
		at.peer(w.newest(n.Name)).node = n
	}
	for _, n := range at.shards.Snapshot().Members() {
		at.peer(w.newest(n.Name)).hasKeys = true
	}
}

// byNumber says for the number of each replica whether it is one of these.
func (w *world) byNumber(replicas []*replica) []bool {
	among := make([]bool, len(w.replicas))
	for _, r := range replicas {
		among[r.number] = true
	}
	return among
}

// wait is the time for which a promise has been open.
type wait struct {
	open  bool
	since time.Duration
}

// overdue is called each second. It reports whether the promise has been open for its limit,
// without a break.
func (w *wait) overdue(now time.Duration, open bool, limit time.Duration) bool {
	if !w.open {
		w.since = now
	}
	w.open = open
	return open && now-w.since >= limit
}

// strikes is for how many seconds more something has been wrong than right.
type strikes int

// lasts is called each second. It reports whether something is wrong, and has over 30 strikes.
func (s *strikes) lasts(wrong bool) bool {
	if wrong {
		*s++
	} else if *s > 0 {
		*s--
	}
	return wrong && *s > 30
}
