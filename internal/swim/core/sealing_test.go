package core

import (
	"reflect"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

func TestVersion2GoesToLiveMembersThatAskForIt(t *testing.T) {
	v := newViewer(0, 1)
	v.AnnounceFlag(v.now, swim.FlagSeal2, true)
	check := func(name string, stream, packet swim.Sealing) {
		t.Helper()
		to := swim.Endpoint{Name: name}
		v.effects()
		v.fx.Send(to, wire.Ack{}.Append(v.fx.Buf))
		v.fx.Send(to, wire.Ack{}.Append(v.fx.Buf)).Sealing = swim.SealFallback
		v.ChooseSealings()
		if d := v.effects().Datagrams; v.SealingFor(to) != stream || d[0].Sealing != packet || d[1].Sealing != swim.SealFallback {
			t.Errorf("%s: stream %v, packet %v, fallback %v", name, v.SealingFor(to), d[0].Sealing, d[1].Sealing)
		}
	}
	check("seed", swim.SealOld, swim.SealAny)
	asks := memberNumber(1, 1, "")
	asks.Vsn = append(asks.Vsn, swim.FlagSeal2)
	v.hear(asks)
	v.hear(memberNumber(2, 1, ""))
	check("m1", swim.SealNew, swim.SealNew)
	check("m2", swim.SealOld, swim.SealAny)
	check("seed", swim.SealOld, swim.SealAny)
	v.lose("m2", swim.Dead)
	check("seed", swim.SealNew, swim.SealAny)
	v.lose("m1", swim.Dead)
	check("m1", swim.SealOld, swim.SealAny)
}

func TestAnswerToAPingThatMayBeAReplay(t *testing.T) {
	m1 := []byte("m1")
	for name, tt := range map[string]struct {
		change   func(*viewer, *swim.Message)
		messages int // the ack, and then the node's record
	}{
		"from a member":         {func(*viewer, *swim.Message) {}, 2},
		"from a non-member":     {func(_ *viewer, m *swim.Message) { m.Ping.SourceNode = nil }, 1},
		"to a node that leaves": {func(v *viewer, _ *swim.Message) { v.Leave(v.now) }, 1},
		"to a refused node":     {func(v *viewer, _ *swim.Message) { v.self = nil }, 1},
		"for another node":      {func(_ *viewer, m *swim.Message) { m.Ping.Node = m1 }, 0},
		"with a question":       {func(_ *viewer, m *swim.Message) { m.Ping.Want = []byte{1} }, 0},
		"with a leave message":  {func(_ *viewer, m *swim.Message) { m.Dead.Node = m1 }, 0},
	} {
		v := newViewer(0, 2)
		m := &swim.Message{Type: wire.TypePing, Sealing: swim.SealOld, From: v.table.Find(m1).Endpoint()}
		m.Ping = wire.Ping{SourceNode: m1, SourceAddr: []byte{10, 0, 0, 1}, SourcePort: 1}
		tt.change(v, m)
		v.effects()
		v.HandleUnproven(v.now, m)
		if n := len(v.effects().Msgs); n != tt.messages {
			t.Errorf("%s: %d messages, want %d", name, n, tt.messages)
		}
	}
}

// The shell has checked no signature in such a message, and reuses its fields.
func TestMessageThatMayBeAReplayBringsNoRecord(t *testing.T) {
	forged := keyedRecord{key: 1, newer: 1, meta: "forged"}.alive()
	for kind, record := range map[wire.Type][]byte{wire.TypeAck: forged.Append(nil)[1:], wire.TypeAlive: nil} {
		v := afterRecords(true, keyedRecord{key: 1})
		q := v.queryRecord(v.now, v.table.Named("m1"))
		v.HandleUnproven(v.now, &swim.Message{Type: kind, Sealing: swim.SealNew, Ack: wire.Ack{SeqNo: q.seq, Alive: record}, Alive: *forged})
		if len(v.Member("m1").Meta) > 0 {
			t.Errorf("%v: the record counts", kind)
		}
	}
}

func TestOnlyRefutationsAndNewSuspicionsOfTheNodeAreSafeToReplay(t *testing.T) {
	v := afterRecords(true, keyedRecord{key: 1})
	check := func(m swim.Message, want bool) {
		t.Helper()
		if v.IsTimeless(&m) != want {
			t.Errorf("want %v for %+v", want, m)
		}
	}
	own := v.signedRecord()
	own.Incarnation++
	for a, want := range map[*wire.Alive]bool{
		keyedRecord{key: 1, newer: 1}.alive():                 true,
		keyedRecord{key: 1}.alive():                           false,
		keyedRecord{key: 2, newer: 1}.alive():                 false,
		keyedRecord{key: 1, newer: 1, moved: true}.alive():    false,
		keyedRecord{key: 1, newer: 1, unsigned: true}.alive(): false,
		memberNumber(2, 1, ""):                                false,
		own:                                                   false,
	} {
		check(swim.Message{Type: wire.TypeAlive, Alive: *a}, want)
	}
	accuse := func(name string, incarnation uint32, want bool) {
		check(swim.Message{Type: wire.TypeSuspect, Suspect: wire.Suspect{Node: []byte(name), Incarnation: incarnation}}, want)
		check(swim.Message{Type: wire.TypeDead, Dead: wire.Dead{Node: []byte(name), Incarnation: incarnation}}, want)
	}
	accuse("m0", v.incarnation, true)
	accuse("m0", v.incarnation-1, false)
	accuse("m1", v.incarnation, false)
}

func TestChallengeAndProofReachTheirRecipient(t *testing.T) {
	v := newViewer(0, 3)
	live, dead := v.table.Named("m1").Endpoint(), v.table.Named("m2").Endpoint()
	v.lose("m2", swim.Dead)
	v.effects()
	v.Challenge(swim.Endpoint{})
	v.p.RequiresNames = true
	v.Challenge(swim.Endpoint{Addr: dead.Addr})
	v.Challenge(swim.Endpoint{Addr: live.Addr})
	v.Challenge(swim.Endpoint{Addr: live.Addr, Name: "successor"})
	if got := v.recipients(); got != "m1 successor" {
		t.Errorf("the challenges go to %q", got)
	}
	v.AnswerChallenge(&live, &wire.Ping{}, nil)
	if d := v.effects().Datagrams[0]; d.To.Addr != live.Addr || d.Sealing != swim.SealNew {
		t.Errorf("the proof is %+v", d)
	}
}

func TestReplayedAckDoesNotEndIsolation(t *testing.T) {
	v := newViewer(0, 2)
	before := v.health
	v.HandleUnproven(v.now.Add(time.Minute), &swim.Message{Type: wire.TypeAck, Sealing: swim.SealNew, Ack: wire.Ack{SeqNo: 1}})
	if !reflect.DeepEqual(v.health, before) {
		t.Errorf("the health was %+v, and is %+v", before, v.health)
	}
}
