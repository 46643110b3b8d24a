package reconcile

import (
	"slices"
	"testing"
	"time"
)

// repairsIn lets a member answer one probe a second, and returns the seconds in which a repair begins.
func repairsIn(r *Reconciler, seconds int, difference func(now time.Time, second int) uint32) (at []int) {
	for second := range seconds {
		now := time.Unix(1_800_000_000+int64(second), 0)
		if repair, _ := r.Differs(now, difference(now, second)); repair {
			at = append(at, second)
		}
	}
	return at
}

func TestWhenRepairsBegin(t *testing.T) {
	var r Reconciler
	agreesEvery := func(seconds int, learns bool) func(time.Time, int) uint32 {
		return func(now time.Time, second int) uint32 {
			if learns {
				r.Learned(now)
			}
			if second%seconds == 0 {
				r.Probed(now, r.Checksum())
			}
			return 1
		}
	}
	changing := func(_ time.Time, second int) uint32 { return uint32(1 + second%127) }
	changingAndLearns := func(now time.Time, second int) uint32 {
		r.Learned(now)
		return changing(now, second)
	}
	for name, tt := range map[string]struct {
		difference func(time.Time, int) uint32
		seconds    int
		want       []int
	}{
		"it never agrees":                     {agreesEvery(1000, false), 200, []int{1, 2, 4, 8, 16, 61, 121, 181}},
		"it agrees with some members":         {agreesEvery(2, false), 200, []int{1, 3, 5, 7, 9, 61, 121, 181}},
		"only one other node differs":         {agreesEvery(1, false), 200, nil},
		"it misses one update after another":  {agreesEvery(2, true), 16, []int{1, 3, 5, 7, 9, 11, 13, 15}},
		"the difference keeps changing":       {changing, 200, []int{3, 9, 21, 45, 93, 189}},
		"it keeps changing, and repairs help": {changingAndLearns, 30, []int{3, 9, 15, 21, 27}},
	} {
		r = reconcilerOf(8, time.Unix(0, 0))
		if got := repairsIn(&r, tt.seconds, tt.difference); !slices.Equal(got, tt.want) {
			t.Errorf("%s: repairs in the seconds %v, want %v", name, got, tt.want)
		}
	}
}

func TestNoRepairsWithoutPushPulls(t *testing.T) {
	r := reconcilerOf(8, time.Unix(0, 0))
	r.p.PushPullInterval = 0
	repairs := repairsIn(&r, 100, func(time.Time, int) uint32 { return 1 })
	if invites := r.Probed(time.Unix(1, 0), 1); len(repairs) > 0 || invites != 0 || r.Checksum() != 0 {
		t.Errorf("repairs %v, difference %d, checksum %x", repairs, invites, r.Checksum())
	}
}

func TestOtherUpdatesDoNotChangeTheDifference(t *testing.T) {
	now := time.Unix(1, 0)
	a, b := reconcilerOf(8, now), reconcilerOf(9, now)
	want := a.Probed(now, b.Checksum())
	for _, r := range []*Reconciler{&a, &b} {
		r.table.SetIncarnation(r.table.All()[3], 77)
	}
	if got := b.Probed(now, a.Checksum()); got != want || got == 0 {
		t.Errorf("the difference was %d, and is %d", want, got)
	}
}
