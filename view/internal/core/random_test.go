package core

import (
	"flag"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/view/internal/state"
	"github.com/swimguard/memberlist/view/internal/wire"
)

var (
	schedules = flag.Int("schedules", 24, "random schedules, shared among the kinds of group; use it with -run")
	firstSeed = flag.Int("seed", 0, "seed of the first schedule")
)

// groupKinds: only the fourth is exposed to a second epoch, because only groups with a roster get new names.
var groupKinds = []struct {
	name                      string
	durable, majority, roster bool
}{
	{"`Expect` = all, with `Dir`", true, false, false},
	{"`Expect` = all, without", false, false, false},
	{"`Expect` = a majority, with `Dir`", true, true, false},
	{"`Expect` = a majority, without", false, true, false},
	{"`Roster`, with `Dir`", true, false, true},
	{"`Roster`, without", false, false, true},
}

// schedule runs 30 random faults on 3 to 9 members, and ends them all. The seed also chooses the kind of group.
func schedule(t *testing.T, seed int, prepare func(*world)) *world {
	w, kind := newWorld(t, seed, 0), groupKinds[seed%len(groupKinds)]
	n := []int{3, 4, 5, 7, 9}[w.rand.IntN(5)]
	w.conf.Expect = n
	if kind.majority {
		w.conf.Expect = n/2 + 1
	}
	w.conf.Durable, w.drift, w.jobs, w.zones = kind.durable, 0.0099, true, 1+w.rand.IntN(3)
	w.batch = []time.Duration{0, 5 * second, 20 * second}[w.rand.IntN(3)]
	if kind.roster {
		w.conf.Expect, w.conf.Roster, w.lag, w.latency = 0, true, w.upTo(20*second), w.upTo(second)
	}
	if w.rand.IntN(4) == 0 {
		w.roundTrips = threeRegions
	}
	prepare(w)
	w.startAll(n)
	for range 30 {
		w.sleep(w.upTo([]time.Duration{10 * ms, 400 * ms, 8 * second, 8 * second}[w.rand.IntN(4)]))
		if len(w.hosts) == 0 {
			w.startAll(n)
		}
		w.randomFault(n)
	}
	w.heal()
	w.conf.Standby = false
	w.sleep(longestFault)
	for _, h := range slices.Clone(w.hosts) {
		h.diskFull, h.dieAt, h.stubborn = false, 0, false
		w.step(h, func() { h.SetStandby(false) })
	}
	w.until(3*lease, func() bool { return len(w.where(func(h *host) bool { return h.member.leaving })) == 0 })
	w.kill(w.where(func(h *host) bool { return h.frozen > w.now || h.member.leaving })...)
	w.startAll(n)
	return w
}

// longestFault is how long a crash loop or a rollout goes on.
const longestFault = 25 * second

// replace starts a process with a new name, and ends the old one a little later.
func (w *world) replace(old *host, n int) {
	if w.retired[old.index] {
		return
	}
	w.retired[old.index] = true
	w.after(w.upTo(5*second), func() { []func(...*host){w.leave, w.leave, w.kill, w.silence}[w.rand.IntN(4)](old) })
	w.restart(n + len(w.retired) - 1)
}

func (w *world) randomFault(n int) {
	some := func(most int) []*host {
		count := 1 + w.rand.IntN(most)
		if aimed := w.pick([]func(*host) bool{isCoordinator, isLeader, isVoter, isAny, isAny}[w.rand.IntN(5)], count); len(aimed) > 0 {
			return aimed
		}
		return w.pick(isAny, count)
	}
	switch h := some(1)[0]; w.rand.IntN(37) {
	case 0:
		w.kill(some(2)...)
	case 1:
		w.kill(some(3)...)
		w.startAll(n)
	case 2:
		w.silence(h)
	case 3:
		w.leave(some(2)...)
	case 4, 5, 6, 7:
		w.startAll(n)
	case 8, 9:
		w.partition(some(n/2 + 1))
	case 10:
		link := [2]string{h.name, []string{"", w.pick(isAny, 1)[0].name}[w.rand.IntN(2)]}
		w.rand.Shuffle(2, func(i, j int) { link[i], link[j] = link[j], link[i] })
		w.cuts[link] = true
	case 11:
		h.frozen = max(h.frozen, w.now+w.upTo(7*second))
	case 12:
		w.suspend(h, w.upTo(7*second))
	case 13:
		w.loss, w.late, w.jitter = 0.3*w.rand.Float64(), 0.1, w.upTo(80*ms)
	case 14:
		w.falseDeath(h)
		w.cuts[[2]string{"", h.name}] = w.rand.IntN(2) == 0
	case 15:
		for _, h := range some(3) {
			h.dieAt = 1 + w.rand.IntN(8)
		}
	case 16:
		h.diskFull = true
		w.after(w.upTo(20*second), func() { h.diskFull = false })
	case 17:
		h.stubborn = true
		w.after(w.upTo(20*second), func() { h.stubborn = false })
	case 18:
		w.write, w.stopping = w.upTo(600*ms), w.upTo(3*second)
	case 19: // for the members that start from now on
		w.conf.Settings = state.Settings{Lease: time.Duration(2+w.rand.IntN(4)) * second, Voters: 3 + 2*w.rand.IntN(3)}
	case 20:
		w.crashLoop(h.index, 200*ms+w.upTo(2800*ms), 8)
	case 21, 22:
		w.step(h, func() { h.SetStandby(!h.member.standby) })
		w.conf.Standby = w.rand.IntN(4) == 0
	case 23: // by so little that the clock lifts a later epoch above it, even if no member remembers the raise
		w.step(h, func() { h.Raise(h.member.newest().Token(h.epoch) + w.rand.Uint64N(1000)) })
	case 24, 25:
		for _, old := range some(n) {
			if w.conf.Roster {
				w.replace(old, n)
			}
		}
	case 26:
		w.losePackets(h, w.rand.Float64(), w.rand.Float64(), w.upTo(10*second))
	case 27, 28:
		w.stallWrites(2+w.rand.IntN(19), w.upTo(2*lease))
	default:
		w.heal()
	}
}

