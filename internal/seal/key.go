package seal

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"encoding/hex"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/swimguard/memberlist/internal/reason"
)

// KeyID names a key. It is printed like memberlist.KeyID.
type KeyID [4]byte

// String returns eight hexadecimal digits.
func (id KeyID) String() string { return hex.EncodeToString(id[:]) }

// MarshalText returns String.
func (id KeyID) MarshalText() ([]byte, error) { return []byte(id.String()), nil }

// ValidateKey returns nil when key has one of the sizes that AES accepts: 16,
// 24 or 32 bytes, for AES-128, AES-192 or AES-256.
func ValidateKey(key []byte) error {
	switch len(key) {
	case 16, 24, 32:
		return nil
	}
	return errKeySize
}

// RingKey is a key and its ciphers. Making a cipher costs more than decrypting a packet.
type RingKey struct {
	secret []byte
	gcm    cipher.AEAD // for versions 0 and 1
	Key                // for version 2

	added      time.Time
	chosen     atomic.Pointer[time.Time] // when it last became the primary key, or nil
	sealedOld  atomic.Uint64             // messages encrypted in versions 0 and 1
	sealedNew  atomic.Uint64             // messages encrypted in version 2
	opened     atomic.Uint64
	lastOpened atomic.Int64  // Unix nanoseconds
	reported   atomic.Uint64 // how many of sealedOld and sealedNew the metric has counted
}

// NewRingKey prepares the ciphers of a key, and copies it.
func NewRingKey(secret []byte) (*RingKey, error) {
	if err := ValidateKey(secret); err != nil {
		return nil, err
	}
	k := &RingKey{secret: bytes.Clone(secret), added: time.Now()}
	block, err := aes.NewCipher(secret)
	if err == nil {
		k.gcm, err = newGCM(block)
	}
	if err == nil {
		k.Key, err = NewKey(secret)
	}
	if err != nil {
		return nil, fmt.Errorf("failed to prepare key: %w", err)
	}
	return k, nil
}

func (k *RingKey) recordChosen() {
	now := time.Now()
	k.chosen.Store(&now)
}

// CountOpened counts a packet or frame that k has decrypted.
func (k *RingKey) CountOpened(now time.Time) {
	k.lastOpened.Store(now.UnixNano())
	k.opened.Add(1)
}

// Usage says how a key was used since it was added.
type Usage struct {
	Added          time.Time
	Chosen         time.Time // when Use or Set last made it the primary key
	LastOpened     time.Time // zero if Opened is 0
	Sealed, Opened uint64
	SealedOld      uint64 // the part of Sealed that used versions 0 and 1
}

// Usage returns the counters of k.
func (k *RingKey) Usage() Usage {
	u := Usage{Added: k.added, SealedOld: k.sealedOld.Load(), Opened: k.opened.Load()}
	u.Sealed = u.SealedOld + k.sealedNew.Load()
	if chosen := k.chosen.Load(); chosen != nil {
		u.Chosen = *chosen
	}
	if u.Opened > 0 {
		u.LastOpened = time.Unix(0, k.lastOpened.Load())
	}
	return u
}

// TakeUnreported returns how many messages k has encrypted since the last call.
func (k *RingKey) TakeUnreported() int {
	// Nodes may share a Ring. Only the node that advances reported counts the difference.
	before := k.reported.Load()
	if all := k.sealedOld.Load() + k.sealedNew.Load(); all > before && k.reported.CompareAndSwap(before, all) {
		return int(all - before)
	}
	return 0
}

// UnknownKeyError is an ErrDecrypt that names the missing key.
type UnknownKeyError KeyID

func (e UnknownKeyError) Error() string {
	return fmt.Sprintf("%v: the sender uses key %v, which the receiver does not have", reason.ErrDecrypt, KeyID(e))
}

func (e UnknownKeyError) Unwrap() error { return reason.ErrDecrypt }
