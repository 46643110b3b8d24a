package core

import (
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// A push/pull can raise the incarnation without bringing the record. The old metadata must not travel
// with that incarnation, because the members would then ignore the true record.
func TestAnExpeditedUpdateKeepsItsIncarnation(t *testing.T) {
	b := newChurnBench(t, 40, 0, nil)
	update := b.update(1, 8)
	b.suspectByMerge(b.now, b.table.Named("m1"), 3)
	b.handleSuspect(b.now, &wire.Suspect{Incarnation: 1, Node: []byte("m1"), From: []byte("m0"), Ended: true})
	b.pass(time.Second)
	if b.sent["alive m1 3"] > 0 || b.sent[update] == 0 {
		t.Errorf("sends %v", b.sent)
	}
}

func TestWhichNewMetadataResumesAnAlarm(t *testing.T) {
	for name, tt := range map[string]struct {
		incarnation uint32
		vsn         int
		want        bool
	}{
		"an update": {swim.PreemptiveRefuteStep, swim.VersionsLen + 1, true},
		"a preemptive refutation or a new process": {1 + swim.PreemptiveRefuteStep, swim.VersionsLen + 1, false},
		"a new process of v0.7.0":                  {2, swim.VersionsLen, false},
	} {
		b := newChurnBench(t, 8, 0, nil)
		m := b.table.Named("m1")
		b.startCrashCheck(b.now, m, true)
		a := b.record(1, tt.incarnation, 8)
		a.Vsn = a.Vsn[:tt.vsn]
		b.handleAlive(b.now, a)
		if b.crashChecks.about(m) != nil != tt.want {
			t.Errorf("%s: the alarm goes on: %v", name, !tt.want)
		}
	}
}

// A node that only checks a new neighbour cannot declare it dead. If gossip misses that node, it
// must ask.
func TestNodeWithoutABrokenIdleConnRequestsTheDeadMsg(t *testing.T) {
	for _, broken := range []bool{false, true} {
		b := newChurnBench(t, 8, 0, nil)
		m := b.table.Named("m1")
		b.startCrashCheck(b.now, m, broken)
		b.handleSuspect(b.now, &wire.Suspect{Incarnation: 1, Node: []byte("m1"), From: []byte("m0"), Ended: true})
		if asks := !detailsOf(m).suspicion.requestDeadAt.IsZero(); asks == broken {
			t.Errorf("broken idle connection: %v, plans to ask: %v", broken, asks)
		}
	}
}

func TestDeadMsgAnswersOnlyThePacketThatAsked(t *testing.T) {
	for delay, want := range map[time.Duration]int{0: 1, time.Millisecond: 0} {
		v, deadMsgs := gossipingViewer(3), 0
		v.lose("m1", swim.Dead)
		v.crashChecks.askedAbout, v.crashChecks.askedAt = v.table.Named("m1"), v.now.Add(-delay)
		for range 2 {
			deadMsgs += len(v.pingFrom("m2", wire.Ping{SeqNo: 1}).Msgs) - 1
		}
		if deadMsgs != want {
			t.Errorf("%v after the question: %d dead messages", delay, deadMsgs)
		}
	}
}
