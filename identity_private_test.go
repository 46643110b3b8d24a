package memberlist

import (
	"bytes"
	"crypto/ed25519"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	metrics "github.com/hashicorp/go-metrics"

	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/seal"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
	"github.com/swimguard/memberlist/internal/test/metertest"
	"github.com/swimguard/memberlist/internal/wire"
)

func ownKey(seed byte) ed25519.PrivateKey {
	return ed25519.NewKeyFromSeed(bytes.Repeat([]byte{seed}, ed25519.SeedSize))
}

// certifiedIdentity returns an Identity that requires certificates from ownKey(0).
func certifiedIdentity(t *testing.T, name string, key ed25519.PrivateKey) *Identity {
	t.Helper()
	certificate, err := SignMember(ownKey(0), "", name, publicKeyOf(key), time.Now().AddDate(1, 0, 0))
	if err != nil {
		t.Fatal(err)
	}
	return &Identity{Key: key, Certificate: certificate, Authorities: []ed25519.PublicKey{publicKeyOf(ownKey(0))}, Require: true}
}

// signedRecord returns the record of friend, with another name and incarnation, as id signs it.
func signedRecord(name string, incarnation uint32, id *Identity) wire.Alive {
	a := friend
	a.Node, a.Incarnation, a.Meta = []byte(name), incarnation, fmt.Append(nil, incarnation)
	return signedBy(a, id)
}

func stateOf(a wire.Alive) wire.NodeState {
	return wire.NodeState{Name: a.Node, Addr: a.Addr, Port: a.Port, Meta: a.Meta, Incarnation: a.Incarnation, Vsn: a.Vsn}
}

func signedBy(a wire.Alive, id *Identity) wire.Alive {
	shown := wire.Credential{Key: id.publicKey(), Certificate: id.Certificate}
	a.Vsn = shown.Into(a.Vsn)
	shown.Signature = ed25519.Sign(id.Key.(ed25519.PrivateKey), wire.AliveStatement(nil, &a, shown))
	a.Vsn = shown.Into(a.Vsn)
	return a
}

// startCertified starts a quiet node that knows friend, which has the returned Identity.
func startCertified(t *testing.T) (*Memberlist, *tapTransport, *metertest.Sink, *Identity) {
	sink := metertest.NewSink(t)
	c, tap := tapConfig("self")
	c.Identity, c.MetricLabels = certifiedIdentity(t, "self", ownKey(1)), []metrics.Label{sink.Label}
	m, id := start(t, c), certifiedIdentity(t, "friend", ownKey(2))
	m.receive(packetOf(signedRecord("friend", 1, id).Append(nil)))
	return m, tap, sink, id
}

func TestSignedRecordVector(t *testing.T) {
	key := ed25519.NewKeyFromSeed(unhex(t, "000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f"))
	self := &swim.Node{Name: "n1", Addr: []byte{127, 0, 0, 1}, Port: 7946, Meta: []byte("m"), PMin: 1, PMax: 5, PCur: 2}
	statement := core.New(swim.Params{Seal2: true}, unpredictable()).Introduce(time.Unix(1800000000, 0), self, wire.Credential{Key: publicKeyOf(key)})
	want := unhex(t, "2d62f84a53d493e9ff73ffa1922175fa9017a87740be720d0f6380181d3ecd10582ac5bcf7633f51b6d32d734137f31b08b644934986fbb9ebfceafeac4f3102")
	if got, err := sign(key, statement.Bytes([]byte("blue"))); err != nil || !bytes.Equal(got, want) {
		t.Errorf("signature %x, %v", got, err)
	}
}

// mergeRecords merges a table of these records, as the listener of a push/pull or as its dialer.
func mergeRecords(t *testing.T, m *Memberlist, dialed, join bool, records ...wire.Alive) {
	b := wire.PushPullHeader{Nodes: len(records), Join: join}.Append(nil)
	for _, a := range records {
		b = stateOf(a).Append(b)
	}
	r, remote := readPushPull(t, m, b)
	defer r.close()
	remote.asked = dialed
	m.mergeNodes(remote)
	synctest.Wait()
}

func TestFloodOfTablesKeepsNoNewcomerOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, _, sink, id := startCertified(t)
		flood := slices.Repeat([]wire.Alive{signedRecord("invented", 1, id)}, checksPerSecond+10)
		record := func(name string) wire.Alive { return signedRecord(name, 1, certifiedIdentity(t, name, ownKey(3))) }
		if mergeRecords(t, m, false, true, flood...); !slices.Contains(sink.Reasons(), reason.TooManySignatures.String()) {
			t.Fatal("all records were checked")
		}
		if mergeRecords(t, m, false, true, record("joins")); find(m, "joins") == nil {
			t.Error("a node whose Join has succeeded is no member")
		}
		if mergeRecords(t, m, true, false, record("joins"), record("listed")); find(m, "listed") == nil {
			t.Error("a table that the node has asked for brings no member")
		}
	})
}

// shutOut forges a packet in the session of the node "from". The node "at" then refuses that session for 30 s.
func shutOut(from, at *Memberlist) {
	var cipher seal.Cipher
	key := from.config.Keyring.primary()
	h := from.beginSeal(&cipher, key, new(seal.Scope))
	h[seal.HeaderLen-4] += 0x40 // the sequence number
	cipher.Reset(&key.Key, &h, new(seal.Scope))
	at.receive(packetOf(cipher.Seal(h[:], []byte{byte(wire.TypeUser)})))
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
				var user userDelegate
				a, b := pair(t, func(i int, c *Config) {
					required(c)
					c.Identity, c.Events = &Identity{Key: ownKey(byte(1 + i))}, &user
					c.DisableTcpPings, c.PushPullInterval = true, 1000*time.Hour
				})
				time.Sleep(time.Minute)
				user.take()
				shutOut(a, b)
				shutOut(b, a)
				a.identity.mu.Lock()
				a.identity.gossip.Take(time.Now(), time.Hour, 0) // as a flood does
				a.identity.pulled.Take(time.Now(), time.Hour, 0) // as the liar's long answer to a push/pull does
				a.identity.mu.Unlock()
				lie.Suspect.Incarnation, lie.Dead.Incarnation = a.incarnationOf("b"), a.incarnationOf("b")
				a.feed(&lie)
				time.Sleep(25 * time.Second)
				if events := user.take(); len(events) > 0 {
					t.Errorf("events: %v", events)
				}
			})
		})
	}
}
