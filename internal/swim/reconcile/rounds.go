package reconcile

import (
	"math"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

// This file decides when this node begins a push/pull, and of which kind.
//
// Regular rounds come as often as in v0.7.0, and carry the user state. A small table is sent whole in them, and a
// larger one is compared. Extra rounds lie between them, and only compare. They take place after gossip
// has cut updates short. Checksums always differ then, and swim.FlagShort promises these rounds:
//
//	regular   ●                                   ●
//	extra           ○     ○     ○           ○           ○
//	                            └ expensive ┘
//
// A regular round can also be brought forward: after a join, a pause or a storm. The user state still travels once in
// a PushPullInterval at most, because programs count on gossip being much quicker than their state. Serf is one: if
// its state overtakes the gossip about a leave, it reports the member as failed. WantUserState and UserStateSyncDue make exceptions.
//
// The more a round has cost, the longer the next extra one waits. So the rounds never cost more than whole tables
// would, even if a difference stays, as it does when only some members refuse a node.

// rounds is what the next push/pull depends on. Times count from the epoch of the table.
type rounds struct {
	regular  time.Duration // when the next regular round is due
	rested   time.Duration // no extra round begins earlier
	userDue  time.Duration // no round carries the user state earlier
	cost     int32         // symbols and states of the round in progress
	differed uint8         // elements in the last difference, maxFirstSymbols at most
	wholes   uint8         // hellos in a row that were answered with a table, wholesEnough at most
	skipped  uint8         // regular rounds in a row that have sent no hello because wholes is at wholesEnough

	expedited [speeds]uint8 // the rounds of each pace that are still to come

	joined bool  // the exchange that follows a join has been planned
	open   int32 // push/pulls of the round in progress
	extra  bool  // the round that is due or in progress is an extra one
}

// Speed says how soon, and of which kind, the rounds are that Hurry asks for.
type Speed uint8

const (
	Steady        Speed = iota // extra rounds, because gossip has cut updates short and some members may miss it
	Fast                       // extra rounds haste times as often, because programs wait until all members know each other
	massJoinSpeed              // regular rounds at once, with whole tables, which bring keys too: see Storm
	speeds
)

// rounds returns how many rounds Hurry asks for.
func (p Speed) rounds() uint8 {
	if p == massJoinSpeed {
		return massJoinPulls
	}
	return extraRounds
}

const (
	// At the Steady pace there are extraRounds extra rounds in each PushPullInterval.
	extraRounds = 3

	// During a mass start, extra rounds come haste times as often, and may cost haste times as much.
	speedup = 10

	// An extra round comes early by a random time, up to its pause divided by extraJitter. Members
	// that want a round because of the same update must not all begin together.
	extraJitter = 4

	// After wholesEnough members in a row have answered with their tables, only every helloEvery-th round tries to compare.
	wholesEnough = 3
	helloEvery   = 4
)

// Begin returns what the push/pulls of the round that is due are like, and with how many members.
// lacksKeys says that this node does not know the key of each member that is present. Keys are no part of a view,
// so it needs a whole table then.
func (r *Reconciler) Begin(now time.Time, lacksKeys bool) (d swim.Dial, members int) {
	d = swim.Dial{Kind: swim.DialPushPull, DeltaSync: true}
	r.count(Steady)
	r.count(Fast)
	if r.extra {
		return d, 1
	}
	mayDeltaSync := r.triesHello()
	needsKeys := r.p.Identity.On && (r.wants(massJoinSpeed) || lacksKeys)
	d.DeltaSync = mayDeltaSync && r.UsesDeltaSync() && !needsKeys
	if at := now.Sub(r.table.Epoch()); at >= r.userDue {
		d.User = true
		r.userDue = at + r.p.PushPullInterval
	}
	r.count(massJoinSpeed)
	r.table.TrimSketch()
	r.forgetTombstones(now)
	return d, max(1, r.p.PushPullNodes)
}

// Extra reports whether the round that is due or in progress is an extra one.
func (r *Reconciler) Extra() bool { return r.extra }

// Opened counts a push/pull of the round.
func (r *Reconciler) Opened() { r.open++ }

// Closed counts the end of one, and returns how many are left.
func (r *Reconciler) Closed() int {
	r.open--
	return int(r.open)
}

// UsesDeltaSync reports whether this node compares its table at all.
func (r *Reconciler) UsesDeltaSync() bool {
	return r.table.Live() > swim.FewMembers || r.p.AlwaysCompare
}

// triesHello reports whether the regular round that begins may be a comparison, after the answers to the last ones.
func (r *Reconciler) triesHello() bool {
	if r.wholes == wholesEnough && r.skipped < helloEvery-1 {
		r.skipped++
		return false
	}
	r.skipped = 0
	return true
}

// DeltaSyncEnded handles the end of a Comparison that this node has begun.
func (r *Reconciler) DeltaSyncEnded(x *DeltaSync) {
	switch x.Ended {
	case swim.Synced:
		r.wholes = 0
		r.differed = uint8(min(x.elements, maxFirstSymbols))
		r.cost += int32(x.symbols + 2*x.Differences)
	case swim.TooDifferent:
		r.wholes = 0
		r.cost = int32(r.table.Len()) // whole tables follow
	case swim.WholeTable:
		r.wholes = min(r.wholes+1, wholesEnough)
	}
}

// Interval returns the time between two regular rounds. Each doubling beyond FewMembers adds one interval.
func (r *Reconciler) Interval() time.Duration {
	n := r.table.Len()
	if n <= swim.FewMembers {
		return r.p.PushPullInterval
	}
	times := math.Ceil(math.Log2(float64(n))-math.Log2(swim.FewMembers)) + 1
	return time.Duration(times) * r.p.PushPullInterval
}

// Ended follows the end of a round, and returns when the next regular one is due.
func (r *Reconciler) Ended(now time.Time) time.Time {
	interval := r.Interval()
	share := min(1, float64(r.cost)/float64(max(1, r.table.Len())))
	if r.wants(Fast) {
		share /= speedup
	}
	r.cost = 0
	r.rested = now.Sub(r.table.Epoch()) + time.Duration(share*float64(interval))
	if r.extra {
		return r.table.Epoch().Add(r.regular)
	}
	return now.Add(interval)
}

// Regular makes the next round a regular one, at that time.
func (r *Reconciler) Regular(due time.Time) {
	r.regular = due.Sub(r.table.Epoch())
	r.extra = false
}

// Expedite asks for rounds before the next regular one, and Sooner plans them. Each pace keeps its own count, because a
// lasting request for a slow pace must neither end a quicker one nor prolong it.
func (r *Reconciler) Expedite(now time.Time, speed Speed) {
	becomesFast := speed == Fast && !r.wants(Fast)
	if at := now.Sub(r.table.Epoch()); becomesFast && r.rested > at {
		r.rested = at + (r.rested-at)/speedup
	}
	r.expedited[speed] = speed.rounds()
}

func (r *Reconciler) wants(speed Speed) bool { return r.expedited[speed] > 0 }
func (r *Reconciler) count(speed Speed)      { r.expedited[speed] = max(r.expedited[speed], 1) - 1 }

// Sooner returns the time of a round before the one at next, if one is wanted and there is time for it.
func (r *Reconciler) Sooner(now, next time.Time) (due time.Time, ok bool) {
	if r.wants(massJoinSpeed) && next.After(now.Add(2*massJoinDelay)) {
		due = now.Add(massJoinDelay + swim.RandomUpTo(r.rng, massJoinDelay))
		r.Regular(due)
		return due, true
	}
	return r.planExtra(now, next)
}

// planExtra is Sooner for an extra round.
func (r *Reconciler) planExtra(now, next time.Time) (due time.Time, ok bool) {
	if r.wholes > 0 || !r.UsesDeltaSync() {
		return due, false
	}
	if !r.wants(Steady) && !r.wants(Fast) {
		return due, false
	}
	interval := r.p.PushPullInterval / extraRounds
	if r.wants(Fast) {
		interval /= speedup
	}
	due = swim.MaxTime(now.Add(interval), r.table.Epoch().Add(r.rested))
	if !due.Before(next) {
		return due, false
	}
	if !r.extra {
		r.regular = next.Sub(r.table.Epoch())
		r.extra = true
	}
	return due.Add(-swim.RandomUpTo(r.rng, interval/extraJitter)), true
}

// AfterJoin returns the time for a second exchange, with any member, soon after the first one that
// brought members. Updates that were spreading during the join were not sent to this node, and
// older members send no checksums that would show it: see
// TestUpdatesArriveBesideMembersWithoutChecksums. ok is true only once.
func (r *Reconciler) AfterJoin(now time.Time) (due time.Time, ok bool) {
	if r.joined {
		return due, false
	}
	r.joined = true
	r.userDue = now.Sub(r.table.Epoch()) + r.p.PushPullInterval // the join has brought the user state
	return r.Soon(now), true
}

// Soon returns the time for the exchange after a join or a return.
func (r *Reconciler) Soon(now time.Time) time.Time {
	return now.Add(joinSyncDelay + swim.RandomUpTo(r.rng, joinSyncDelay))
}

// WantUserState lets the next regular round carry the user state, because the last ones have reached nobody.
func (r *Reconciler) WantUserState() { r.userDue = 0 }

// InMassJoin reports whether the rounds that Storm has asked for are still to come.
func (r *Reconciler) InMassJoin() bool { return r.wants(massJoinSpeed) }

// joinSyncDelay is the shortest time between the two exchanges. The longest is twice that.
const joinSyncDelay = time.Second

// Keys make the update about a newcomer two to four times as long, and they do not compress. So in a join storm
// gossip sends that update only a few times, and push/pulls fetch the rest: they carry just the keys that are missing.

const (
	// A storm begins when the gossip queue has updates about 1/massJoinShare of the members, and about massJoinUpdates
	// members or more. Below that, a push/pull would cost more than it saves.
	massJoinShare   = 8
	massJoinUpdates = 8

	// MassJoinTransmits is how often the update about a newcomer is sent in a storm.
	MassJoinTransmits = 3

	// massJoinPulls push/pulls follow a storm, each after massJoinDelay to twice that. One is not enough, because
	// the other member may have missed the same updates.
	massJoinPulls = 2
	massJoinDelay = 100 * time.Millisecond
)

// DetectMassJoin reports whether many members join at once. If so, it asks for push/pulls. waiting is the length of the gossip queue.
func (r *Reconciler) DetectMassJoin(now time.Time, waiting int) bool {
	lasts := r.expedited[massJoinSpeed] == massJoinPulls // until the first push/pull, even if the queue is short for a moment
	massJoin := lasts || waiting >= max(massJoinUpdates, r.table.Len()/massJoinShare)
	if r.p.PushPullInterval <= 0 || !massJoin {
		return false
	}
	r.Expedite(now, massJoinSpeed)
	return true
}
