package core

import (
	"bytes"
	"encoding/binary"
	"strings"
	"testing"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// keyedRecord describes a record of m1.
type keyedRecord struct {
	key      int    // 0 for none
	days     int    // until the certificate ends; 0 for none
	newer    uint32 // is added to the incarnation
	started  uint32
	meta     string
	moved    bool
	unsigned bool
	then     swim.State // what becomes of m1 afterwards
}

func (r keyedRecord) alive() *wire.Alive {
	a := memberNumber(1, 1+r.newer, r.meta)
	if r.moved {
		a.Port++
	}
	shown := wire.Credential{Key: keyNumber(r.key), Started: r.started}
	if !r.unsigned {
		shown.Signature = make([]byte, wire.SignatureLen)
	}
	if r.days != 0 {
		shown.Certificate = make([]byte, wire.CertificateLen)
		binary.BigEndian.PutUint32(shown.Certificate, uint32(rightClock.AddDate(0, 0, r.days).Unix()))
	}
	if r.key != 0 {
		a.Vsn = shown.Into(a.Vsn)
	}
	return a
}

// afterRecords returns the node m0, which has heard these records. It has an authority, unless it requires keys.
func afterRecords(require bool, records ...keyedRecord) *viewer {
	v := startKeyed(0, rightClock, require)
	v.p.Identity.Authority = !require
	for _, r := range records {
		v.hear(r.alive())
		if r.then != swim.Alive {
			v.lose("m1", r.then)
		}
	}
	v.effects()
	return v
}

// reactionTo says what the node does with a record of m1. It returns "" if the node ignores the record.
func (v *viewer) reactionTo(a *wire.Alive) string {
	m := v.table.Named("m1")
	record, incarnation := m.Record(), m.Incarnation()
	v.hear(a)
	fx := v.effects()
	var did []string
	note := func(what string, happened bool) {
		if happened {
			did = append(did, what)
		}
	}
	note("takes", m.Record() != record || m.Incarnation() != incarnation)
	note("asks", v.recordQueries[m] != nil)
	note("checks the owner", v.claims.of(m) != nil)
	note("warns", countTraces(fx, swim.TraceIdentity)+countTraces(fx, swim.TraceNewKey) > 0)
	return strings.Join(did, ", ")
}

func TestKeysDecideWhichRecordCounts(t *testing.T) {
	type records = []keyedRecord
	left := keyedRecord{key: 1, started: 1, then: swim.Left}
	for name, tt := range map[string]struct {
		require bool
		records records
		want    string // the reaction to the last record
	}{
		"a signed update":             {false, records{{key: 1}, {key: 1, newer: 1}}, "takes"},
		"an old copy without the key": {false, records{{key: 1, newer: 1}, {}}, ""},
		"a first key":                 {false, records{{}, {key: 1}}, "asks"},
		"another key":                 {false, records{{key: 1}, {key: 2}}, "asks"},
		"an unsigned return":          {true, records{{key: 1, then: swim.Dead}, {key: 1, newer: 1, unsigned: true}}, "asks"},
		"an unsigned record again":    {false, records{{key: 1, unsigned: true}, {key: 1, unsigned: true}}, ""},
		"signed metadata that differ": {false, records{{key: 1, unsigned: true}, {key: 1, meta: "true"}}, "asks"},

		"a restart elsewhere":             {true, records{left, {key: 1, started: 2, moved: true}}, "takes"},
		"an unsigned restart elsewhere":   {true, records{left, {key: 1, started: 2, moved: true, unsigned: true}}, ""},
		"a successor with a slower clock": {true, records{left, {key: 2, moved: true}}, "takes"},
		"a successor without a key":       {false, records{left, {moved: true}}, "takes"},
		"a successor that needs a key":    {true, records{left, {newer: 1, moved: true}}, "warns"},
		"an old record without a key":     {true, records{left, {moved: true}}, ""},

		"a replay from another address":      {true, records{left, {key: 1, started: 1, moved: true}}, ""},
		"a replay from before a move":        {true, records{left, {key: 1, started: 2, moved: true}, {key: 1, started: 1, newer: 1}}, ""},
		"a replay after an unsigned move":    {true, records{{key: 2, then: swim.Left}, {key: 1, moved: true, unsigned: true}, {key: 1}}, ""},
		"a replay with a longer certificate": {false, records{{key: 1, days: 1, started: 1}, {key: 1, days: 2, newer: 1}}, "asks"},

		"a longer certificate":                   {false, records{{key: 1, days: 1}, {key: 2, days: 2, newer: 1}}, "takes, warns"},
		"a longer certificate elsewhere":         {false, records{{key: 1, days: 1}, {key: 2, days: 2, moved: true}}, "takes, warns"},
		"a longer certificate in an old record":  {false, records{{key: 1, days: 1}, {key: 2, days: 2}}, "asks"},
		"a certificate against no key":           {false, records{{}, {key: 2, days: 2, moved: true}}, "checks the owner"},
		"a shorter certificate":                  {false, records{{key: 1, days: 2}, {key: 2, days: 1, moved: true}}, ""},
		"a successor with a shorter certificate": {false, records{{key: 1, days: 2, then: swim.Left}, {key: 2, days: 1, moved: true}}, "warns"},
		"a successor with an equal certificate":  {false, records{{key: 1, days: 2, then: swim.Left}, {key: 2, days: 2, moved: true}}, "takes"},
		"a successor without a certificate":      {false, records{{key: 1, days: 2, then: swim.Left}, {key: 2, moved: true}}, ""},
		"an expired certificate":                 {false, records{left, {key: 2, days: -1, moved: true}}, "warns"},

		"an update after a thief's late start": {false, records{{key: 1}, {key: 1, started: 9}, {key: 2, days: 1, newer: 1}, {key: 2, days: 1, newer: 2}}, "takes"},
	} {
		last := len(tt.records) - 1
		v := afterRecords(tt.require, tt.records[:last]...)
		if got := v.reactionTo(tt.records[last].alive()); got != tt.want {
			t.Errorf("%s: %q, want %q", name, got, tt.want)
		}
	}
}

func TestUnsignedVersionsAreNotTrusted(t *testing.T) {
	a := keyedRecord{key: 1}.alive()
	a.Vsn[2]++
	if got := afterRecords(true, keyedRecord{key: 1, unsigned: true}).reactionTo(a); got != "asks" {
		t.Errorf("the reaction is %q", got)
	}
}

func TestSignatureIsCheckedIfItCouldChangeSomething(t *testing.T) {
	v := afterRecords(false, keyedRecord{key: 1})
	for r, want := range map[keyedRecord]bool{{key: 1}: true, {key: 1, moved: true}: true, {key: 2}: false, {key: 1, started: 1}: false} {
		if _, old := v.Compare(r.alive()); old != want {
			t.Errorf("%+v: old is %v", r, old)
		}
	}
	own := v.signedRecord()
	for port, want := range map[uint16]bool{1: true, 2: false} {
		own.Port = port
		if _, old := v.Compare(own); old != want {
			t.Errorf("the node's own record at port %d: old is %v", port, old)
		}
	}
	v = afterRecords(false, keyedRecord{key: 1, unsigned: true})
	if _, old := v.Compare(keyedRecord{key: 1}.alive()); old {
		t.Error("a member's first signature is old")
	}
}

func TestSignedLeaveCountsOnceAndOutdatesEarlierRecords(t *testing.T) {
	sig := wire.Credential{Key: keyNumber(1), Signature: make([]byte, wire.SignatureLen)}.LeaveSig()
	for state, want := range map[swim.State]int{swim.Alive: 1, swim.Dead: 0} {
		v := afterRecords(true, keyedRecord{key: 1, then: state})
		v.handleDead(v.now, &wire.Dead{Node: []byte("m1"), From: []byte("m1"), Incarnation: 2, Sig: sig})
		v.hear(keyedRecord{key: 1, newer: 1}.alive())
		m := v.table.Named("m1")
		if n := countTraces(v.effects(), swim.TraceDead); n != want || m.State() != swim.Left {
			t.Errorf("was %v: is %v, and was removed %d times", state, m.State(), n)
		}
		if !bytes.Contains(appendUpdate(nil, &m.Update.Value), sig) {
			t.Errorf("was %v: the gossip lacks the signature", state)
		}
	}
}

func TestNodeWithoutAnIdentityAcceptsNoKey(t *testing.T) {
	v := newViewer(0, 1)
	v.hear(keyedRecord{key: 1}.alive())
	if v.KeyOf("m1") != nil || v.FallsShort("m1") {
		t.Errorf("key %x, falls short %v", v.KeyOf("m1"), v.FallsShort("m1"))
	}
}

// A former process may have left in the second in which this one started.
func TestNodeRefutesALeaveWithItsOwnSignature(t *testing.T) {
	v := keyedPair()
	before := v.incarnation
	v.handleDead(v.now, &wire.Dead{Node: []byte("m0"), From: []byte("m0"), Incarnation: before, Sig: v.Shown("m0").LeaveSig()})
	if v.self.Gone() || v.incarnation <= before {
		t.Errorf("the node is %v, and has not refuted", v.self.State())
	}
}

func TestSignedLeaveEndsTheCrashCheck(t *testing.T) {
	v := afterRecords(true, keyedRecord{key: 1})
	m := v.table.Named("m1")
	v.startCrashCheck(v.now, m, true)
	v.handleDead(v.now, &wire.Dead{Node: []byte("m1"), From: []byte("m1"), Incarnation: 1, Sig: v.Shown("m1").LeaveSig()})
	if m.State() != swim.Left || v.crashChecks.about(m) != nil {
		t.Errorf("m1 is %v, with %d crash checks", m.State(), len(v.crashChecks.active))
	}
}
