package core

import (
	"bytes"
	"crypto/sha512"
	"encoding/binary"
	"maps"
	"math"
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/admit"
	"github.com/swimguard/memberlist/internal/wire"
)

// FuzzIdentities gives a core with an Identity any messages that the shell would pass on, while its
// signer takes any time. The invariants must hold after every step, each signature that the core
// sends must fit its message, and each ticket must complete once. Only the member's key, an answer
// or a longer certificate may change a live member's record.
func FuzzIdentities(f *testing.F) {
	for seed := range 200 {
		in := make([]byte, 400)
		rand.NewChaCha8([32]byte{byte(seed)}).Read(in)
		f.Add(in)
	}
	f.Fuzz(func(t *testing.T, in []byte) {
		k := &keyedCore{t: t, in: in[:min(len(in), 1000)], now: time.Unix(1_800_000_000, 0), tickets: map[swim.Ticket]bool{}}
		k.start()
		for len(k.in) > 0 {
			k.act()
		}
		for range 30 {
			k.sign()
			k.pass(5 * time.Second)
		}
		if len(k.tickets) > 0 || len(k.c.recordQueries) > 0 || k.c.Unsigned() != nil {
			t.Errorf("tickets %v, %d inquiries, unsigned %v", k.tickets, len(k.c.recordQueries), k.c.Unsigned())
		}
	})
}

// A suspicion that runs out while a forged leave message is being checked waits for the result. It must
// go on when the member answers that it stays.
func TestSuspicionGoesOnAfterAForgedLeaveMessage(t *testing.T) {
	k := &keyedCore{t: t, now: time.Unix(1_800_000_000, 0)}
	k.start()
	b := []byte("b")
	a := wire.Alive{Node: b, Incarnation: 1, Addr: []byte{10, 0, 0, 'b'}, Port: 1, Vsn: []byte{1, 5, 2, 0, 0, 0, 0}}
	shown := wire.Credential{Key: keyNumber(1)}
	a.Vsn = shown.Into(a.Vsn)
	shown.Signature = digest(shown.Key, wire.AliveStatement(nil, &a, shown))
	a.Vsn = shown.Into(a.Vsn)
	k.handle(swim.Message{Type: wire.TypeAlive, Alive: a})
	k.handle(swim.Message{Type: wire.TypeSuspect, Suspect: wire.Suspect{Node: b, Incarnation: 1, From: []byte("c")}})
	m := k.c.table.Find(b)
	k.pass(detailsOf(m).suspicion.timer.At().Sub(k.now) - time.Millisecond)
	k.handle(swim.Message{Type: wire.TypeDead, Dead: wire.Dead{Node: b, Incarnation: 1, From: b}})
	k.pass(2 * time.Millisecond)
	k.handle(swim.Message{Type: wire.TypeAck, Ack: wire.Ack{SeqNo: detailsOf(m).leaveCheck.seq}})
	k.settle()
	if detailsOf(m).leaveCheck != nil || m.State() != swim.Suspect {
		t.Errorf("b is %v, departure %v", m.State(), detailsOf(m).leaveCheck)
	}
}

// keyedCore turns bytes into the inputs of a core.
type keyedCore struct {
	t       *testing.T
	c       *Core
	in      []byte
	now     time.Time
	tickets map[swim.Ticket]bool // the tickets that have not completed
	wake    bool                 // the core has asked for a signature
	signing *Statement           // the statement that the signer works on
}

// next returns a number below n.
func (k *keyedCore) next(n int) int {
	if len(k.in) == 0 {
		return 0
	}
	b := k.in[0]
	k.in = k.in[1:]
	return int(b) % n
}

// digest stands for a signature.
func digest(key, statement []byte) []byte {
	sum := sha512.Sum512(append(statement, key...))
	return sum[:]
}

func keyNumber(n int) []byte { return bytes.Repeat([]byte{byte(n)}, wire.KeyLen) }

