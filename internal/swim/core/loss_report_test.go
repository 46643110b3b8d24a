package core

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/probelog"
	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/damping"
	"github.com/swimguard/memberlist/internal/wire"
)

func TestPingCarriesALossReportOnlyIfItFits(t *testing.T) {
	s, _ := loggingCore(2)
	for length, fits := range map[int]bool{1: true, s.p.PacketRoom: false} {
		s.fx.Reset()
		r := wire.LossReport{Node: "m2", By: strings.Repeat("x", length), Percent: 80}
		var got wire.Ping
		got.Decode(s.appendReport(wire.Ping{SeqNo: 1}, s.table.Named("m2"), r)[1:])
		if string(got.Node) != "m2" || (len(got.Loss) > 0) != fits {
			t.Errorf("a name of %d bytes: a ping for %q with a report of %d bytes", length, got.Node, len(got.Loss))
		}
	}
}

func TestLossReportFromOrAboutANonMemberIsACountedDrop(t *testing.T) {
	for r, dropped := range map[wire.LossReport]bool{
		{Node: "m3", By: "m2", Percent: 80}:    false,
		{Node: "m3", By: "other", Percent: 80}: true,
		{Node: "other", By: "m2", Percent: 80}: true,
	} {
		s, now := loggingCore(3)
		pingBy(s, now, 3, 3, nil)
		ping := wire.Ping{SourceAddr: []byte{10, 0, 0, 2}, SourcePort: 7946, SourceNode: []byte(r.By), Loss: r.Encode()}
		s.Handle(now, &swim.Message{Type: wire.TypePing, Ping: ping})
		counted := slices.Contains(s.fx.Trace, swim.TraceEvent{Kind: swim.TraceDropped, Reason: reason.UnknownParties})
		if counted != dropped || (s.loss.Len() == 0) != dropped {
			t.Errorf("%+v: counted %v, and %d checks have begun", r, counted, s.loss.Len())
		}
	}
}

// reportLoss lets m2 report the loss of a member.
func (v *viewer) reportLoss(name string, percent int) *swim.Effects {
	return v.pingFrom("m2", wire.Ping{Loss: wire.LossReport{Node: name, By: "m2", Percent: percent}.Encode()})
}

// runChecks lets time pass, in which the checked members answer all pings or none. onStream ends their streams.
func (v *viewer) runChecks(d time.Duration, answer bool, onStream func(swim.DialID)) (told []string, all swim.Effects) {
	for end := v.now.Add(d); v.now.Before(end); v.now = v.now.Add(10 * time.Millisecond) {
		v.observeReception(v.now)
		v.Expire(v.now)
		fx := v.effects()
		all.Notices, all.Trace = append(all.Notices, fx.Notices...), append(all.Trace, fx.Trace...)
		for _, dial := range fx.Dials {
			onStream(dial.ID)
		}
		for _, d := range fx.Datagrams {
			switch msg := fx.Msgs[d.Lo]; wire.Type(msg[0]) {
			case wire.TypeIndirectPing:
				var ping wire.IndirectPing
				ping.Decode(msg[1:])
				v.handleNack(v.now, d.To, &wire.Nack{SeqNo: ping.SeqNo})
			case wire.TypePing:
				var ping wire.Ping
				ping.Decode(msg[1:])
				if ping.SeqNo == 0 {
					told = append(told, d.To.Name)
				} else if answer {
					v.ack(wire.Ack{SeqNo: ping.SeqNo})
				}
			}
		}
	}
	slices.Sort(told)
	return told, all
}

func (v *viewer) failStream(id swim.DialID) { v.Dialed(v.now, id, false) }

func (v *viewer) hasEvidence(name string, kind swim.EvidenceKind) bool {
	why, _ := v.Explain(v.now, name)
	return slices.ContainsFunc(why.Evidence, func(e swim.Evidence) bool { return e.Kind == kind })
}

