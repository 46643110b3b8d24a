package identity_test

import (
	"crypto/ed25519"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	metrics "github.com/hashicorp/go-metrics"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/seal"
	"github.com/swimguard/memberlist/internal/shell/envelope"
	"github.com/swimguard/memberlist/internal/shell/identity"
	"github.com/swimguard/memberlist/internal/shell/packet"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
	"github.com/swimguard/memberlist/internal/test/metertest"
	"github.com/swimguard/memberlist/internal/test/nodetest"
	"github.com/swimguard/memberlist/internal/wire"
)

// receive hands a packet from Friend to m.
func receive(m *memberlist.Memberlist, b []byte) {
	nodetest.PartOf[packet.Reader](m).Receive((*packet.Packet)(nodetest.PacketOf(b)))
}

func TestFloodOfTablesKeepsNoNewMemberOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sink := metertest.NewSink(t)
		c, _ := nodetest.TapConfig("self")
		c.Identity, c.MetricLabels = nodetest.CertifiedIdentity(t, "self", nodetest.OwnKey(1)), []metrics.Label{sink.Label}
		m, id := nodetest.Start(t, c), nodetest.CertifiedIdentity(t, "friend", nodetest.OwnKey(2))
		receive(m, nodetest.SignedRecord("friend", 1, id).Append(nil))
		merge := func(dialed, join bool, records ...wire.Alive) {
			nodetest.MergeTable(t, m, dialed, join, records...)
			synctest.Wait()
		}
		flood := slices.Repeat([]wire.Alive{nodetest.SignedRecord("invented", 1, id)}, nodetest.ChecksPerSecond+10)
		record := func(name string) wire.Alive {
			return nodetest.SignedRecord(name, 1, nodetest.CertifiedIdentity(t, name, nodetest.OwnKey(3)))
		}
		merge(false, true, flood...)
		if !slices.Contains(sink.Reasons(), reason.TooManySignatures.String()) {
			t.Fatal("all records were checked")
		}
		merge(false, true, record("joins"))
		if nodetest.Find(m, "joins") == nil {
			t.Error("a node whose Join has succeeded is no member")
		}
		merge(true, false, record("joins"), record("listed"))
		if nodetest.Find(m, "listed") == nil {
			t.Error("a table that the node has asked for brings no member")
		}
	})
}

// shutOut forges a packet in the session of the node "from". The node "at" then refuses that session for 30 s.
func shutOut(from, at *memberlist.Memberlist) {
	var cipher seal.Cipher
	codec := nodetest.PartOf[envelope.Codec](from)
	key := codec.Incoming().Keys.Primary()
	h := codec.Sealer.Begin(&cipher, key, new(seal.Scope))
	h[seal.HeaderLen-4] += 0x40 // the sequence number
	cipher.Reset(&key.Key, &h, new(seal.Scope))
	receive(at, cipher.Seal(h[:], []byte{byte(wire.TypeUser)}))
}

// After a flood of signatures only an inquiry brings a refutation, and forged sessions stop inquiries.
func TestForgedSessionsAndAFloodOfSignaturesCauseNoFalseDeath(t *testing.T) {
	for name, lie := range map[string]swim.Message{
		"suspect message": {Type: wire.TypeSuspect, Suspect: wire.Suspect{Node: []byte("b"), From: []byte("liar")}},
		"dead message":    {Type: wire.TypeDead, Dead: wire.Dead{Node: []byte("b"), From: []byte("liar")}},
		"goodbye":         {Type: wire.TypeDead, Dead: wire.Dead{Node: []byte("b"), From: []byte("b")}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var user nodetest.UserDelegate
				a, b := nodetest.Pair(t, func(i int, c *memberlist.Config) {
					nodetest.Required(c)
					c.Identity, c.Events = &memberlist.Identity{Key: nodetest.OwnKey(byte(1 + i))}, &user
					c.DisableTcpPings, c.PushPullInterval = true, 1000*time.Hour
				})
				time.Sleep(time.Minute)
				user.Take()
				shutOut(a, b)
				shutOut(b, a)
				nodetest.PartOf[identity.Identity](a).UseUpChecks()
				lie.Suspect.Incarnation, lie.Dead.Incarnation = nodetest.IncarnationInTable(a, "b"), nodetest.IncarnationInTable(a, "b")
				nodetest.Feed(a, &lie)
				time.Sleep(25 * time.Second)
				if events := user.Take(); len(events) > 0 {
					t.Errorf("events: %v", events)
				}
			})
		})
	}
}

// startWithFriend starts the node "self", which requires certificates and knows "friend" with OwnKey(2) at incarnation 1.
func startWithFriend(t *testing.T) (*memberlist.Memberlist, *metertest.Sink) {
	sink := metertest.NewSink(t)
	c, _ := nodetest.TapConfig("self")
	c.Identity = nodetest.CertifiedIdentity(t, "self", nodetest.OwnKey(1))
	c.MetricLabels = []metrics.Label{sink.Label}
	m := nodetest.Start(t, c)
	receive(m, nodetest.SignedRecord("friend", 1, nodetest.CertifiedIdentity(t, "friend", nodetest.OwnKey(2))).Append(nil))
	synctest.Wait()
	return m, sink
}

