package core

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// keyedPair returns the node m0, which knows m1. Both have keys.
func keyedPair() *viewer {
	v := startKeyed(0, rightClock, false)
	v.hear(startKeyed(1, rightClock, false).signedRecord())
	v.effects()
	return v
}

func TestSignedLeaveMessageIsRepeatedOnlyToMembersWithKeys(t *testing.T) {
	v := keyedPair()
	v.hear(memberNumber(2, 1, ""))
	v.Leave(v.now)
	v.effects()
	s := v.Unsigned()
	s.Signature = make([]byte, wire.SignatureLen)
	v.Signed(v.now, s)
	first := v.recipients()
	v.RepeatLeave(v.now)
	if again := v.recipients(); first != "m1 m2" || again != "m1" {
		t.Errorf("sent to %q, and again to %q", first, again)
	}
}

func TestUpdateWaitsForTheSignatureOfItsOwnMetadata(t *testing.T) {
	for _, newer := range []bool{false, true} {
		v := keyedPair()
		v.UpdateMeta(v.now, []byte("first"))
		s := v.Unsigned()
		if newer {
			v.UpdateMeta(v.now, []byte("second"))
		} else {
			v.handleSuspect(v.now, &wire.Suspect{Node: []byte("m0"), From: []byte("m1"), Incarnation: v.incarnation})
		}
		v.effects()
		s.Signature = make([]byte, wire.SignatureLen)
		v.Signed(v.now, s)
		if waits := v.signing.ticket != 0; !v.fx.Sign || waits != newer {
			t.Errorf("newer metadata %v: signs again %v, waits %v", newer, v.fx.Sign, waits)
		}
	}
}

func TestOnlyARestartWithALowIncarnationIsSuspected(t *testing.T) {
	for name, tt := range map[string]struct {
		key     int
		later   time.Duration
		higher  uint32
		port    uint16
		suspect bool
	}{
		"a restart":            {1, time.Minute, 0, 1, true},
		"the same process":     {1, 0, 0, 1, false},
		"a higher incarnation": {1, time.Minute, 1, 1, false},
		"another port":         {1, time.Minute, 0, 2, false},
		"another key":          {2, time.Minute, 0, 1, false},
	} {
		v, a := keyedPair(), startKeyed(tt.key, rightClock.Add(tt.later), false).signedRecord()
		m := v.table.Named("m1")
		a.Node, a.Addr, a.Port, a.Incarnation = []byte("m1"), m.Record().Addr, tt.port, m.Incarnation()+tt.higher
		v.hear(a)
		if n := countSent(v.Core, wire.TypeSuspect, "m1"); (n > 0) != tt.suspect {
			t.Errorf("%s: %d suspect messages", name, n)
		}
	}
}

func TestInquiryChecksOneAnswerAPingAndEndsWithTheOldEncryption(t *testing.T) {
	v := keyedPair()
	m := v.table.Named("m1")
	v.hear(memberNumber(1, m.Incarnation()+1, ""))
	q := v.recordQueries[m]
	if q.hearsay == nil {
		t.Error("the unsigned record is not kept")
	}
	for i := range recordQueryPings {
		if d := v.effects().Datagrams[0]; (d.Sealing == swim.SealFallback) != (i == recordQueryPings-1) {
			t.Errorf("ping %d: %+v", i, d)
		}
		if first, second := v.TakeAnswer(q.seq), v.TakeAnswer(q.seq); !first || second {
			t.Errorf("ping %d: answers taken: %v, %v", i, first, second)
		}
		q.onTimer(v.Core, v.now)
	}
}

func TestUnsetClockAllowsNoHighIncarnationWithoutAKey(t *testing.T) {
	v := startKeyed(0, time.Unix(1000, 0), false)
	v.hear(memberNumber(1, uint32(rightClock.Unix()), ""))
	fx := v.effects()
	if !v.Member("m1").Gone() {
		t.Error("m1 was accepted with an incarnation far ahead of the local clock")
	}
	if countTraces(fx, swim.TraceIdentity) > 0 {
		t.Errorf("trace = %+v, want no identity event", fx.Trace)
	}
}

func TestLeaveOvertakesARecordAtTheSigner(t *testing.T) {
	v := keyedPair()
	v.UpdateMeta(v.now, []byte("last"))
	s := v.Unsigned()
	v.Leave(v.now)
	v.effects()
	s.Signature = make([]byte, wire.SignatureLen)
	v.Signed(v.now, s)
	if !v.effects().Sign {
		t.Error("the leave message is not signed next")
	}
	if bytes.Contains(v.appendSelf(nil), []byte("last")) {
		t.Error("the node announces a record after Leave")
	}
}

func TestBoundedNumberOfMembersGetTheNextSignedRecordOnce(t *testing.T) {
	v := keyedPair()
	v.UpdateMeta(v.now, []byte("first"))
	for i := range 2 * maxWaiting {
		a := memberNumber(2+i, 1, "")
		v.hear(a)
		v.sendOwnAlive(v.table.Find(a.Node))
		v.sendOwnAlive(v.table.Find(a.Node))
	}
	v.effects()
	v.signedRecord()
	if told := strings.Fields(v.recipients()); len(slices.Compact(told)) != maxWaiting {
		t.Errorf("sent to %v", told)
	}
	v.UpdateMeta(v.now, []byte("second"))
	v.signedRecord()
	if told := v.recipients(); told != "" {
		t.Errorf("sent again to %s", told)
	}
}

func TestTableShowsTheLastSignedRecordUntilTheNodeLeaves(t *testing.T) {
	v := keyedPair()
	tombstone := swim.Entry{Node: &swim.Record{Node: swim.Node{Name: "forgotten", State: swim.Left}}}
	sent := func() *swim.Record {
		entries := []swim.Entry{{Node: v.self.Record(), Incarnation: v.incarnation}, tombstone}
		v.Credentials(entries)
		return entries[0].Node
	}
	v.UpdateMeta(v.now, []byte("unsigned"))
	if meta := sent().Meta; len(meta) > 0 {
		t.Errorf("the metadata are %q", meta)
	}
	v.Leave(v.now)
	if state := sent().State; state != swim.Left {
		t.Errorf("the node is %v", state)
	}
}
