package loss

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/table"
)

// hidingOne returns a node that hides m01.
func hidingOne(t *testing.T, members int) *node {
	n := newNode(members)
	n.report("m01", 90)
	n.run(5 * time.Second)
	n.expectHidden(t, "m01")
	return n
}

func (n *node) declareDead(name string) {
	n.table.Set(n.table.Named(name), &swim.Record{Node: swim.Node{Name: name, State: swim.Dead}}, n.now)
}

func TestWhenAMeasurementBegins(t *testing.T) {
	refute := func(n *node) { n.Refuted(n.now, n.table.Named("m02")) }
	lose := func(n *node) { n.probe(LaterPing, "m02") }
	returns := func(n *node) { n.Joins(n.now, n.table.Named("m02"), n.table.Named("m02").Addr(), false) }
	for name, tt := range map[string]struct {
		before, input func(*node)
		begins        bool
	}{
		"beside a confirmation":   {func(n *node) { n.report("m03", 90) }, lose, true},
		"during a confirmation":   {func(n *node) { n.report("m02", 90) }, lose, false},
		"two other lost probes":   {func(n *node) { n.probe(NoAnswer, "m03", "m04") }, lose, true},
		"probing is off":          {func(n *node) { n.p.ProbeInterval = 0 }, lose, false},
		"another member failed":   {func(n *node) { n.probe(NoAnswer, "m03") }, refute, false},
		"a stream had answered":   {func(n *node) { n.probe(OnlyStream, "m02") }, refute, false},
		"another member died":     {func(n *node) { n.TimedOut(n.now, "m03") }, returns, false},
		"two minutes after death": {func(n *node) { n.TimedOut(n.now.Add(-2*time.Minute), "m02") }, returns, true},
		"a return at another address": {func(n *node) { n.TimedOut(n.now, "m02") }, func(n *node) {
			n.Joins(n.now, n.table.Named("m02"), netip.MustParseAddrPort("192.0.2.1:1"), false)
		}, false},
		"a second refutation": {func(n *node) {
			n.probe(NoAnswer, "m02")
			refute(n)
			n.Forget("m02")
		}, refute, false},
		"the third lost probe is ten probes old": {func(n *node) {
			n.probe(NoAnswer, "m03", "m04", "m05")
			for range 7 {
				n.probe(FirstPing, "m01")
			}
		}, lose, true},
	} {
		n := hidingOne(t, 16)
		tt.before(n)
		before := n.Len()
		tt.input(n)
		if begins := n.Len() > before; begins != tt.begins {
			t.Errorf("%s: begins = %v", name, begins)
		}
	}
}

func TestReportsAloneNeitherHideNorShow(t *testing.T) {
	n := newNode(8)
	n.report("m01", 0)
	n.report("m01", 90)
	if r := n.Hides("m01"); r.Percent != 0 {
		t.Errorf("hidden before the confirmation: %+v", r)
	}
	n.report("m01", 0)
	n.run(time.Minute)
	n.expectHidden(t, "m01")
}

func TestHiddenMemberIsRememberedAtItsAddressAfterItsDeath(t *testing.T) {
	n := hidingOne(t, 8)
	n.run(6 * time.Minute)
	n.declareDead("m01")
	n.run(4 * time.Minute)
	if r := n.NextReport(); r.Node != "" {
		t.Errorf("a dead member is reported: %+v", r)
	}
	m := n.table.Named("m01")
	n.Joins(n.now, m, m.Addr(), false)
	if !n.Holds("m01") {
		t.Error("shown at the old address")
	}
	n.Joins(n.now, m, netip.MustParseAddrPort("192.0.2.1:1"), false)
	if n.Holds("m01") {
		t.Error("hidden at a new address")
	}
}

func TestChecksEndWhenTheTableForgetsTheMember(t *testing.T) {
	n := hidingOne(t, 16)
	n.report("m02", 90)
	n.table = new(table.Table)
	n.run(time.Minute)
	if n.Len() != 1 || !n.Holds("m01") {
		t.Errorf("%d subjects, want only the hidden one", n.Len())
	}
	n.run(5 * time.Minute)
	if n.Len() != 0 {
		t.Errorf("%d subjects remain", n.Len())
	}
}

func TestReturnAfterADisprovedReportIsNotHeld(t *testing.T) {
	n := newNode(8)
	n.answer = func(Action) bool { return true }
	n.report("m01", 90)
	n.run(time.Second)
	n.TimedOut(n.now, "m01")
	m := n.table.Named("m01")
	n.Joins(n.now, m, m.Addr(), false)
	if n.Holds("m01") {
		t.Error("held, although no check would release the member")
	}
}

func TestChecksOpenFewStreams(t *testing.T) {
	n := newNode(8)
	n.probe(LaterPing, "m01")
	for range 50 { // no stream ends
		for _, a := range n.Run(n.Next()) {
			n.done[a.Kind]++
		}
	}
	if got := n.done[PingOverStream]; got != 1 {
		t.Errorf("a measurement has %d streams at once", got)
	}
	if got := hidingOne(t, 8).done[PingOverStream]; got != 1 {
		t.Errorf("a confirmation has opened %d streams", got)
	}
}

func TestRecoveryPingsMostlyDirectlyAndObeysTheStreamSetting(t *testing.T) {
	n := hidingOne(t, 8)
	n.answer = func(Action) bool { return false }
	clear(n.done)
	n.run(5 * time.Minute)
	if n.done[PingIndirectly] == 0 || n.done[Ping] < 2*(n.done[PingIndirectly]-1) {
		t.Errorf("actions %v", n.done)
	}
	n.p.StreamPings = false
	clear(n.done)
	n.run(time.Minute)
	if n.done[PingOverStream] > 0 || n.done[Show] != 1 {
		t.Errorf("without streams: actions %v", n.done)
	}
}

