package loss

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/table"
	"github.com/swimguard/memberlist/internal/wire"
)

// These tests cover "Gray failures" in docs/protocol.md.

// This file tests how a gray failure is detected, and how it ends.

// node is the Detector of m00. Unless answer is changed, each member that it checks loses five pings of six, and all streams.
type node struct {
	Detector
	now    time.Time
	answer func(Action) bool
	done   map[ActionKind]int
}

func newNode(members int) *node {
	p, all := swim.LAN(), new(table.Table)
	p.Name = "m00"
	for i := range members {
		all.Insert(&swim.Record{Node: swim.Node{Name: fmt.Sprintf("m%02d", i), PMax: 5}}, 1, start)
	}
	others := func(_ time.Time, m *table.Member) bool { return m.Name() != p.Name }
	return &node{
		Detector: New(&p, all, rand.New(rand.NewPCG(1, 2)), others), now: start, done: map[ActionKind]int{},
		answer: func(a Action) bool { return a.Kind != PingOverStream && a.Seq%6 == 0 },
	}
}

func (n *node) probe(how Outcome, names ...string) {
	for _, name := range names {
		n.Probed(n.now, n.now, n.table.Named(name), how)
	}
}

func (n *node) report(name string, percent int) bool {
	return n.Reported(n.now, n.table.Named(name), wire.LossReport{Node: name, By: "m07", Percent: percent})
}

func (n *node) run(d time.Duration) {
	end := n.now.Add(d)
	for next := n.Next(); !next.IsZero() && !next.After(end); next = n.Next() {
		n.now = next
		for _, a := range n.Run(n.now) {
			n.done[a.Kind]++
			switch {
			case a.Kind > PingOverStream:
			case a.Kind == PingOverStream:
				n.Dialed(n.now, a.Seq, n.answer(a))
			case n.answer(a):
				n.Acked(n.now, a.Seq)
			default:
				n.Nacked(a.Seq)
			}
		}
	}
	n.now = end
}

func (n *node) expectHidden(t *testing.T, want ...string) {
	t.Helper()
	var names []string
	for _, s := range n.hidden() {
		names = append(names, s.report.Node)
	}
	if !slices.Equal(names, want) || n.done[Hide]-n.done[Show] != len(want) {
		t.Errorf("hidden: %q, want %q; actions %v", names, want, n.done)
	}
}

func TestMeasurementReportsTheLoss(t *testing.T) {
	n := newNode(8)
	n.probe(LaterPing, "m01", "m02") // one at a time
	n.run(time.Second)
	if n.Len() != 1 {
		t.Errorf("%d measurements", n.Len())
	}
	n.run(4 * time.Second)
	n.expectHidden(t, "m01")
	r := n.NextReport()
	if r.Node != "m01" || r.By != "m00" {
		t.Errorf("a report about %q by %q, want m01 by m00", r.Node, r.By)
	}
	if r.Percent < 82 || r.Percent > 85 {
		t.Errorf("the report has a loss of %d %%, want 82 to 85", r.Percent)
	}
	if n.done[SendReport] != 1 {
		t.Errorf("%d Tell actions, want 1", n.done[SendReport])
	}
}

func TestWhatBeginsNoCheck(t *testing.T) {
	for name, input := range map[string]func(n *node){
		"a crash":            func(n *node) { n.probe(NoAnswer, "m01") },
		"a stream answers":   func(n *node) { n.probe(OnlyStream, "m01") },
		"a mere refutation":  func(n *node) { n.Refuted(n.now, n.table.Named("m01")) },
		"a report of itself": func(n *node) { n.report("m00", 90) },
		"a bad network of its own": func(n *node) {
			n.probe(NoAnswer, "m02", "m03", "m04")
			n.probe(LaterPing, "m01")
			n.report("m01", 90)
		},
		"switched off": func(n *node) {
			n.p.KeepLossy = true
			n.probe(LaterPing, "m01")
			n.report("m01", 90)
		},
		"no pings over streams": func(n *node) {
			n.p.StreamPings = false
			n.probe(LaterPing, "m01")
			n.report("m01", 90)
		},
		"no indirect pings": func(n *node) {
			n.p.IndirectChecks = 0
			n.probe(LaterPing, "m01")
		},
	} {
		n := newNode(8)
		input(n)
		if n.Len() > 0 {
			t.Errorf("%s begins a check", name)
		}
	}
}

