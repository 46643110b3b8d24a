package memberlist

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"encoding/hex"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/seal"
)

// KeyID names a key in logs, metrics and packets. It is no secret.
type KeyID [4]byte

// IDOfKey returns the id of a key. It fails if ValidateKey does.
func IDOfKey(key []byte) (KeyID, error) {
	k, err := newRingKey(key)
	if err != nil {
		return KeyID{}, err
	}
	return k.ID, nil
}

// String returns eight hexadecimal digits.
func (id KeyID) String() string { return hex.EncodeToString(id[:]) }

// MarshalText returns String.
func (id KeyID) MarshalText() ([]byte, error) { return []byte(id.String()), nil }

// UnmarshalText reads what String returns. Its error does not quote text, which may be a key by mistake.
func (id *KeyID) UnmarshalText(text []byte) error {
	b, err := hex.DecodeString(string(text))
	if err != nil || len(b) != len(id) {
		return errors.New("the id of a key has 8 hexadecimal digits")
	}
	*id = KeyID(b)
	return nil
}

// KeyUsage says how the nodes with this Keyring have used one key since it was added.
type KeyUsage struct {
	ID         KeyID
	Primary    bool
	Added      time.Time
	LastOpened time.Time // zero if Opened is 0

	// Sealed and Opened count the packets and the frames on streams that were encrypted and
	// decrypted. The pings of [Memberlist.Readiness] count too.
	Sealed, Opened uint64
}

// Usage returns the usage of all keys, the primary key first.
func (k *Keyring) Usage() []KeyUsage {
	var all []KeyUsage
	for i, key := range k.keys() {
		u := KeyUsage{
			ID: key.ID, Primary: i == 0, Added: key.added,
			Sealed: key.sealedOld.Load() + key.sealedNew.Load(), Opened: key.opened.Load(),
		}
		if u.Opened > 0 {
			u.LastOpened = time.Unix(0, key.lastOpened.Load())
		}
		all = append(all, u)
	}
	return all
}

// ringKey is a key and its ciphers. Making a cipher costs more than decrypting a packet.
type ringKey struct {
	secret   []byte
	gcm      cipher.AEAD // for versions 0 and 1
	seal.Key             // for version 2

	added      time.Time
	sealedOld  atomic.Uint64 // in versions 0 and 1
	sealedNew  atomic.Uint64 // in version 2
	opened     atomic.Uint64
	lastOpened atomic.Int64  // Unix nanoseconds
	reported   atomic.Uint64 // how many of sealedOld and sealedNew the metric has counted
}

func newRingKey(secret []byte) (*ringKey, error) {
	if err := ValidateKey(secret); err != nil {
		return nil, err
	}
	k := &ringKey{secret: bytes.Clone(secret), added: time.Now()}
	block, err := aes.NewCipher(secret)
	if err == nil {
		k.gcm, err = cipher.NewGCM(block)
	}
	if err == nil {
		k.Key, err = seal.NewKey(secret)
	}
	if err != nil {
		return nil, fmt.Errorf("failed to prepare key: %w", err)
	}
	return k, nil
}

func (k *ringKey) countOpened(now time.Time) {
	k.lastOpened.Store(now.UnixNano())
	k.opened.Add(1)
}

// wornAfter is half of the 2^32 messages that AES-GCM may encrypt under one key with random
// nonces (NIST SP 800-38D, section 8.3).
const wornAfter = 1 << 31

// reportKeys reports what each key has encrypted since the last call. It warns if the primary key wears out.
func (m *Memberlist) reportKeys() {
	for i, key := range m.config.Keyring.keys() {
		// Nodes may share a Keyring. Only the node that advances reported counts the difference.
		before := key.reported.Load()
		old := key.sealedOld.Load()
		if all := old + key.sealedNew.Load(); all > before && key.reported.CompareAndSwap(before, all) {
			m.meter.ReportSealed(key.ID, int(all-before))
		}
		// The total is an estimate: each member uses the key about as much as this node.
		if total := old * uint64(m.NumMembers()); i == 0 && total > wornAfter && m.config.sealPolicy() != SealRequired {
			m.log.Write(logs.KeyWorn, total, KeyID(key.ID))
		}
	}
}
