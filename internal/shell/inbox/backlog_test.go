package inbox

import (
	"math"
	"math/bits"
	"runtime/debug"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/meter"
	"github.com/swimguard/memberlist/internal/shell/report"
	"github.com/swimguard/memberlist/internal/wire"
)

const mib = 1 << 20

func setMemoryLimit(t *testing.T, limit int64) {
	usual := debug.SetMemoryLimit(limit)
	t.Cleanup(func() { debug.SetMemoryLimit(usual) })
}

func inboxWithLog(lines *strings.Builder) *Inbox {
	return &Inbox{report: &report.Reporter{Log: logs.New(nil, nil, lines), Meter: meter.New(nil)}}
}

func TestBacklogFollowsTheMemoryLimit(t *testing.T) {
	most := map[int]int64{32: 256 * mib, 64: 1024 * mib}[bits.UintSize]
	for limit, want := range map[int64]int64{math.MaxInt64: most, 4096 * mib: most, 400 * mib: 200 * mib, 100 * mib: 64 * mib} {
		setMemoryLimit(t, limit)
		if got := backlogLimit(); got != want {
			t.Errorf("with GOMEMLIMIT=%d the limit is %d, want %d", limit, got, want)
		}
	}
}

func TestUserDataFromStreamsIsBoundedInBytes(t *testing.T) {
	setMemoryLimit(t, 512*mib)
	synctest.Test(t, func(t *testing.T) {
		var lines strings.Builder
		b := inboxWithLog(&lines)
		var kept []func()
		for range 20 {
			for _, own := range []*backlog{&b.userData, &b.userStates} {
				if f := b.keepForUser(own, "", wire.MaxUserState, func() {}); f != nil {
					kept = append(kept, f)
				}
			}
		}
		if want := 256 * mib / wire.MaxUserState; len(kept) != want {
			t.Errorf("%d messages and states wait, want %d", len(kept), want)
		}
		if n := strings.Count(lines.String(), "wait for the Delegate already (limit 268435456)"); n != 1 {
			t.Errorf("%d lines report the drops, want 1:\n%s", n, &lines)
		}
		for _, f := range kept {
			f()
		}
		if n := b.userData.waiting.Load() + b.userStates.waiting.Load(); n != 0 {
			t.Errorf("%d bytes wait in the end, want 0", n)
		}
	})
}

func TestLargeBacklogNamesItsCallback(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lines strings.Builder
		b := inboxWithLog(&lines)
		for i := range 100 {
			if logged := lines.Len() > 0; logged != (i >= 64) {
				t.Fatalf("with %d MiB the log has %q, want a warning from 64 MiB on", i, &lines)
			}
			b.keepForUser(&b.userStates, "MergeRemoteState", 0, func() {})()
			b.keepForUser(&b.userData, "NotifyMsg", mib-itemCost, func() {})
		}
		const want = "[WARN] memberlist: NotifyMsg is too slow: 67108864 bytes"
		if log := lines.String(); !strings.Contains(log, want) || strings.Count(log, "\n") != 1 {
			t.Errorf("the log is\n%swant one line with %q", log, want)
		}
	})
}

func TestFullBacklogOfOneCallbackLeavesRoomForTheOther(t *testing.T) {
	setMemoryLimit(t, 128*mib)
	synctest.Test(t, func(t *testing.T) {
		for _, blocked := range []string{"NotifyMsg", "MergeRemoteState"} {
			b := inboxWithLog(new(strings.Builder))
			full, other := &b.userData, &b.userStates
			if blocked == "MergeRemoteState" {
				full, other = other, full
			}
			for range 100 {
				b.keepForUser(full, blocked, mib, func() {})
			}
			kept := 0
			for range 100 {
				if b.keepForUser(other, "", mib-itemCost, func() {}) != nil {
					kept++
				}
			}
			if kept != 16 {
				t.Errorf("while %s blocks, %d MiB wait for the other callback, want 16", blocked, kept)
			}
		}
	})
}