func TestRefutationAfterAFailedProbeBeginsAMeasurement(t *testing.T) {
	n := newNode(8)
	n.probe(NoAnswer, "m01")
	n.Refuted(n.now, n.table.Named("m01"))
	n.run(5 * time.Second)
	n.expectHidden(t, "m01")
}

func TestWhatEndsAMeasurement(t *testing.T) {
	for name, input := range map[string]func(n *node, seq uint32){
		"a late ack": func(n *node, seq uint32) { n.Acked(n.now, seq|1) },
		"loss to other members": func(n *node, _ uint32) {
			n.probe(NoAnswer, "m02", "m03", "m04")
			n.run(4 * time.Second)
			n.probe(FirstPing, slices.Repeat([]string{"m02"}, 10)...)
			n.run(12 * time.Second)
		},
		"a refused stream":     func(n *node, seq uint32) { n.Refused(seq) },
		"a pause of this node": func(n *node, _ uint32) { n.Distrust() },
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode(8)
			n.probe(LaterPing, "m01")
			n.run(time.Second)
			input(n, n.subjects[0].check.first)
			n.run(5 * time.Second)
			n.probe(LaterPing, "m01") // the node rests
			n.run(20 * time.Second)
			n.expectHidden(t)
			n.probe(LaterPing, "m01")
			n.run(5 * time.Second)
			n.expectHidden(t, "m01")
		})
	}
}

func TestOneGoodPathShowsThatLinksAreAtFault(t *testing.T) {
	n := newNode(8)
	n.answer = func(a Action) bool { return a.Via == "m05" }
	n.probe(LaterPing, "m01")
	n.run(time.Minute)
	if n.done[Hide] > 0 {
		t.Errorf("actions %v", n.done)
	}
}

func TestForgedReportsCostLittleAndDoNotSpread(t *testing.T) {
	n := newNode(100)
	n.answer = func(Action) bool { return true }
	for range 5 {
		for i := 1; i < 100; i++ {
			if taken := n.report(fmt.Sprintf("m%02d", i), 90); taken != (i <= maxReports) {
				t.Fatalf("report %d taken: %v", i, taken)
			}
		}
		n.run(time.Second)
	}
	n.run(time.Second + 100*time.Second/confirmationRate)
	if len(n.done) != 1 || n.done[Ping] != 8*maxReports || n.Len() != 0 {
		t.Errorf("actions %v, %d subjects", n.done, n.Len())
	}
}

func TestOneInFourIsHiddenAndTheFirstNamesWin(t *testing.T) {
	n := newNode(11)
	reports := 3 // one for each hidden member, and a second one if its check has waited
	for _, name := range []string{"m05", "m03", "m06", "m01"} {
		n.report(name, 90)
		if s := n.find(name); s != nil && s.check.scheduledAt.After(s.check.since) {
			reports++
		}
		n.run(3 * time.Second)
	}
	n.expectHidden(t, "m03", "m01")
	if first, second := n.NextReport(), n.NextReport(); n.done[Hide] != 3 || n.done[SendReport] != reports || first == second {
		t.Errorf("actions %v", n.done)
	}
	n.p.KeepLossy = true
	n.run(15 * time.Second)
	n.expectHidden(t)
}

func TestRecovery(t *testing.T) {
	for name, repair := range map[string]func(n *node){
		"packets":     func(n *node) { n.answer = func(a Action) bool { return a.Kind == Ping } },
		"streams":     func(n *node) { n.answer = func(a Action) bool { return a.Kind == PingOverStream } },
		"other links": func(n *node) { n.answer = func(a Action) bool { return a.Kind == PingIndirectly } },
		"a report":    func(n *node) { n.report("m01", 0) },
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode(8)
			n.report("m01", 90)
			n.run(time.Minute)
			n.expectHidden(t, "m01")
			repair(n)
			n.run(time.Minute)
			n.expectHidden(t)
			if n.done[SendReport] != 2 || n.Len() != 0 {
				t.Errorf("actions %v, %d subjects", n.done, n.Len())
			}
		})
	}
}

