package identity_test

import (
	"bytes"
	"crypto/ed25519"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim/core"

	"github.com/swimguard/memberlist/internal/shell/identity"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/nodetest"
	"github.com/swimguard/memberlist/internal/wire"
)

func TestSignedRecordVector(t *testing.T) {
	key := ed25519.NewKeyFromSeed(nodetest.Unhex(t, "000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f"))
	own := wire.Credential{Key: identity.PublicKeyOf(key), Started: 1800000000}
	record := &wire.Alive{
		Node: []byte("n1"), Incarnation: 1800000000, Addr: []byte{127, 0, 0, 1}, Port: 7946, Meta: []byte("m"),
		Vsn: own.Into([]byte{1, 5, 2, 0, 0, 0, (&swim.Params{Seal2: true}).Flags()}),
	}
	want := nodetest.Unhex(t, "2d62f84a53d493e9ff73ffa1922175fa9017a87740be720d0f6380181d3ecd10582ac5bcf7633f51b6d32d734137f31b08b644934986fbb9ebfceafeac4f3102")
	if got, err := identity.Sign(key, wire.AliveStatement([]byte("blue"), record, own)); err != nil || !bytes.Equal(got, want) {
		t.Errorf("signature %x, %v", got, err)
	}
	params := swim.Params{Seal2: true}
	self := &swim.Node{Name: "n1", Addr: record.Addr, Port: 7946, Meta: record.Meta, PMin: 1, PMax: 5, PCur: 2}
	first := core.New(params, rand.New(rand.NewPCG(1, 1))).Introduce(time.Unix(1800000000, 0), self, wire.Credential{Key: own.Key})
	record.Incarnation = params.FirstIncarnation() + 1800000000%(1<<21)
	if !bytes.Equal(first.Bytes([]byte("blue")), wire.AliveStatement([]byte("blue"), record, own)) {
		t.Error("a node signs other bytes than those of its first record")
	}
}
