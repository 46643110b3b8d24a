package core

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// orchestrator answers the reads of the roster.
type orchestrator struct {
	listed  map[string]time.Duration // until when a name without a process stays in the roster
	lag     time.Duration            // the longest for which it does
	latency time.Duration            // the longest that a request takes, and its answer
	edit    func(reader *host, names []string) ([]string, error)
}

func (w *world) readRoster(h *host) {
	w.after(w.upTo(w.latency), func() {
		var names []string
		var err error
		for name, until := range w.listed {
			if w.byName[name] != nil || until > w.now || w.files[name] != nil {
				names = append(names, name)
			}
		}
		if w.edit != nil {
			names, err = w.edit(h, names)
		}
		w.after(w.upTo(w.latency), func() { w.step(h, func() { h.SetRoster(names, err) }) })
	})
}

func rosterWorld(t *testing.T, seed int) *world {
	w := newWorld(t, seed, 0).withJobs(25)
	w.conf.Roster, w.strict, w.latency = true, true, 20*ms
	return w
}

func TestRosterRecoversWithoutAnOperator(t *testing.T) {
	for _, tc := range []struct {
		name            string
		members, killed int
		overlap         bool // the new processes meet the old ones first
	}{
		{"two replicas lose the voter", 2, 1, false},
		{"7 of 10 are replaced", 10, 7, false},
		{"the only replica ends without Leave", 1, 1, true},
		{"all are deleted, and the new ones inherit the epoch", 5, 5, true},
	} {
		seeds(t, tc.name, 50, func(t *testing.T, seed int) {
			w := rosterWorld(t, seed).boot(tc.members)
			victims := slices.Concat(w.where(isVoter), w.where(isPlain))[:tc.killed]
			for i := range tc.killed {
				w.start(tc.members + i)
			}
			if tc.overlap {
				w.sleep(2 * second)
			}
			began := w.now
			w.silence(victims...)
			w.within(14*second, "all jobs run", func() bool { return w.whole() && w.allRun() })
			t.Log(w.now - began)
			if w.notes[EpochFounded] != 2 {
				t.Errorf("%d bootstraps", w.notes[EpochFounded])
			}
		})
	}
}

func TestRosterKeepsBlueAndGreenFromTwoGroups(t *testing.T) {
	for _, n := range []int{1, 3} {
		w := rosterWorld(t, 1)
		for i := range n { // green has the lower names
			w.start(n + i)
		}
		w.within(10*second, "holders", w.whole)
		blue := slices.Clone(w.hosts)
		w.partition(blue)
		w.startAll(n)
		w.sleep(time.Minute)
		for _, h := range w.hosts[:n] {
			if s := h.Status(); len(s.WaitsFor) != n || s.WaitsFor[0] != blue[0].name || s.Epoch != 0 {
				t.Errorf("WaitsFor = %q, Epoch = %d; want the %d blue members from %s on, and no epoch", s.WaitsFor, s.Epoch, n, blue[0].name)
			}
		}
		w.kill(blue...)
		w.within(14*second, "green's jobs", w.allRun)
	}
}

func TestBadRosterBootstrapsNothing(t *testing.T) {
	reads := 0
	for why, edit := range map[string]func(*host, []string) ([]string, error){
		"cannot be read: denied": func(_ *host, names []string) ([]string, error) { return names, errors.New("denied") },
		"is empty":               func(*host, []string) ([]string, error) { return nil, nil },
		"lacks this member":      func(*host, []string) ([]string, error) { return []string{"other"}, nil },
		"the roster lacks them":  func(h *host, _ []string) ([]string, error) { return []string{h.name}, nil },
		"do not answer":          func(_ *host, names []string) ([]string, error) { return append(names, "z"), nil },
		"roster": func(h *host, names []string) ([]string, error) { // changes with each read
			if h.name == name(0) {
				reads++
				if reads%2 == 0 {
					names = append(names, fmt.Sprint("z", reads))
				}
			}
			return names, nil
		},
	} {
		w := rosterWorld(t, 1)
		w.edit = edit
		w.startAll(3)
		w.sleep(time.Minute)
		if w.notes[EpochFounded] > 0 {
			t.Errorf("%s: %s", why, w.dump())
		}
		w.says(w.hosts[0], why)
		w.edit = nil
		w.within(10*second, "holders", w.whole)
	}
}

