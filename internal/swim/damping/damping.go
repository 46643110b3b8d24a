// Package damping implements flap damping. It protects programs from a flapping member, one that
// keeps failing and returning. After its return such a member is held: hidden from users until it
// has stayed alive for some time, which grows with each failure.
//
//	shown      ■■■■■■     ■■■■■■     ■■■■■■                            ■■■■■■
//	alive      ■■■■■■     ■■■■■■     ■■■■■■     ▒▒▒▒▒▒     ▒▒▒▒▒▒▒▒▒▒▒▒▒■■■■■
//	deaths         1          2          3          4
//	returns              at once    at once    held 30 s   held 60 s, stays
package damping

import (
	"math"
	"time"

	"github.com/swimguard/memberlist/internal/deadline"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/table"
)

// A member's penalty measures how often it has died recently. Each death adds one point, and the
// penalty halves every flapHalfLife. Above flapLimit, a member that returns is hidden from users
// for a while.
const (
	flapHalfLife = 5 * time.Minute
	flapLimit    = 2.2 // allows two deaths, plus what is left of the penalty for older ones

	// A proven crash (the port refuses connections) is no false positive, so it adds only
	// crashPenalty. It then takes at least seven crashes before a returning member is hidden.
	// Crashes never raise the penalty above firstHoldPenalty, because an operator is waiting for
	// the member.
	crashPenalty     = 1.0 / 3
	firstHoldPenalty = 3 // at this penalty, a returning member is hidden for FlapHold

	// Members are not blamed for dying together, because the cause is then the network or this
	// node. So within flapTogether, only the first deaths add a penalty: one per flapShare members,
	// but at least two. If half of the members or more are dead, those penalties are taken back
	// too.
	flapTogether = 30 * time.Second
	flapShare    = 8

	// maxFlaps is how many names can have a penalty. Each takes about 150 bytes. A penalty outlives
	// the member's entry in the member list.
	maxFlaps = 1024
)

// Flap records how often the member of one name has died recently, as a decaying penalty. T is the
// type of the timer's Value, which the core sets.
type Flap[T any] struct {
	Name    string
	penalty float64          // the value just after the last death that added to it
	before  float64          // the value just before that death
	at      time.Time        // the time of that death
	quick   uint32           // incarnation at that death, if fast crash detection found it
	Timer   deadline.Item[T] // scheduled while the member is hidden from users
}

// deathBurst counts the different members that have died within a short time, starting at since.
type deathBurst struct {
	since  time.Time
	deaths int
	half   bool // half of the members were dead at the last death
}

// penaltyAt returns the penalty after its decay up to now.
func (f *Flap[T]) penaltyAt(now time.Time) float64 {
	return f.penalty * math.Exp2(-now.Sub(f.at).Seconds()/flapHalfLife.Seconds())
}

// Penalties holds the flap penalties of all members at one node.
type Penalties[T any] struct {
	p     *swim.Params
	table *table.Table        // only read
	flaps map[string]*Flap[T] // by name, for members that have died recently
	burst deathBurst
}

// New returns Penalties in which no member has a penalty.
func New[T any](p *swim.Params, members *table.Table) Penalties[T] {
	return Penalties[T]{p: p, table: members, flaps: map[string]*Flap[T]{}}
}

// Of returns the Flap of a name, or nil if it has no penalty.
func (d *Penalties[T]) Of(name string) *Flap[T] { return d.flaps[name] }

// Penalty returns the current penalty of a name, or 0.
func (d *Penalties[T]) Penalty(now time.Time, name string) float64 {
	if f := d.flaps[name]; f != nil {
		return f.penaltyAt(now)
	}
	return 0
}

// Held returns the names of the members that are hidden from users for flapping.
func (d *Penalties[T]) Held() (names []string) {
	for name, f := range d.flaps {
		if f.Timer.Scheduled() {
			names = append(names, name)
		}
	}
	return names
}

// HeldUntil returns until when a flapping member is hidden from users, or zero if it is not.
func (d *Penalties[T]) HeldUntil(name string) time.Time {
	if f := d.flaps[name]; f != nil && f.Timer.Scheduled() {
		return f.Timer.At()
	}
	return time.Time{}
}

// lostHalf reports whether half of the members or more are dead at the same time, or soon will be
// because this node is isolated. It is then more likely that this node was cut off than that all of
// them flap. In a cluster of two, every death qualifies.
func (d *Penalties[T]) lostHalf(isolated bool) bool {
	dead := d.table.Count(swim.Dead)
	return 2*dead >= d.table.Live()+dead || isolated
}

