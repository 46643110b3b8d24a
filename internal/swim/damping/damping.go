// Package damping decides how long a member that keeps failing is hidden from users. Such a member flaps. After
// its return it is held: hidden until it has stayed for some time, which grows with each failure.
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

// Each death adds one point to the member's penalty. The penalty halves every
// flapHalfLife. A member with a penalty of at most flapLimit is shown at once.
const (
	flapHalfLife = 5 * time.Minute
	flapLimit    = 2.2 // two deaths, and what is left of older ones

	// A crash with a refused stream adds less than a point, because it is no mistake of the
	// failure detector. So a member is held after its seventh crash at the earliest. Crashes do not
	// raise the penalty above firstHoldPenalty, because an operator waits for the repaired member.
	crashPenalty     = 1.0 / 3
	firstHoldPenalty = 3 // the penalty for which a member is held for FlapHold

	// If many members die together, the reason is the network or this node, and their
	// deaths are not counted. That applies to more than two, and more than one in flapShare
	// members, within flapTogether. If this node loses half of the members or more, even
	// the first of these deaths does not count: see lostHalf.
	flapTogether = 30 * time.Second
	flapShare    = 8

	// maxFlaps is how many names can have a penalty. Each takes about 150 bytes. A penalty
	// outlives the member's entry in the table.
	maxFlaps = 1024
)

// Flap is the penalty of a name. T is the type of the timer's Value, which the core sets.
type Flap[T any] struct {
	Name    string
	penalty float64          // at the time of the last death that counts
	before  float64          // what penalty was just before that death
	at      time.Time        // of that death
	quick   uint32           // the incarnation of that death if only wires have caused the verdict; otherwise 0
	Timer   deadline.Item[T] // the core schedules it while the member is held
}

// deathBurst counts the members that have died since a moment, each once.
type deathBurst struct {
	since  time.Time
	deaths int
	half   bool // half of the members were dead at the last death
}

// penaltyAt returns what is left of the penalty.
func (f *Flap[T]) penaltyAt(now time.Time) float64 {
	return f.penalty * math.Exp2(-now.Sub(f.at).Seconds()/flapHalfLife.Seconds())
}

// Penalties holds the penalties that one node has given.
type Penalties[T any] struct {
	p     *swim.Params
	table *table.Table        // only read
	flaps map[string]*Flap[T] // by name, for members that died lately
	burst deathBurst
}

// New returns Penalties that hold nothing against any member.
func New[T any](p *swim.Params, members *table.Table) Penalties[T] {
	return Penalties[T]{p: p, table: members, flaps: map[string]*Flap[T]{}}
}

// Of returns the record of a name, or nil if it has no penalty.
func (d *Penalties[T]) Of(name string) *Flap[T] { return d.flaps[name] }

// Penalty returns what is left of the penalty of a name.
func (d *Penalties[T]) Penalty(now time.Time, name string) float64 {
	if f := d.flaps[name]; f != nil {
		return f.penaltyAt(now)
	}
	return 0
}

// Held returns the names of the members that are held.
func (d *Penalties[T]) Held() (names []string) {
	for name, f := range d.flaps {
		if f.Timer.Scheduled() {
			names = append(names, name)
		}
	}
	return names
}

// HeldUntil returns when the hold of a member ends, or zero if it is not held.
func (d *Penalties[T]) HeldUntil(name string) time.Time {
	if f := d.flaps[name]; f != nil && f.Timer.Scheduled() {
		return f.Timer.At()
	}
	return time.Time{}
}

// lostHalf reports whether half of the members or more are dead at the same time, or soon
// will be because this node receives nothing. Then the network has failed between this
// node and them, and it is more likely that this node was cut off than that all of them
// flap. In a cluster of two it is always so.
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

// Died raises the penalty of a member that has just died, and whose hold has ended. deaf says that this node receives nothing.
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

// DiedByCrashCheck remembers that the death at that incarnation, which Died has just seen, came from signs of a crash,
// and sooner than any suspicion would have ended.
func (d *Penalties[T]) DiedByCrashCheck(now time.Time, name string, incarnation uint32) {
	if f := d.flaps[name]; f != nil && f.at.Equal(now) {
		f.quick = incarnation
	}
}

// Returned returns how long the member is held that has just come back at that incarnation. If the same process has
// returned after a DiedByCrashCheck, the mistake was this library's, and the member has never failed. A new
// process begins anew, or refutes with swim.SuccessorStep.
func (d *Penalties[T]) Returned(now time.Time, f *Flap[T], incarnation uint32) (hold time.Duration) {
	if f.quick != 0 && incarnation > f.quick && incarnation-f.quick < swim.SuccessorStep {
		f.penalty = f.before
	}
	f.quick = 0
	return d.holdFor(f.penaltyAt(now))
}

// HoldAgain returns how much longer a member is held that is suspect at the end of its hold.
func (d *Penalties[T]) HoldAgain(now time.Time, f *Flap[T]) time.Duration {
	return max(d.p.FlapHold, d.holdFor(f.penaltyAt(now)))
}

// Forgive drops the penalty of a name, whose hold must have ended.
func (d *Penalties[T]) Forgive(name string) { delete(d.flaps, name) }

// forgiveOne makes room for another name by dropping the smallest penalty. It returns
// false if all members with a penalty are held.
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

// forgivenBefore orders by penalty. The name breaks a tie, so that the order of a map decides nothing.
func (f *Flap[T]) forgivenBefore(now time.Time, other *Flap[T]) bool {
	own := f.penaltyAt(now)
	others := other.penaltyAt(now)
	if own == others {
		return f.Name < other.Name
	}
	return own < others
}

// holdFor returns how long a member with this penalty is held after its return. The first hold
// lasts FlapHold, and each further death doubles it.
func (d *Penalties[T]) holdFor(penalty float64) time.Duration {
	if penalty <= flapLimit {
		return 0
	}
	times := math.Exp2(math.Round(penalty) - firstHoldPenalty)
	return time.Duration(float64(d.p.FlapHold) * max(1, min(times, float64(d.p.FlapHoldMult))))
}

// Check adds the invariants that do not hold.
func (d *Penalties[T]) Check(broken *swim.Violations) {
	if len(d.flaps) > maxFlaps {
		broken.Add("%d names have a penalty", len(d.flaps))
	}
}
