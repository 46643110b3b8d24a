package core

import (
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/test/testkit"
)

var full = flag.Bool("full", false, "run all sizes, seeds and minutes")

func size[T any](short, long T) T {
	if *full {
		return long
	}
	return short
}

// seeds runs f with two seeds, or with n under -full.
func seeds(t *testing.T, name string, n int, f func(t *testing.T, seed int)) {
	for seed := range size(min(2, n), n) {
		t.Run(fmt.Sprint(name, "/", seed), func(t *testing.T) { f(t, seed) })
	}
}

// changes returns the views and the lapses of leases that f causes.
func (w *world) changes(f func()) (views, lapses int) {
	views, lapses = len(w.views), w.notes[Lapsed]
	f()
	return len(w.views) - views, w.notes[Lapsed] - lapses
}

func TestFailover(t *testing.T) {
	member := func(w *world) []*host { return w.pick(isPlain, 1) }
	coordinator := func(w *world) []*host { return w.where(isCoordinator) }
	tenth := func(w *world) []*host {
		voters := w.pick(isVoter, w.rand.IntN(3))
		return append(voters, w.pick(isPlain, min(10, max(2, len(w.hosts)/10))-len(voters))...)
	}
	faults := []struct {
		name          string
		victims       func(*world) []*host
		end           func(*world, ...*host)
		view, holders time.Duration // the median, and the worst
	}{
		{"a member is killed", member, (*world).kill, 300 * ms, 3500 * ms},
		{"the coordinator is killed", coordinator, (*world).kill, 300 * ms, 3500 * ms},
		{"a tenth is killed (two to ten)", tenth, (*world).kill, 300 * ms, 3500 * ms},
		{"a member falls silent", member, (*world).silence, 4500 * ms, 4500 * ms},
		{"the coordinator falls silent", coordinator, (*world).silence, 4500 * ms, 4500 * ms},
		{"a tenth falls silent", tenth, (*world).silence, 4500 * ms, 4500 * ms},
		{"the coordinator leaves", coordinator, (*world).leave, 200 * ms, 200 * ms},
	}
	head, rule, rows := "| until all have the view / until each key has a holder, s |", "|---|", make([]string, len(faults))
	for _, n := range size([]int{8, 32}, []int{8, 32, 128, 1000}) {
		head, rule = fmt.Sprint(head, " ", n, " members |"), rule+"--:|"
		w := newWorld(t, n, n)
		w.keys = w.keys[:2]
		w.boot(n)
		for i, f := range faults {
			var view, holders []time.Duration
			for range size(3, 20) {
				victims, began := f.victims(w), w.now
				rest := without(w.hosts, victims...)
				views, lapses := w.changes(func() {
					f.end(w, victims...)
					w.within(f.holders, f.name, func() bool { return agree(rest) })
					view = append(view, w.now-began)
					w.within(began+f.holders-w.now, f.name, func() bool { return holding(rest) })
					holders = append(holders, w.now-began)
					w.sleep(second)
				})
				if views != 1 || lapses != 0 {
					t.Errorf("%s among %d: %d views, %d lapses", f.name, n, views, lapses)
				}
				w.startAll(n)
				w.within(lease, "their return", w.whole)
				w.sleep(max(second, began+6100*ms-w.now) + w.upTo(second)) // until memberlist declares the last one dead
				for _, h := range w.hosts {
					clear(h.crashes) // the next fault may hit the same name, and is no crash loop
				}
			}
			slices.Sort(view)
			slices.Sort(holders)
			if view[len(view)/2] > f.view {
				t.Errorf("%s among %d: views after %v", f.name, n, view)
			}
			rows[i] += fmt.Sprintf(" %.2f / %.2f (%.2f) |", view[len(view)/2].Seconds(), holders[len(view)/2].Seconds(), slices.Max(holders).Seconds())
		}
	}
	fmt.Printf("%s\n%s\n", head, rule)
	for i, f := range faults {
		fmt.Printf("| %s |%s\n", f.name, rows[i])
	}
}

func TestKeysThatStayAreHeldWithoutAPause(t *testing.T) {
	seeds(t, "", 20, func(t *testing.T, seed int) {
		w := newWorld(t, seed, 8).boot(8)
		victim, holders := w.where(isCoordinator)[0], map[string]*host{}
		for _, key := range w.keys {
			holders[key] = w.last[keyOfEpoch{key, 0}].host
		}
		w.silence(victim)
		w.until(10*second, func() bool {
			for key, h := range holders {
				if h != victim && !w.acts(h, key) {
					t.Fatalf("%s has lost %q", h.name, key)
				}
			}
			return false
		})
	})
}