// excuse takes back the penalty for the last death of every member that is dead now.
func (d *Penalties[T]) excuse() {
	for _, f := range d.flaps {
		if m := d.table.Named(f.Name); m != nil && m.State() == swim.Dead {
			f.penalty = f.before
		}
	}
}

// Died raises the penalty of a member that has just died. The caller must have stopped its
// Flap.Timer. crashed means that the crash is proved. isolated means that this node receives
// nothing.
func (d *Penalties[T]) Died(now time.Time, name string, crashed, isolated bool) {
	if !d.p.Has(swim.MechDamping) || d.p.FlapHold == 0 {
		d.Forgive(name)
		return
	}
	f := d.flaps[name]
	before := d.burst.half
	d.burst.half = d.lostHalf(isolated)
	if d.burst.half {
		if !before {
			d.excuse()
		}
		return
	}
	if now.Sub(d.burst.since) >= flapTogether {
		d.burst = deathBurst{since: now}
	}
	if f == nil || f.at.Before(d.burst.since) {
		d.burst.deaths++
	}
	if d.burst.deaths > max(2, d.table.Len()/flapShare) {
		return
	}
	if f == nil {
		if len(d.flaps) >= maxFlaps && !d.forgiveOne(now) {
			return
		}
		f = &Flap[T]{Name: name}
		d.flaps[name] = f
	}
	f.before = f.penaltyAt(now)
	f.penalty = f.before + 1
	f.at = now
	if crashed {
		f.penalty = min(f.before+crashPenalty, max(f.before, firstHoldPenalty))
	}
}

// DiedByCrashCheck is called after Died if fast crash detection has declared the member dead,
// sooner than any suspicion would have expired. It stores the incarnation for Returned.
func (d *Penalties[T]) DiedByCrashCheck(now time.Time, name string, incarnation uint32) {
	if f := d.flaps[name]; f != nil && f.at.Equal(now) {
		f.quick = incarnation
	}
}

// Returned returns how long to hide a member from users that has just come back at that
// incarnation.
//
// If fast crash detection declared it dead and the same process returns, that was a mistake, so the
// penalty is taken back. The process is the same if its incarnation has risen, but by less than
// swim.SuccessorStep.
func (d *Penalties[T]) Returned(now time.Time, f *Flap[T], incarnation uint32) (hold time.Duration) {
	if f.quick != 0 && incarnation > f.quick && incarnation-f.quick < swim.SuccessorStep {
		f.penalty = f.before
	}
	f.quick = 0
	return d.holdFor(f.penaltyAt(now))
}

// HoldAgain returns how much longer to hide a flapping member that is suspect when it is due to be
// listed again.
func (d *Penalties[T]) HoldAgain(now time.Time, f *Flap[T]) time.Duration {
	return max(d.p.FlapHold, d.holdFor(f.penaltyAt(now)))
}

// Forgive drops the penalty of a name. That member must no longer be hidden for flapping.
func (d *Penalties[T]) Forgive(name string) { delete(d.flaps, name) }

// forgiveOne makes room for another name by dropping the smallest penalty. It skips members that
// are hidden for flapping, and returns false if all are.
func (d *Penalties[T]) forgiveOne(now time.Time) bool {
	var least *Flap[T]
	for _, f := range d.flaps {
		if f.Timer.Scheduled() {
			continue
		}
		if least == nil || f.forgivenBefore(now, least) {
			least = f
		}
	}
	if least == nil {
		return false
	}
	delete(d.flaps, least.Name)
	return true
}

// forgivenBefore reports whether f has a smaller penalty than other. The name breaks a tie, so that
// the result does not depend on map order.
func (f *Flap[T]) forgivenBefore(now time.Time, other *Flap[T]) bool {
	own := f.penaltyAt(now)
	others := other.penaltyAt(now)
	if own == others {
		return f.Name < other.Name
	}
	return own < others
}

// holdFor returns how long a returning member with this penalty is hidden from users: FlapHold at
// first, and twice as long with each further death.
func (d *Penalties[T]) holdFor(penalty float64) time.Duration {
	if penalty <= flapLimit {
		return 0
	}
	times := math.Exp2(math.Round(penalty) - firstHoldPenalty)
	return time.Duration(float64(d.p.FlapHold) * max(1, min(times, float64(d.p.FlapHoldMult))))
}

// Check adds a violation to broken if too many names have a penalty.
func (d *Penalties[T]) Check(broken *swim.Violations) {
	if len(d.flaps) > maxFlaps {
		broken.Add("%d names have a penalty", len(d.flaps))
	}
}