func TestLeaveCountsOnlyWithACheckedSignature(t *testing.T) {
	signedBy := func(key byte, incarnation uint32) []byte {
		signature := ed25519.Sign(nodetest.OwnKey(key), wire.LeaveStatement(nil, []byte("friend"), incarnation, 0))
		return wire.Credential{Key: nodetest.PublicKeyOf(nodetest.OwnKey(2)), Signature: signature}.LeaveSig()
	}
	for name, tt := range map[string]struct {
		sig           []byte
		flood, counts bool
		dropped       []string
	}{
		"right":               {sig: signedBy(2, 1), counts: true},
		"another key":         {sig: signedBy(3, 1), dropped: []string{reason.Signature.String()}},
		"another incarnation": {sig: signedBy(2, 0), dropped: []string{reason.Signature.String()}},
		"too short":           {sig: signedBy(2, 1)[1:]},
		"beyond the limit":    {sig: signedBy(3, 1), flood: true, dropped: []string{reason.TooManySignatures.String()}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m, sink := startWithFriend(t)
				if tt.flood {
					nodetest.PartOf[identity.Identity](m).UseUpChecks()
				}
				receive(m, wire.Dead{Node: []byte("friend"), From: []byte("friend"), Incarnation: 1, Sig: tt.sig}.Append(nil))
				synctest.Wait()
				if gone := nodetest.Find(m, "friend") == nil; gone != tt.counts {
					t.Errorf("the member is gone: %v", gone)
				}
				nodetest.WantReasons(t, sink, tt.dropped...)
			})
		})
	}
}

func TestMessagesThatChangeNothingUseUpNoChecks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, sink := startWithFriend(t)
		id := nodetest.PartOf[identity.Identity](m)
		id.UseUpChecks()
		old := nodetest.SignedRecord("friend", 1, &memberlist.Identity{Key: nodetest.OwnKey(2)})
		shown, _ := wire.CredentialOf(old.Vsn)
		id.CheckGossip(&old)
		id.CheckGossip(&wire.Alive{Node: []byte("unsigned")})
		id.CheckLeave(&wire.Dead{Node: []byte("stranger"), Sig: shown.LeaveSig()})
		id.CheckLeave(&wire.Dead{Node: old.Node, Incarnation: 0, Sig: shown.LeaveSig()})
		nodetest.WantReasons(t, sink)
		if ok, _ := id.CheckAnswer(&swim.Message{Ack: wire.Ack{Alive: old.Append(nil)[1:]}}); ok {
			t.Error("an answer passes although the node has not asked")
		}
	})
}

func TestTableBringsNoUncheckedSignature(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, _ := startWithFriend(t)
		id := nodetest.PartOf[identity.Identity](m)
		id.UseUpChecks()
		forged := nodetest.StateOf(nodetest.SignedRecord("friend", 2, &memberlist.Identity{Key: nodetest.OwnKey(2)}))
		forged.Meta = []byte("forged")
		kept := id.CheckStates(core.Origin{}, []wire.NodeState{forged}, true, false)
		if shown, _ := wire.CredentialOf(kept[0].Vsn); shown.Signature != nil {
			t.Error("the protocol gets the signature")
		}
	})
}

func TestMalformedRecordIsRefusedAlthoughItIsSigned(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, _ := startWithFriend(t)
		vsn := wire.Credential{}.Into(nodetest.Friend.Vsn)
		for name, tt := range map[string]struct {
			record wire.Alive
			extra  []byte // behind the credential
		}{
			"port 0":            {record: wire.Alive{Node: []byte("friend")}},
			"long metadata":     {record: wire.Alive{Port: 1, Meta: make([]byte, swim.MaxMeta+1)}},
			"a long name":       {record: wire.Alive{Port: 1, Node: make([]byte, swim.MaxNameLen+1)}},
			"a long credential": {record: wire.Alive{Port: 1}, extra: []byte{0}},
		} {
			a := &tt.record
			a.Vsn = vsn
			shown := wire.Credential{Key: nodetest.PublicKeyOf(nodetest.OwnKey(3))}
			shown.Signature = ed25519.Sign(nodetest.OwnKey(3), wire.AliveStatement(nil, a, shown))
			a.Vsn = append(shown.Into(vsn), tt.extra...)
			if nodetest.PartOf[identity.Identity](m).CheckGossip(a) {
				t.Errorf("a record with %s passes", name)
			}
		}
	})
}

// The certificates decide which of two nodes keeps a name.
func TestRivalForTheOwnNameKeepsItsCertificate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, _ := startWithFriend(t)
		rival := nodetest.SignedRecord("self", 1, nodetest.CertifiedIdentity(t, "self", nodetest.OwnKey(3)))
		passes := nodetest.PartOf[identity.Identity](m).CheckGossip(&rival)
		if shown, _ := wire.CredentialOf(rival.Vsn); !passes || shown.Certificate == nil {
			t.Errorf("passes %v with %+v", passes, shown)
		}
	})
}