func TestPartitions(t *testing.T) {
	sizes := []int{8, 14, 27}
	for _, others := range testkit.Sample(t, sizes, sizes[1:2]) {
		seeds(t, fmt.Sprint(others), 20, func(t *testing.T, seed int) {
			w := newWorld(t, seed, 3).boot(32)
			off := slices.Concat(w.where(isCoordinator), w.pick(isFollower, 1), w.pick(isPlain, others))
			rest := without(w.hosts, off...)
			w.partition(off)
			w.sleep(3 * second)
			if slices.ContainsFunc(off, isLeased) {
				t.Fatal("a lease without a majority")
			}
			w.within(1500*ms, "holders", func() bool { return holding(rest) })
			w.sleep(20 * second)
			w.heal()
			w.within(7*second, "one view", w.whole)
		})
	}
	w := newWorld(t, 1, 3).boot(9)
	views, _ := w.changes(func() {
		voters := w.where(isVoter)
		w.partition(voters[:2], voters[2:4])
		w.sleep(time.Minute)
		if len(w.where(isLeased)) > 0 {
			t.Fatal("a lease without a majority")
		}
		w.heal()
		w.within(lease, "one view", w.whole)
	})
	if views != 0 {
		t.Errorf("%d views, although no side could decide", views)
	}
}

func TestAnyOfThreeZonesMayFail(t *testing.T) {
	seeds(t, "", 100, func(t *testing.T, seed int) {
		w := newWorld(t, seed, 1)
		w.zones = 3
		w.boot(1)
		for _, i := range w.rand.Perm(14) { // the first voters may all be in one zone
			w.start(1 + i)
			w.sleep(w.upTo(second))
		}
		w.sleep(lease)
		w.silence(w.where(func(h *host) bool { return h.self.Zone == fmt.Sprint(seed%3) })...)
		w.within(4500*ms, "holders", w.whole)
	})
}

func TestBadPathsChangeNoView(t *testing.T) {
	testkit.Long(t)
	for _, x := range []struct {
		name  string
		fault func(w *world, round int) // every 20 s
		views int
	}{
		{"20 % loss", func(w *world, _ int) { w.loss = 0.2 }, 0},
		{"a cut to the coordinator", func(w *world, _ int) {
			c := w.where(isCoordinator)[0]
			for _, h := range []*host{w.where(isFollower)[0], w.where(isPlain)[0]} {
				w.cuts[[2]string{h.name, c.name}], w.cuts[[2]string{c.name, h.name}] = true, true
			}
		}, 0},
		{"a false death of each member", func(w *world, round int) { w.falseDeath(w.hosts[round]) }, 0},
		{"pauses of 1.5 s", func(w *world, round int) { w.hosts[round].frozen = w.now + 1500*ms }, 0},
		{"two receive nothing for half of the time", func(w *world, round int) {
			w.cuts[[2]string{"", name(30)}], w.cuts[[2]string{"", name(31)}] = round%2 == 0, round%2 == 0
		}, 4},
	} {
		seeds(t, x.name, size(1, 5), func(t *testing.T, seed int) {
			w := newWorld(t, seed, 32).boot(32)
			views, _ := w.changes(func() {
				for round := range size(8, 32) {
					x.fault(w, round)
					w.sleep(20 * second)
				}
			})
			if views > x.views {
				t.Errorf("%d views, want %d at most", views, x.views)
			}
		})
	}
}

func TestIdleTraffic(t *testing.T) {
	for _, n := range []int{8, size(64, 1000)} {
		w := newWorld(t, 1, n).boot(n)
		for _, h := range w.hosts {
			h.sent = 0
		}
		w.sleep(15 * second)
		member, voter, coordinator := w.where(isPlain)[0].sent/15, w.where(isFollower)[0].sent/15, w.where(isCoordinator)[0].sent/15
		t.Logf("bytes a second among %d: member %d, voter %d, coordinator %d", n, member, voter, coordinator)
		if member > 80 || voter > 600 || coordinator > 2500+50*n {
			t.Error("too many")
		}
	}
}

func TestMassJoinTakesFewViews(t *testing.T) {
	w := newWorld(t, 1, 3).boot(3)
	n := size(200, 2000)
	views, lapses := w.changes(func() {
		for part := 1; part <= 10; part++ {
			w.startAll(n * part / 10)
			w.sleep(100 * ms)
		}
		w.within(lease, "one view", w.whole)
	})
	t.Logf("%d members join in %d views", n, views)
	if views > 10 || lapses > 0 {
		t.Errorf("%d views, %d lapses", views, lapses)
	}
}
