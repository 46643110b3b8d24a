package loss

import (
	"testing"
	"time"
)

func TestGoodPathHasAnAckAndNoLoss(t *testing.T) {
	now := start.Add(time.Second)
	for name, tc := range map[string]struct {
		pings []ping
		want  string
	}{
		"no ack yet":         {[]ping{{sent: now, via: "a"}}, ""},
		"an ack and a loss":  {[]ping{{via: "a", acked: true}, {via: "a"}}, ""},
		"one is under way":   {[]ping{{via: "a", acked: true}, {sent: now, via: "a"}}, "a"},
		"a loss elsewhere":   {[]ping{{via: "a"}, {via: "b", acked: true}}, "b"},
		"after a direct ack": {[]ping{{acked: true}, {via: "b", acked: true}}, "b"},
	} {
		c := check{wait: time.Second, pings: tc.pings}
		if got := c.goodPath(now); got != tc.want {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}
}

func TestHowAnswersCountInACheck(t *testing.T) {
	type counts struct {
		acks, failed, answered int
		void                   bool
	}
	for name, tc := range map[string]struct {
		kind   kind
		answer func(*Detector)
		want   counts
	}{
		"ack in time":   {measurement, func(d *Detector) { d.Acked(start.Add(time.Second), 7) }, counts{acks: 1}},
		"late ack":      {measurement, func(d *Detector) { d.Acked(start.Add(time.Minute), 7) }, counts{acks: 1, void: true}},
		"second ack":    {measurement, func(d *Detector) { d.Acked(start, 8) }, counts{}},
		"other ping":    {measurement, func(d *Detector) { d.Acked(start, 9) }, counts{}},
		"stream":        {measurement, func(d *Detector) { d.Dialed(start, 7, true) }, counts{answered: 1}},
		"failed stream": {streamRecovery, func(d *Detector) { d.Dialed(start, 7, false) }, counts{failed: 1}},
		"recovery":      {streamRecovery, func(d *Detector) { d.Dialed(start, 7, true) }, counts{acks: 1}},
		"refusal":       {measurement, func(d *Detector) { d.Refused(7) }, counts{void: true}},
		"own pause":     {measurement, (*Detector).Distrust, counts{void: true}},
	} {
		c := &check{kind: tc.kind, first: 7, wait: time.Second, pings: []ping{{sent: start}, {acked: true}}}
		tc.answer(&Detector{subjects: []*subject{{}, {check: c}}})
		if got := (counts{c.acks, c.streamsFailed, c.streamsAnswered, c.void}); got != tc.want {
			t.Errorf("%s: got %+v, want %+v", name, got, tc.want)
		}
	}
}

func TestTimeAndPathOfTheNextPing(t *testing.T) {
	const quick, slow = time.Second / 32, time.Second / 2
	n := newNode(8)
	for _, tc := range []struct {
		kind        kind
		pings, acks int
		pause       time.Duration
		indirect    bool
	}{
		{measurement, directPings - 1, 0, quick, false},
		{measurement, directPings, 0, quick, true},
		{measurement, directPings + 1, 0, quick, true},
		{measurement, directPings + directShare, 0, quick, false},
		{measurement, trustPings + 1, 0, quick, false},
		{measurement, trustPings + 1, 1, quick, true},
		{measurement, silentPings, 0, slow, true},
		{measurement, silentPings, 1, quick, false},
		{confirmation, confirmingLosses + 3, 0, quick, false},
		{confirmation, confirmingLosses + 4, 0, slow, true},
	} {
		c := &check{kind: tc.kind, wait: time.Minute, pings: make([]ping, tc.pings), acks: tc.acks}
		if pause, indirect := n.pingGap(start, c), c.nextIsIndirect(start); pause != tc.pause || indirect != tc.indirect {
			t.Errorf("%+v: pause %v, indirect %v", tc, pause, indirect)
		}
	}
}

func TestOnlyARecoveryNearTheBorderPingsQuickly(t *testing.T) {
	for _, tt := range []struct {
		kind  kind
		pings string
		pause time.Duration
	}{
		{recovery, ".", 2 * time.Second},
		{recovery, "a..", time.Second / 2},
		{recovery, "aaa.", time.Second / 2},
		{recovery, "aaa..", time.Second / 16},
		{streamRecovery, "aaa..", 2 * time.Second},
	} {
		c := settledCheck(tt.kind, 0, tt.pings)
		c.wait = 2 * time.Second
		if got := c.recoveryPingGap(start.Add(time.Minute), time.Second); got != tt.pause {
			t.Errorf("kind %v, pings %q: recoveryPause = %v, want %v", tt.kind, tt.pings, got, tt.pause)
		}
	}
}