func TestFirstViewWaitsIfTheRosterGrowsDuringTheBootstrap(t *testing.T) {
	w := rosterWorld(t, 1)
	w.startAll(3)
	w.within(lease, "an epoch", func() bool { return w.notes[EpochFounded] > 0 })
	w.partition([]*host{w.start(3)})
	w.sleep(time.Minute)
	if len(w.views) > 0 {
		t.Fatalf("%d views, want none while a member of the roster is missing:\n%s", len(w.views), w.dump())
	}
	w.heal()
	w.within(10*second, "holders", w.whole)
}

func TestFlakyRosterAndAMemberThatHasLeftDoNotBlockARecovery(t *testing.T) {
	for left := range 2 {
		w, reads := rosterWorld(t, 1).boot(4), map[*host]int{}
		w.edit = func(h *host, names []string) ([]string, error) {
			reads[h]++
			if reads[h]%3 == 0 {
				return nil, errors.New("throttled")
			}
			return names, nil
		}
		h := w.hosts[left]
		h.lingers = true
		w.step(h, h.Leave)
		w.sleep(lease)
		w.kill(w.hosts[2:]...)
		w.within(14*second, "all jobs run", w.allRun)
	}
}

func TestFounderNamesAMemberThatItCannotReach(t *testing.T) {
	w := rosterWorld(t, 1)
	w.cuts[[2]string{name(0), name(2)}] = true
	w.startAll(3)
	w.sleep(time.Minute)
	if w.notes[EpochFounded] > 1 || !slices.Equal(w.hosts[0].Status().WaitsFor, []string{name(2)}) {
		t.Errorf("%d bootstraps\n%s", w.notes[EpochFounded], w.dump())
	}
}

func TestSlowRosterBootstrapsOnce(t *testing.T) {
	w := rosterWorld(t, 1)
	w.latency = 5 * second
	w.startAll(3)
	w.within(time.Minute, "holders", w.whole)
	if w.notes[EpochFounded] != 1 {
		t.Errorf("%d bootstraps", w.notes[EpochFounded])
	}
}

func TestHungJobDelaysARecoveryOnlyForDrain(t *testing.T) {
	for hung := range 2 {
		w := rosterWorld(t, 1).boot(5)
		h := w.hosts[hung]
		h.stubborn = true
		w.kill(w.hosts[2:]...)
		w.sleep(drain)
		if w.overlaps > 0 {
			t.Error("a job runs twice within its time to return")
		}
		w.within(14*second, "all jobs run", w.allRun)
	}
}

func TestFoundOverrulesTheRoster(t *testing.T) {
	w := rosterWorld(t, 1)
	w.listed["gone"] = time.Hour
	w.startAll(3)
	w.sleep(lease)
	w.step(w.hosts[1], func() { w.hosts[1].Found() })
	w.within(4500*ms, "holders", w.whole)
}

// The checker holds the tokens to rising.
func TestRaisedTokensOutliveTheirEpoch(t *testing.T) {
	const seen = 1 << 52
	w := rosterWorld(t, 1)
	w.conf.Durable = true
	h := w.boot(3).hosts[0]
	w.step(h, func() { h.Raise(seen) })
	w.sleep(lease)
	w.kill(w.hosts...)
	delete(w.files, name(0))
	delete(w.files, name(1))
	w.startAll(3)
	w.within(14*second, "all jobs run", w.allRun)
	if last := w.last[keyOfEpoch{"a", 0}]; last.token <= seen || last.epoch == h.epoch {
		t.Errorf("the token %d in the epoch %d", last.token, last.epoch)
	}
}

func TestSurvivorWithAHungJobSaysSo(t *testing.T) {
	w := newWorld(t, 1, 0).withJobs(25)
	w.conf.Roster, w.lag = true, ms
	h := w.boot(3).hosts[0]
	h.stubborn = true
	w.kill(w.hosts[1], w.hosts[2])
	w.sleep(2 * time.Minute)
	if s := h.Status(); w.notes[EpochFounded] != 1 || !strings.Contains(s.NoLease, "has not returned") {
		t.Errorf("%d epochs: %+v", w.notes[EpochFounded], s)
	}
	h.stubborn = false
	w.within(14*second, "all jobs run", w.allRun)
}

func TestRosterMayHaveEmptyLines(t *testing.T) {
	w := newWorld(t, 1, 0)
	w.conf.Roster = true
	h := w.boot(1).hosts[0]
	h.SetRoster([]string{h.name, ""}, nil)
	if !slices.Equal(h.roster.names, []string{h.name}) {
		t.Errorf("the roster is %q", h.roster.names)
	}
}
