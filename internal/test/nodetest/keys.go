package nodetest

import (
	"bytes"
	"context"
	"crypto"
	"crypto/aes"
	"crypto/cipher"
	"crypto/ed25519"
	cryptorand "crypto/rand"
	"fmt"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/wire"
)

func OwnKey(seed byte) ed25519.PrivateKey {
	return ed25519.NewKeyFromSeed(bytes.Repeat([]byte{seed}, ed25519.SeedSize))
}

// CertifiedIdentity returns an Identity that requires certificates from OwnKey(0).
func CertifiedIdentity(t *testing.T, name string, key ed25519.PrivateKey) *memberlist.Identity {
	t.Helper()
	certificate, err := memberlist.SignMember(OwnKey(0), "", name, PublicKeyOf(key), time.Now().AddDate(1, 0, 0))
	if err != nil {
		t.Fatal(err)
	}
	return &memberlist.Identity{Key: key, Certificate: certificate, Authorities: []ed25519.PublicKey{PublicKeyOf(OwnKey(0))}, Require: true}
}

// SignedRecord returns the record of Friend, with another name and incarnation, as id signs it.
func SignedRecord(name string, incarnation uint32, id *memberlist.Identity) wire.Alive {
	a := Friend
	a.Node, a.Incarnation, a.Meta = []byte(name), incarnation, fmt.Append(nil, incarnation)
	return signedBy(a, id)
}

func StateOf(a wire.Alive) wire.NodeState {
	return wire.NodeState{Name: a.Node, Addr: a.Addr, Port: a.Port, Meta: a.Meta, Incarnation: a.Incarnation, Vsn: a.Vsn}
}

func signedBy(a wire.Alive, id *memberlist.Identity) wire.Alive {
	shown := wire.Credential{Key: PublicKeyOf(id.Key), Certificate: id.Certificate}
	a.Vsn = shown.Into(a.Vsn)
	shown.Signature = ed25519.Sign(id.Key.(ed25519.PrivateKey), wire.AliveStatement(nil, &a, shown))
	a.Vsn = shown.Into(a.Vsn)
	return a
}

// The ids of these keys are 8659c6c6 and 83eea98a.
var FormerKey, FreshKey = bytes.Repeat([]byte{0x0a}, 32), bytes.Repeat([]byte{0x0b}, 32)

type sourceFunc = func(context.Context) ([][]byte, error)

func Returning(keys ...[]byte) sourceFunc {
	return func(context.Context) ([][]byte, error) { return keys, nil }
}

func WantKeys(t *testing.T, m *memberlist.Memberlist, ids string) {
	t.Helper()
	if got := fmt.Sprint(KeyIDs(ConfigOf(m).Keyring)); got != ids {
		t.Errorf("the keys are %s, want %s", got, ids)
	}
}

// Three keys, one of each size, and KeyOther, which no ring of these tests holds.
var (
	KeyA     = FilledKey('a', 16)
	KeyB     = FilledKey('b', 24)
	KeyC     = FilledKey('c', 32)
	KeyOther = FilledKey('x', 16)
)

// NewRing returns a ring of these keys. The first is the primary key.
func NewRing(t testing.TB, keys ...[]byte) *memberlist.Keyring {
	t.Helper()
	if len(keys) == 0 {
		return new(memberlist.Keyring)
	}
	k, err := memberlist.NewKeyring(keys, keys[0])
	if err != nil {
		t.Fatal(err)
	}
	return k
}

func FilledKey(c byte, size int) []byte { return bytes.Repeat([]byte{c}, size) }

func PublicKeyOf(key crypto.Signer) ed25519.PublicKey { return key.Public().(ed25519.PublicKey) }

func gcmOf(key []byte) cipher.AEAD {
	block, err := aes.NewCipher(key)
	must(err)
	gcm, err := cipher.NewGCM(block)
	must(err)
	return gcm
}

// sealedPacket encrypts a message in version 1, without padding. aad is authenticated with it.
func sealedPacket(key, msg, aad []byte) []byte {
	header := make([]byte, sealHeaderSize)
	header[0] = 1
	cryptorand.Read(header[1:])
	return gcmOf(key).Seal(header, header[1:], msg, aad)
}

// KeyIDs returns the ids of the keys of a ring, with the primary key first.
func KeyIDs(ring *memberlist.Keyring) (ids []memberlist.KeyID) {
	for _, u := range ring.Usage() {
		ids = append(ids, u.ID)
	}
	return ids
}

// sealHeaderSize is the version and the nonce of an encrypted message.
const sealHeaderSize = 1 + 12