func TestOwnLossNeedsAReportAndOwnEvidence(t *testing.T) {
	n := newNode(8)
	n.report("m00", 90)
	alone := n.Own(n.now)
	n.probe(NoAnswer, "m01", "m02", "m03")
	if both, later := n.Own(n.now), n.Own(n.now.Add(time.Minute)); alone.Percent != 0 || both.Percent != 90 || later.Percent != 0 {
		t.Errorf("%+v, then %+v, then %+v", alone, both, later)
	}
}

func TestSilentMemberIsPingedSlowlyUntilItRefutes(t *testing.T) {
	n := newNode(8)
	n.answer = func(Action) bool { return false }
	n.probe(LaterPing, "m01")
	n.run(12 * time.Second)
	if direct, indirect := n.done[Ping], n.done[PingIndirectly]; direct != 68 || indirect != 46 {
		t.Errorf("%d direct and %d indirect pings", direct, indirect)
	}
	n.expectHidden(t)
	n.Refuted(n.now, n.table.Named("m01"))
	n.run(time.Second)
	n.expectHidden(t, "m01")
}

func TestConfirmationsOfALargeClusterAreSpreadEvenly(t *testing.T) {
	const members = 4000
	n := newNode(members)
	begun := map[time.Duration]int{}
	for range members {
		begun[n.confirmationWait().Truncate(time.Second)]++
	}
	for second, count := range begun {
		if second >= longestQueue*time.Second || count > members/8 {
			t.Errorf("%d begin after %v", count, second)
		}
	}
}

func TestPairMeasuresNothing(t *testing.T) {
	n := newNode(2)
	n.probe(LaterPing, "m01")
	if n.Len() > 0 {
		t.Error("a measurement has begun")
	}
}

func TestReportOvertakesAMeasurement(t *testing.T) {
	for _, measured := range []string{"m01", "m02"} {
		n := newNode(7)
		n.probe(LaterPing, measured)
		n.report("m01", 90)
		n.run(2 * time.Second)
		n.expectHidden(t, "m01")
		n.run(10 * time.Second)
		if n.done[Hide] != 1 {
			t.Errorf("while measuring %s: actions %v", measured, n.done)
		}
	}
}

func TestHiddenMemberIsNoFaultOfThisNode(t *testing.T) {
	n := newNode(16)
	for _, name := range []string{"m01", "m02"} {
		n.report(name, 90)
		n.run(2 * time.Second)
		n.probe(NoAnswer, name, name, name)
	}
	n.expectHidden(t, "m01", "m02")
}

func TestQuickReturnIsHeldForAMeasurement(t *testing.T) {
	for _, tt := range []struct {
		after            time.Duration
		well, byPushPull bool
		hides, releases  int
	}{
		{after: time.Second, hides: 1},
		{after: time.Second, well: true, releases: 1},
		{after: time.Second, byPushPull: true},
		{after: 30 * time.Second, hides: 1},
		{after: 121 * time.Second},
	} {
		n := newNode(8)
		if tt.well {
			n.answer = func(Action) bool { return true }
		}
		m := n.table.Named("m01")
		n.TimedOut(n.now, "m01")
		n.run(tt.after)
		n.Joins(n.now, m, m.Addr(), tt.byPushPull)
		held := n.Holds("m01")
		n.run(5 * time.Second)
		if held != (tt.hides+tt.releases > 0) {
			t.Errorf("%+v: held after the join = %v, want %v", tt, held, !held)
		}
		if n.done[Hide] != tt.hides || n.done[Release] != tt.releases {
			t.Errorf("%+v: %d Hide and %d Release actions, want %d and %d", tt, n.done[Hide], n.done[Release], tt.hides, tt.releases)
		}
		if n.Holds("m01") != (tt.hides > 0) {
			t.Errorf("%+v: held after the measurement = %v, want %v", tt, n.Holds("m01"), tt.hides > 0)
		}
	}
}

// announce changes the record of a member in the order in which the core handles an alive message.
func (n *node) announce(name string, edit func(*swim.Record)) {
	m := n.table.Named(name)
	n.Refuted(n.now, m)
	r := m.Record().Copy()
	edit(r)
	n.table.Set(m, r, n.now)
	n.run(0)
}