// suspend stops a process and its monotonic clock.
func (w *world) suspend(h *host, d time.Duration) {
	if h.frozen <= w.now {
		h.frozen = w.now + d
		h.slept += time.Duration(float64(d) * h.rate)
	}
}

// falseDeath takes a running member out of the others' sight for a while.
func (w *world) falseDeath(victim *host) {
	for _, h := range without(w.hosts, victim) {
		w.step(h, func() {
			h.SetPeers(slices.DeleteFunc(slices.Clone(h.peers), func(name string) bool { return name == victim.name }), nil)
		})
	}
	w.lookAround(4 * second)
}

// hasWishes reports whether a member of the view still waits for a change of it.
func hasWishes(h *host) bool {
	return h.member.record.Standby || h.floor >= h.member.newest().Token(h.epoch)
}

func TestRandomSchedules(t *testing.T) {
	sums := make([]struct{ runs, views, leaders, breaches, overlaps int }, len(groupKinds))
	count := testkit.Sample(t, *schedules, len(groupKinds))
	for seed := *firstSeed; seed < *firstSeed+count; seed++ {
		w := schedule(t, seed, func(*world) {})
		if !w.until(3*time.Minute, func() bool { return w.whole() && w.allRun() && !slices.ContainsFunc(w.hosts, hasWishes) }) {
			t.Errorf("-seed %d: no view of all in which each job runs\n%s", seed, w.dump())
		} else if views, lapses := w.changes(func() { w.sleep(drain + 2*lease) }); views+lapses > 0 || !w.allRun() {
			t.Errorf("-seed %d: %d more views and %d lapses without a fault\n%s", seed, views, lapses, w.dump())
		}
		sum, kind := &sums[seed%len(sums)], groupKinds[seed%len(sums)]
		if w.breaches[twoEpochs] > 0 {
			sum.overlaps++
			if kind.durable || !kind.majority {
				t.Errorf("-seed %d: %s", seed, twoEpochs)
			}
		}
		delete(w.breaches, twoEpochs)
		if len(w.breaches) > 0 {
			sum.breaches++
			t.Errorf("-seed %d: %v", seed, w.breaches)
		}
		sum.runs, sum.views, sum.leaders = sum.runs+1, sum.views+len(w.views), sum.leaders+w.leaders
	}
	fmt.Print("| | schedules | views | leaders | with a breach in an epoch | with two epochs at once |\n|---|--:|--:|--:|--:|--:|\n")
	for i, s := range sums {
		fmt.Printf("| %s | %d | %d | %d | %d | %d |\n", groupKinds[i].name, s.runs, s.views, s.leaders, s.breaches, s.overlaps)
	}
}

func TestASeedRepeatsItsRun(t *testing.T) {
	a, b := schedule(t, 4, func(*world) {}), schedule(t, 4, func(*world) {})
	if a.order != b.order || a.dump() != b.dump() || !maps.Equal(a.notes, b.notes) {
		t.Errorf("two runs differ:\n%s\n%s", a.dump(), b.dump())
	}
}

func TestCheckerNoticesBrokenRules(t *testing.T) {
	testkit.Long(t)
	inOffice := func(f func(*coordinator)) func(*world) {
		return func(w *world) {
			w.tamper = func(h *host) {
				if isCoordinator(h) {
					f(h.voter.coordinator)
				}
			}
		}
	}
	for name, prepare := range map[string]func(*world){
		"no settling": inOffice(func(c *coordinator) { c.settled = c.state().Number }),
		"a new coordinator ignores old leases": inOffice(func(c *coordinator) {
			for _, p := range c.processes {
				if p.renewedAt == 0 {
					p.leaseEnd = 0
				}
			}
		}),
		"no ReadIndex": inOffice(func(c *coordinator) {
			for ; len(c.renewals) > 0; c.renewals = c.renewals[1:] {
				c.grant(c.renewals[0])
			}
		}),
		"the successor does not wait for a drain": inOffice(func(c *coordinator) { c.partial.Draining = nil }),
		"clocks 30 % off":                         func(w *world) { w.drift = 0.3 },
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range 200 {
				if schedule(t, seed, prepare).breaches[twoHolders] > 0 {
					t.Log("found in schedule", seed)
					return
				}
			}
			t.Error("no schedule gives two holders")
		})
	}
}

// A voter restarts empty beside one that has missed a view. If it took its old voter ID, the two
// would decide that view again.
func TestVoterNeedsItsState(t *testing.T) {
	for _, broken := range []bool{false, true} {
		w := newWorld(t, 1, 3).boot(3)
		w.strict = !broken
		a, b, c := w.hosts[0], w.hosts[1], w.hosts[2]
		w.partition([]*host{b})
		w.within(2*lease, "a view without b", func() bool { return holding([]*host{a, c}) })
		w.kill(c)
		w.partition([]*host{a})
		if broken {
			w.files[c.name] = (&wire.File{Disk: c.self.Disk, Epoch: b.epoch, Summary: b.summary}).Encode()
		}
		w.start(2)
		w.sleep(time.Minute)
		if broken != (w.breaches[twoViews] > 0) {
			t.Errorf("with the old voter ID: %v; breaches: %v", broken, w.breaches)
		}
	}
}