func TestOldReportAfterARecoveryIsCorrected(t *testing.T) {
	n := hidingOne(t, 8)
	n.report("m01", 0)
	n.run(2 * time.Second)
	clear(n.done)
	n.report("m01", 90)
	n.report("m01", 90)
	n.run(4 * time.Second)
	if len(n.done) != 1 || n.done[SendReport] != 1 || n.Len() != 0 {
		t.Errorf("actions %v, %d subjects", n.done, n.Len())
	}
}

func TestTimelyAckDoesNotUndoDistrust(t *testing.T) {
	n := newNode(8)
	n.report("m01", 90)
	first := n.Run(n.now)[0]
	n.Distrust()
	n.Acked(n.now, first.Seq)
	n.run(time.Minute)
	n.expectHidden(t)
}

// settledCheck returns a check whose streams fail and whose pings were all sent at the given time. A direct ping is
// answered (a) or lost (.). An indirect one is answered (A), answered through a second member (G), nacked (N), nacked
// before a refutation (R), or gets no answer (?).
func settledCheck(k kind, at time.Duration, pings string) *check {
	c := &check{kind: k, since: start, streamsFailed: failedStreams}
	for _, p := range pings {
		c.pings = append(c.pings, map[rune]ping{
			'a': {acked: true}, 'A': {via: "x", acked: true}, 'G': {via: "y", acked: true}, '?': {via: "x"},
			'N': {via: "x", nacked: true}, 'R': {via: "x", nacked: true, refuted: true},
		}[p])
		c.pings[len(c.pings)-1].sent = start.Add(at)
	}
	c.acks = countAcks(c.pings)
	return c
}

func TestLeastEvidenceForAResult(t *testing.T) {
	const s = time.Second
	n := strings.Repeat
	twelve := n("N", 11) + "R"
	for _, tt := range []struct {
		kind      kind
		sent, now time.Duration
		pings     string
		want      checkResult
	}{
		{measurement, 3 * s, 4 * s, twelve + n("N", 10) + "A" + twelve, lossy},
		{measurement, 3 * s, 4 * s, twelve + n("N", 9) + "A" + twelve, undecided},
		{measurement, 11 * s, 20 * s, twelve + twelve, lossy},
		{measurement, 11 * s, 12 * s, twelve + twelve + "A", undecided},
		{measurement, 11 * s, 12 * s, n(".", 12) + twelve, undecided},
		{measurement, s, s, "???", undecided},
		{measurement, s, s, "????", notLossy},
		{confirmation, s, s, n(".", 9) + "a", lossy},
		{confirmation, s, s, n(".", 8) + "a", undecided},
		{confirmation, s, s, n(".", 8) + "NA", lossy},
		{confirmation, s, s, n(".", 8) + "AN", undecided},
		{confirmation, s, s, n(".", 8) + "NG", undecided},
		{confirmation, s, 3 * s, "a" + n(".", 9), undecided},
		{confirmation, s, 4 * s, "a" + n(".", 9), lossy},
		{recovery, s, s, "aa......", undecided},
		{recovery, s, s, "aa.......", lossy},
		{recovery, s, 23 * s, n("a", 22), notLossy},
		{recovery, s, 23 * s, n("a", 21), undecided},
	} {
		if got := settledCheck(tt.kind, tt.sent, tt.pings).result(start.Add(tt.now), s); got != tt.want {
			t.Errorf("%+v: result %d", tt, got)
		}
	}
}

func TestConfirmationKeepsToAGoodPathWhileItsMemberIsListed(t *testing.T) {
	c := settledCheck(confirmation, 0, strings.Repeat(".", 20)+"G")
	if c.waits(start) || !c.nextIsIndirect(start) {
		t.Errorf("waits %v, indirect %v", c.waits(start), c.nextIsIndirect(start))
	}
	n := newNode(3)
	if via := n.chooseIndirectPeer(start, c, n.table.Named("m01")); via != "m02" {
		t.Errorf("asks %q", via)
	}
}

// A short loss ends before most nodes have confirmed it. The few that hide the member cannot count
// on another node's announcement of the recovery.
func TestLoneHiderFindsTheRecoveryAsSoonInALargeCluster(t *testing.T) {
	for _, members := range []int{8, 200, 1000} {
		n := newNode(members)
		n.report("m01", 90)
		n.run(time.Minute)
		n.expectHidden(t, "m01")
		n.answer = func(Action) bool { return true }
		n.run(30 * time.Second)
		if n.done[Show] != 1 {
			t.Errorf("among %d members, m01 is still hidden 30 s after the repair", members)
		}
	}
}

// All nodes together check a hidden member about twice a second.
func TestHiderChecksSeldomWhileOthersRepeatTheReport(t *testing.T) {
	const members = 200
	for _, names := range [][]string{{"m01"}, {"m01", "m02", "m03", "m04", "m05", "m06", "m08", "m09"}} {
		n := newNode(members)
		for _, name := range names {
			n.report(name, 90)
			n.run(15 * time.Second)
		}
		n.expectHidden(t, names...)
		n.answer = func(Action) bool { return false }
		clear(n.done)
		const seconds = 50 * members
		for i := range seconds {
			n.report(names[i%len(names)], 90)
			n.run(time.Second)
		}
		pings := n.done[Ping] + n.done[PingIndirectly] + n.done[PingOverStream]
		if rate := float64(members*pings) / float64(seconds*len(names)); rate < 1.5 || rate > 2.5 {
			t.Errorf("each of %d hidden members gets %.1f checks a second from all nodes, want about 2", len(names), rate)
		}
	}
}