func (k *keyedCore) certificate(days int) []byte {
	return append(binary.BigEndian.AppendUint32(nil, uint32(1_800_000_000+days*86400)), make([]byte, wire.SignatureLen)...)
}

func (k *keyedCore) start() {
	p, mode := swim.LAN(), k.next(4)
	p.Name, p.Identity = "a", swim.IdentityPolicy{On: true, Authority: mode&1 != 0, Require: mode&2 != 0}
	k.c = New(p, rand.New(rand.NewPCG(1, 1)))
	self := &swim.Node{Name: "a", Addr: []byte{10, 0, 0, 'a'}, Port: 1, PMin: 1, PMax: 5, PCur: 2}
	first := k.c.Introduce(k.now, self, wire.Credential{Key: keyNumber(0), Certificate: k.certificate(1)})
	first.Signature = digest(keyNumber(0), first.Bytes(nil))
	k.c.Start(k.now, self)
	k.c.table.KeepSymbols(1) // as in a large table, so that Check sees whether it follows each change
	k.settle()
}

func (k *keyedCore) name() []byte { return []byte{"abcbcd"[k.next(6)]} }

// incarnation returns a number near the incarnation of the member, or near a limit.
func (k *keyedCore) incarnation(name []byte) uint32 {
	switch n := k.next(32); n {
	case 0:
		return math.MaxUint32 - uint32(k.next(2))
	case 1:
		return uint32(k.now.Unix()) + maxJump - uint32(k.next(64))
	default:
		return k.c.Member(string(name)).Incarnation + uint32(n%4) - 1
	}
}

func (k *keyedCore) credential() wire.Credential {
	return wire.Credential{Key: keyNumber(k.next(5) / 3), Started: uint32(k.next(3))}
}

func (k *keyedCore) record(name []byte) wire.Alive {
	a := wire.Alive{
		Node: name, Incarnation: k.incarnation(name), Addr: []byte{10, 0, 0, name[0]}, Port: uint16(1 + k.next(5)/3),
		Meta: make([]byte, k.next(3)), Vsn: []byte{1, 5, 2, 0, 0, 0, byte(k.next(2)) * swim.FlagWires},
	}
	shown := k.credential()
	switch form := k.next(8); form {
	case 0:
		a.Vsn = a.Vsn[:swim.VersionsLen]
	case 1:
		a.Vsn = wire.Credential{}.Into(a.Vsn)
	case 2:
		a.Vsn = shown.Into(a.Vsn)
	default:
		a.Vsn = shown.Into(a.Vsn)
		if form > 3 {
			shown.Certificate = k.certificate([]int{-1, 1, 1, 2}[form-4])
		}
		shown.Signature = digest(shown.Key, wire.AliveStatement(nil, &a, shown))
		a.Vsn = shown.Into(a.Vsn)
	}
	return a
}

func (k *keyedCore) handle(m swim.Message) {
	m.Received = k.now
	k.c.Handle(k.now, &m)
}