func TestLossyMemberLeavesAndReturnsForUsers(t *testing.T) {
	v := gossipingViewer(4)
	if fx := v.reportLoss("m1", 90); len(fx.Datagrams) > 0 || countTraces(fx, swim.TraceDropped) > 0 {
		t.Errorf("the report is answered or dropped: %+v", fx)
	}
	told, fx := v.runChecks(4*time.Second, false, v.failStream)
	if fmt.Sprint(told) != "[m2 m3]" {
		t.Fatalf("told %q of the loss, want m2 and m3", told)
	}
	if len(fx.Notices) != 1 || fx.Notices[0].Why.State != swim.Dead {
		t.Fatalf("notices = %+v, want one that shows the member as dead", fx.Notices)
	}
	if !v.hasEvidence("m1", swim.EvidenceLossy) {
		t.Fatal("m1 lacks EvidenceLossy")
	}
	for _, name := range []string{"m1", "m2", "unknown"} {
		holdTimer{&damping.Flap[timerHandler]{Name: name}}.onTimer(v.Core, v.now)
	}
	if got := v.effects().Notices; len(got) > 0 || v.isVisiblePeer(v.now, v.table.Named("m1")) {
		t.Errorf("the hidden member is shown or may help: %+v", got)
	}
	v.reportLoss("m1", 0)
	_, fx = v.runChecks(time.Second, true, v.failStream)
	if len(fx.Notices) != 1 || fx.Notices[0].Kind != swim.NoticeJoin {
		t.Errorf("after the recovery: notices = %+v, want one join", fx.Notices)
	}
	if countTraces(&fx, swim.TraceLossEnded) != 1 {
		t.Errorf("after the recovery: %d TraceLossEnded events, want 1", countTraces(&fx, swim.TraceLossEnded))
	}
	if !v.hasEvidence("m1", swim.EvidenceShown) {
		t.Error("after the recovery: m1 lacks EvidenceShown")
	}
}

func TestWhatKeepsAReportedMemberFromBeingHidden(t *testing.T) {
	for name, input := range map[string]func(*viewer){
		"it answers":            func(v *viewer) { v.runChecks(time.Second, true, v.failStream) },
		"its process has ended": func(v *viewer) { v.runChecks(time.Second, false, func(id swim.DialID) { v.Refused(v.now, id) }) },
		"this node has paused":  func(v *viewer) { v.extendDeadlines(v.now, time.Second) },
		"it has left": func(v *viewer) {
			v.lose("m1", swim.Dead)
			v.leaveMessageOf("m1", "m1")
		},
	} {
		v := gossipingViewer(4)
		v.reportLoss("m1", 90)
		input(v)
		v.runChecks(4*time.Second, false, v.failStream)
		if v.loss.Holds("m1") {
			t.Errorf("hidden although %s", name)
		}
	}
}

func TestUselessLossReportsAreCounted(t *testing.T) {
	v := gossipingViewer(40)
	v.lose("m1", swim.Left)
	v.setUnverified(v.table.Named("m3"), true)
	for i := range 32 {
		v.reportLoss(fmt.Sprint("m", 5+i), 90)
	}
	for fx, want := range map[*swim.Effects]swim.TraceEvent{
		v.reportLoss("m1", 90):                         {Reason: reason.UnknownParties},
		v.reportLoss("m3", 90):                         {Reason: reason.UnknownParties},
		v.reportLoss("m4", 90):                         {Reason: reason.BadAccusation},
		v.pingFrom("m2", wire.Ping{Loss: []byte{255}}): {Reason: reason.Malformed},
	} {
		want.Kind = swim.TraceDropped
		if !slices.Contains(fx.Trace, want) {
			t.Errorf("%+v lacks %v", fx.Trace, want.Reason)
		}
	}
}

func TestOnlyAMemberThatTimedOutIsMeasuredBeforeItsReturn(t *testing.T) {
	for _, tt := range []struct{ crashed, refused, held bool }{{held: true}, {crashed: true}, {refused: true}} {
		v := gossipingViewer(5)
		m := v.table.Named("m1")
		v.handleSuspect(v.now, &wire.Suspect{Node: []byte("m1"), From: []byte("m2"), Incarnation: 1})
		detailsOf(m).suspicion.refused = tt.refused
		v.declareDead(v.now, m, tt.crashed)
		v.hear(memberNumber(1, 2, ""))
		held := detailsOf(m).hidden
		v.runChecks(time.Second, true, v.failStream)
		if held != tt.held || detailsOf(m).hidden {
			t.Errorf("%+v: hidden at first %v, and after its acks %v", tt, held, detailsOf(m).hidden)
		}
	}
}

func TestMemberThatOnlyRefutesIsHidden(t *testing.T) {
	for result, want := range map[probelog.Result]bool{probelog.None: true, probelog.Stream: false} {
		v := gossipingViewer(4)
		v.countLoss(v.now, &probe{member: v.table.Named("m1"), sent: v.now}, result)
		for i, d := range []time.Duration{12 * time.Second, 2 * time.Second} {
			v.hear(memberNumber(1, uint32(2+i), ""))
			v.runChecks(d, false, v.failStream)
		}
		if v.loss.Holds("m1") != want {
			t.Errorf("probe result %v: hidden %v", result, !want)
		}
	}
}
