package core

import (
	"fmt"
	"slices"

	"github.com/swimguard/memberlist/view/internal/state"
)

// The breaches of the guarantees.
const (
	twoViews   = "two views with one number"
	viewFell   = "a member's view fell"
	twoHolders = "two holders"
	twoJobs    = "two jobs that obey their lease"
	tokenFell  = "a new holder's token did not rise"
	twoEpochs  = "holders of two epochs"
	unwilling  = "a holder on standby"
	raftFailed = "Raft has failed"
)

// checker checks the guarantees after each step. A member gains a key only in a step, so it finds each overlap, however short.
type checker struct {
	keys     []string
	strict   bool // a breach fails the test at once
	breaches map[string]int

	views     map[[2]uint64]*state.State // by epoch and number
	holders   map[string][]*host         // all that have held the key
	last      map[keyOfEpoch]holder
	notes     map[EventKind]int
	leaders   int
	unleased  int // jobs whose lease ended
	cutDrains int // jobs whose lease ended during a planned handover
	overlaps  int // jobs that began beside another one, also beside one without a lease
}

type keyOfEpoch struct {
	key   string
	epoch uint64
}

type holder struct {
	*host
	token uint64
}

func newChecker() checker {
	return checker{keys: []string{state.Leadership, "a", "b", "c", "d", "e", "f", "g"}, breaches: map[string]int{},
		views: map[[2]uint64]*state.State{}, holders: map[string][]*host{}, last: map[keyOfEpoch]holder{}, notes: map[EventKind]int{}}
}

func (w *world) breach(what string) {
	w.breaches[what]++
	if w.strict {
		w.t.Fatalf("a guarantee is broken: %s\n%s", what, w.dump())
	}
}

func (w *world) check(h *host) {
	notes, _ := h.Events()
	for _, n := range notes {
		w.notes[n.Kind]++
		if n.Kind == RaftFailed {
			w.breach(fmt.Sprint(raftFailed, ": ", n.Err))
		}
	}
	old, r := h.published, h.Rights()
	if !w.inLease(h) { // no rule can keep these jobs from running twice
		clear(h.working)
	}
	h.published = r
	if r.State != old.State && r.State.Number > 0 {
		id := [2]uint64{r.Epoch, r.State.Number}
		if s := w.views[id]; s != nil && (s.LeaderName() != r.State.LeaderName() || !slices.EqualFunc(s.Members, r.State.Members, func(a, b *state.Member) bool { return a.Boot == b.Boot && a.Standby == b.Standby })) {
			w.breach(twoViews)
		}
		w.views[id] = r.State
		if r.Epoch == old.Epoch && r.State.Offset < old.State.Offset || r.Epoch+r.State.Number < old.Epoch+old.State.Number {
			w.breach(viewFell)
		}
	}
	if h.dead || r.Until.Mono <= old.Until.Mono && slices.Equal(r.views, old.views) && slices.Equal(r.settled.Draining, old.settled.Draining) {
		return
	}
	for _, key := range w.keys {
		if token, ok := r.Holds(key, w.clock(h)); ok {
			w.checkHolder(h, key, token)
		}
	}
}

func (w *world) checkHolder(h *host, key string, token uint64) {
	if h.member.standby || h.member.record.Standby {
		w.breach(unwilling)
	}
	if w.jobs {
		if _, ok := h.Acquire(key); ok {
			h.working[key] = true
			w.beginJob(h, key)
			w.overlaps += count(w.hosts, func(other *host) bool { return other != h && other.member.holds[key] != nil })
		}
	}
	for _, other := range w.holders[key] {
		if other != h && w.acts(other, key) {
			w.breach(map[bool]string{true: twoHolders, false: twoEpochs}[other.epoch == h.epoch])
		}
	}
	if !slices.Contains(w.holders[key], h) {
		w.holders[key] = append(w.holders[key], h)
	}
	if last := w.last[keyOfEpoch{key, h.epoch}]; last.host != h {
		if token <= last.token {
			w.breach(tokenFell)
		}
		if key == state.Leadership {
			w.leaders++
		}
	}
	if last := w.last[keyOfEpoch{key, 0}]; last.host != h && token <= last.token && w.breaches[tokenFell] == 0 {
		w.breach(twoEpochs)
	}
	w.last[keyOfEpoch{key, h.epoch}], w.last[keyOfEpoch{key, 0}] = holder{h, token}, holder{h, token}
}

// acts reports whether Owns is true on a member, or whether it runs a job for the key within its lease.
func (w *world) acts(h *host, key string) bool {
	_, holds := h.published.Holds(key, w.clock(h))
	return !h.dead && (holds || h.working[key] && w.inLease(h))
}

func (w *world) inLease(h *host) bool {
	now := w.clock(h)
	return now.Mono < h.published.Until.Mono && now.Wall < h.published.Until.Wall
}