func (k *keyedCore) act() {
	c := k.c
	switch name := k.name(); k.next(16) {
	case 0, 1, 2, 3:
		a := k.record(name)
		k.guard(&a, func() { k.handle(swim.Message{Type: wire.TypeAlive, Alive: a}) })
	case 4:
		a := k.record(name)
		state := wire.NodeState{Name: name, Addr: a.Addr, Port: a.Port, Meta: a.Meta, Incarnation: a.Incarnation, State: k.next(4), Vsn: a.Vsn}
		origin, _ := c.BeginMerge(netip.Addr{}, k.next(2) == 0, nil, 1)
		k.guard(&a, func() { c.Merge(k.now, origin, []wire.NodeState{state}) })
	case 5:
		k.handle(swim.Message{Type: wire.TypeSuspect, Suspect: wire.Suspect{Node: name, Incarnation: k.incarnation(name), From: k.name(), Ended: k.next(4) == 0}})
	case 6, 7:
		d := wire.Dead{Node: name, Incarnation: k.incarnation(name), From: name}
		if how := k.next(3); how == 0 {
			d.From = k.name()
		} else if shown := k.credential(); how == 1 {
			shown.Signature = digest(shown.Key, wire.LeaveStatement(nil, name, d.Incarnation, shown.Started))
			d.Sig = shown.LeaveSig()
		}
		k.handle(swim.Message{Type: wire.TypeDead, Dead: d})
	case 8, 9, 10:
		if awaited := slices.Sorted(maps.Keys(c.awaited)); len(awaited) > 0 {
			m := swim.Message{Type: wire.TypeAck, Ack: wire.Ack{SeqNo: awaited[k.next(len(awaited))], Left: k.next(8) == 0}}
			if q, ok := c.awaited[m.Ack.SeqNo].(*recordQuery); ok && k.next(3) > 0 && c.TakeAnswer(q.seq) {
				m.Alive = k.record([]byte(q.member.Name()))
				m.Ack.Alive = m.Alive.Append(nil)[1:]
			}
			k.handle(m)
		}
	case 11:
		k.handle(swim.Message{Type: wire.TypePing, Ping: wire.Ping{SourceNode: name, SourceAddr: []byte{10, 0, 0, name[0]}, SourcePort: 1, Ask: k.next(2) == 0}})
	case 12, 13:
		n := time.Duration(k.next(128))
		k.pass(n * n * time.Millisecond / time.Duration(1+15*k.next(2)))
	case 14:
		k.sign()
	case 15:
		switch n := k.next(16); {
		case n == 0:
			k.tickets[c.Leave(k.now)] = true
		case n < 4:
			c.p.Seal2 = !c.p.Seal2
		default:
			k.tickets[c.UpdateMeta(k.now, make([]byte, n%3))] = true
		}
		delete(k.tickets, 0)
	}
	k.settle()
}

// guard checks that f, which handles a, changes a live member with a key only if a allows it.
func (k *keyedCore) guard(a *wire.Alive, f func()) {
	m := k.c.table.Find(a.Node)
	if m == nil || m.Gone() || !k.c.keyed(m) {
		f()
		return
	}
	was, versions := m.Record(), extendedVersions(m)
	have, got := k.c.credentialOf(versions), k.c.credentialOf(a.Vsn)
	f()
	changed := was.Port != m.Record().Port || !bytes.Equal(was.Meta, m.Record().Meta) || !bytes.Equal(versions, extendedVersions(m))
	if changed && got.until <= have.until && !(got.signedBy(have.key) && got.started >= have.started) {
		k.t.Fatalf("%+v has changed %+v into %+v", a, was, m.Record())
	}
}

// sign ends a signature, and begins the next one, as the shell's signLoop does.
func (k *keyedCore) sign() {
	if s := k.signing; s != nil {
		s.Signature, k.signing = digest(keyNumber(0), s.Bytes(nil)), nil
		k.c.Signed(k.now, s)
		k.settle()
	}
	if k.wake {
		k.wake, k.signing = false, k.c.Unsigned()
	}
}

func (k *keyedCore) pass(d time.Duration) {
	end := k.now.Add(d)
	for next := k.c.NextDeadline(); !next.IsZero() && !next.After(end); next = k.c.NextDeadline() {
		k.now = swim.MaxTime(k.now, next)
		k.c.Expire(k.now)
		k.settle()
	}
	k.now = end
}

