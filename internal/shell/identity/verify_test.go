package identity_test

import (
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
	"github.com/swimguard/memberlist/internal/test/metertest"
	"github.com/swimguard/memberlist/internal/test/nodetest"
	"github.com/swimguard/memberlist/internal/wire"
)

// receive hands a packet from Friend to m.
func receive(m *memberlist.Memberlist, b []byte) {
	nodetest.PartOf[packet.Reader](m).Receive((*packet.Packet)(nodetest.PacketOf(b)))
}

func TestFloodOfTablesKeepsNoNewcomerOut(t *testing.T) {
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
func TestForgedSessionsAndAFloodOfSignaturesBuryNobody(t *testing.T) {
	for name, lie := range map[string]swim.Message{
		"accusation": {Type: wire.TypeSuspect, Suspect: wire.Suspect{Node: []byte("b"), From: []byte("liar")}},
		"verdict":    {Type: wire.TypeDead, Dead: wire.Dead{Node: []byte("b"), From: []byte("liar")}},
		"goodbye":    {Type: wire.TypeDead, Dead: wire.Dead{Node: []byte("b"), From: []byte("b")}},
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