func TestLossAtTheOldAddressDoesNotCount(t *testing.T) {
	for name, tt := range map[string]struct {
		after time.Duration
		want  ActionKind
	}{"held": {time.Second, Release}, "hidden": {5 * time.Second, Show}} {
		n := newNode(8)
		m := n.table.Named("m01")
		n.TimedOut(n.now, "m01")
		n.Joins(n.now, m, m.Addr(), false)
		n.run(tt.after)
		n.announce("m01", func(r *swim.Record) { r.Addr, r.Port = []byte{10, 0, 0, 9}, 7946 })
		if n.Len() != 0 || n.done[tt.want] != 1 {
			t.Errorf("%s: actions %v, %d subjects", name, n.done, n.Len())
		}
	}
}

func TestLimitHoldsWhenAHiddenMemberReturns(t *testing.T) {
	n := newNode(7)
	n.report("m02", 90)
	n.run(3 * time.Second)
	n.announce("m02", func(r *swim.Record) { r.State = swim.Dead })
	n.report("m01", 90)
	n.run(3 * time.Second)
	n.announce("m02", func(r *swim.Record) { r.State = swim.Alive })
	n.expectHidden(t, "m01")
}

func TestHiddenMemberGetsNoPingsAfterItsDeath(t *testing.T) {
	n := newNode(8)
	n.report("m01", 90)
	n.run(5 * time.Second)
	n.expectHidden(t, "m01")
	n.table.Set(n.table.Named("m01"), &swim.Record{Node: swim.Node{Name: "m01", State: swim.Dead}}, n.now)
	clear(n.done)
	n.run(6 * time.Minute)
	if len(n.done) > 0 || n.Holds("m01") {
		t.Errorf("actions %v, held %v", n.done, n.Holds("m01"))
	}
}

func TestDisprovedReportEndsTheHold(t *testing.T) {
	n := newNode(8)
	n.answer = func(Action) bool { return true }
	m := n.table.Named("m01")
	n.TimedOut(n.now, "m01")
	n.Joins(n.now, m, m.Addr(), false)
	n.report("m01", 90)
	n.run(4 * time.Second)
	if n.done[Release] != 1 || n.Holds("m01") {
		t.Errorf("actions %v, held %v", n.done, n.Holds("m01"))
	}
}

func TestBrokenLinkIsMeasuredOnceAMinute(t *testing.T) {
	n := newNode(8)
	n.answer = func(a Action) bool { return a.Kind == PingIndirectly }
	const seconds = 600
	for range seconds / 5 {
		n.probe(LaterPing, "m01")
		n.run(5 * time.Second)
	}
	if packets := n.done[Ping] + 4*n.done[PingIndirectly]; packets > seconds {
		t.Errorf("%d packets in %d s", packets, seconds)
	}
	n.expectHidden(t)
}

func TestBriefOutageIsNoBrokenLink(t *testing.T) {
	n := newNode(8)
	lossy := n.answer
	n.answer = func(Action) bool { return n.done[Ping] >= directPings }
	n.probe(LaterPing, "m01")
	n.run(longestCheck * time.Second)
	n.answer = lossy
	n.probe(LaterPing, "m01")
	n.run(5 * time.Second)
	n.expectHidden(t, "m01")
}

// The last pings of a recovery still carry the report.
func TestRecoveredNodeDoesNotTakeAnotherFaultForItsOwn(t *testing.T) {
	n := newNode(3)
	n.probe(NoAnswer, "m01", "m02", "m01")
	n.report("m00", 90)
	n.probe(FirstPing, "m02")
	if n.Own(n.now).Percent != 90 {
		t.Error("a single answer has ended the report")
	}
	for range recentProbes {
		n.report("m00", 90)
		n.probe(FirstPing, "m01")
	}
	n.probe(NoAnswer, "m02", "m02", "m02")
	if r := n.Own(n.now); r.Percent != 0 {
		t.Errorf("after the failure of m02: %+v", r)
	}
}

func TestStreamThatIsNotDialedEndsTheMeasurements(t *testing.T) {
	n := newNode(8)
	answer := n.answer
	n.answer = func(a Action) bool {
		if a.Kind == PingOverStream {
			n.NotDialed(n.now, a.Seq)
		}
		return answer(a)
	}
	n.probe(LaterPing, "m01")
	n.run(10 * time.Second)
	n.expectHidden(t)
	n.probe(LaterPing, "m01")
	if n.Len() != 0 {
		t.Error("the next measurement has begun without a rest")
	}
}