// settle checks the core and its effects. All streams fail.
func (k *keyedCore) settle() {
	c, fx := k.c, new(swim.Effects)
	take(c, fx)
	if err := c.CheckAt(k.now); err != nil {
		k.t.Fatal(err)
	}
	k.wake = k.wake || fx.Sign
	for _, done := range fx.Completed {
		if !k.tickets[done.Ticket] && !c.LeaveConfirmed() { // the acks and the gossip of a leave message both complete its ticket
			k.t.Fatalf("ticket %d completes again", done.Ticket)
		}
		delete(k.tickets, done.Ticket)
	}
	for _, msg := range fx.Msgs {
		var m swim.Message
		m.Decode(wire.Type(msg[0]), msg[1:])
		if len(m.Ack.Alive) > 0 {
			m.Alive.Decode(m.Ack.Alive)
		}
		k.checkSignature(&m.Alive)
		if s := m.Dead.Credential(); s.Key != nil && !bytes.Equal(s.Signature, digest(s.Key, wire.LeaveStatement(nil, m.Dead.Node, m.Dead.Incarnation, s.Started))) {
			k.t.Fatalf("sends %+v with a wrong signature", m.Dead)
		}
	}
	entries := c.AppendEntries(nil)
	for i, vsn := range c.Credentials(entries) {
		if e := entries[i]; e.Node.State == swim.Alive {
			k.checkSignature(new(e.Node.AliveMessage(e.Incarnation, vsn)))
		}
		if m := c.table.All()[i]; c.p.Identity.Require && !c.keyed(m) && m != c.self {
			k.t.Fatalf("%s has no key", m.Name())
		}
	}
	for _, d := range fx.Dials {
		if d.Kind == swim.DialIdleConn {
			c.IdleConnEnded(k.now, d.ID, swim.ConnLapsed)
		} else {
			c.Dialed(k.now, d.ID, false)
		}
	}
}

func (k *keyedCore) checkSignature(a *wire.Alive) {
	if s, ok := wire.CredentialOf(a.Vsn); !ok || s.Signature != nil && !bytes.Equal(s.Signature, digest(s.Key, wire.AliveStatement(nil, a, s))) {
		k.t.Fatalf("sends %+v with a wrong signature", a)
	}
}

// A malicious member has used up the checks of signatures, and the questions to unverified members.
// Without a certificate the suspect may be forged, at the address of a third party.
func TestCertifiedNewMemberIsAskedForItsRefutation(t *testing.T) {
	for _, certified := range []bool{true, false} {
		v, a := newViewer(0, 10), memberNumber(10, 1, "")
		v.now, v.p.Identity = v.now.Add(time.Minute), swim.IdentityPolicy{On: true, Authority: certified, Require: true}
		part := func(n int) []byte { return slices.Repeat([]byte{0xff}, n) }
		a.Vsn = wire.Credential{Key: part(wire.KeyLen), Signature: part(wire.SignatureLen), Certificate: part(wire.CertificateLen)}.Into(a.Vsn)
		v.hear(a)
		for range admit.MaxUnverifiedQuestions {
			v.mayAsk(v.now, v.table.Named("m1"))
		}
		v.handleSuspect(v.now, &wire.Suspect{Incarnation: 1, Node: a.Node, From: []byte("liar")})
		v.effects()
		a.Incarnation, a.Vsn = 2, wire.WithoutSignature(a.Vsn)
		v.hear(a)
		if len(v.effects().Datagrams) == 1 != certified {
			t.Errorf("certified %v: asked %v", certified, !certified)
		}
	}
}

// An unsigned later start must not make the member's own records look like replays.
func TestOnlyASignedRecordShowsALaterStart(t *testing.T) {
	for signed, want := range map[bool]uint32{false: 1, true: 2} {
		k := &keyedCore{t: t, now: time.Unix(1_800_000_000, 0)}
		k.start()
		announce := func(started uint32, sign bool) {
			shown := wire.Credential{Key: keyNumber(1), Started: started}
			a := wire.Alive{Node: []byte("b"), Incarnation: 1, Addr: []byte{10, 0, 0, 'b'}, Port: 1, Vsn: shown.Into([]byte{1, 5, 2, 0, 0, 0, 0})}
			if sign {
				shown.Signature = digest(shown.Key, wire.AliveStatement(nil, &a, shown))
				a.Vsn = shown.Into(a.Vsn)
			}
			k.handle(swim.Message{Type: wire.TypeAlive, Alive: a})
		}
		announce(1, true)
		announce(2, signed)
		m := k.c.table.Named("b")
		if got := knownStart(m, k.c.credentialOf(extendedVersions(m))); got != want {
			t.Errorf("signed %v: the start is %d, want %d", signed, got, want)
		}
	}
}
