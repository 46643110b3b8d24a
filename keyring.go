package memberlist

import (
	"bytes"
	"crypto/subtle"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"
)

// Keyring is an ordered set of encryption keys. This node encrypts with the first key,
// which is the primary key. It decrypts with any of the keys. A ring with at least
// one key switches encryption on.
//
// To rotate a key without interruption, add the new key on all members, then make it the
// primary key on all members, then remove the old key. [Memberlist.Readiness] says when
// the next step is safe.
//
// The zero value is an empty ring. All methods may be called from any goroutine, also
// while the ring is in use, and none blocks. A change applies to the next packet. Methods
// copy the keys that they take and return. Printing a ring with any verb of package fmt
// shows only how many keys it holds. A Keyring must not be copied after first use.
type Keyring struct {
	// A change stores a new slice and never modifies the old one, so packets are encrypted
	// and decrypted without a lock. Nil means empty.
	ring atomic.Pointer[[]*ringKey]
}

// NewKeyring returns a ring that holds primaryKey first and then keys in their order,
// without duplicates. The primary key need not be among keys. Without any key the ring is
// empty, and encryption is off until AddKey is called.
//
// It fails when there are keys but no primary key, and when a key is not 16, 24 or 32
// bytes long.
func NewKeyring(keys [][]byte, primaryKey []byte) (*Keyring, error) {
	k := new(Keyring)
	if len(primaryKey) == 0 {
		if len(keys) == 0 {
			return k, nil
		}
		return nil, errNoPrimaryKey
	}
	if err := k.AddKey(primaryKey); err != nil {
		return nil, err
	}
	for _, key := range keys {
		if err := k.AddKey(key); err != nil {
			return nil, err
		}
	}
	return k, nil
}

// ValidateKey returns nil when key has one of the sizes that AES accepts: 16,
// 24 or 32 bytes, for AES-128, AES-192 or AES-256.
func ValidateKey(key []byte) error {
	switch len(key) {
	case 16, 24, 32:
		return nil
	}
	return errKeySize
}

// AddKey adds key to the end of the ring, so that the node can decrypt with it. It
// becomes the primary key only when the ring was empty. Adding a key that the ring
// already holds changes nothing and is no error. It fails, without a change, when key is
// not 16, 24 or 32 bytes long, or has the [KeyID] of another key in the ring.
func (k *Keyring) AddKey(key []byte) error {
	added, err := newRingKey(key)
	if err != nil {
		return err
	}
	return k.change(func(ring []*ringKey) ([]*ringKey, error) { return appendKey(ring, added) })
}

// SetKeys replaces all keys at once. The first becomes the primary key. Keys that stay keep their
// [KeyUsage]. It fails, without a change, for the same reasons as AddKey, and when keys is
// empty: encryption never switches itself off.
func (k *Keyring) SetKeys(keys [][]byte) error {
	if len(keys) == 0 {
		return errNoPrimaryKey
	}
	return k.change(func(old []*ringKey) (ring []*ringKey, err error) {
		for n, secret := range keys {
			var key *ringKey
			if i := indexKey(old, secret); i >= 0 {
				key = old[i]
			} else if key, err = newRingKey(secret); err != nil {
				return nil, fmt.Errorf("key %d of %d: %w", n+1, len(keys), err)
			}
			if ring, err = appendKey(ring, key); err != nil {
				return nil, err
			}
		}
		return ring, nil
	})
}

// appendKey appends key unless the ring holds it.
func appendKey(ring []*ringKey, key *ringKey) ([]*ringKey, error) {
	if indexKey(ring, key.secret) >= 0 {
		return ring, nil
	}
	if keyWithID(ring, key.ID) != nil {
		return nil, fmt.Errorf("another key in the keyring has the id %v too; make a new key", KeyID(key.ID))
	}
	return append(ring, key), nil
}

// UseKey makes key the primary key; the other keys keep their order. It fails, without a
// change, when the ring does not hold key.
func (k *Keyring) UseKey(key []byte) error {
	return k.change(func(ring []*ringKey) ([]*ringKey, error) {
		i := indexKey(ring, key)
		if i < 0 {
			return nil, errKeyNotInRing
		}
		used := ring[i]
		return slices.Insert(slices.Delete(ring, i, i+1), 0, used), nil
	})
}

// RemoveKey removes key from the ring. It fails when key is the primary key: make another
// key the primary key first. Removing a key that the ring does not hold changes nothing
// and is no error.
func (k *Keyring) RemoveKey(key []byte) error {
	return k.change(func(ring []*ringKey) ([]*ringKey, error) {
		switch i := indexKey(ring, key); i {
		case -1:
			return ring, nil
		case 0:
			return nil, errRemovePrimary
		default:
			return slices.Delete(ring, i, i+1), nil
		}
	})
}

// GetKeys returns copies of all keys, the primary key first. It returns an empty slice
// when the ring is empty.
func (k *Keyring) GetKeys() [][]byte {
	ring := k.keys()
	keys := make([][]byte, len(ring))
	for i := range ring {
		keys[i] = bytes.Clone(ring[i].secret)
	}
	return keys
}

// GetPrimaryKey returns a copy of the primary key, or nil when the ring is
// empty.
func (k *Keyring) GetPrimaryKey() (key []byte) {
	if primary := k.primary(); primary != nil {
		return bytes.Clone(primary.secret)
	}
	return nil
}

// String says how many keys the ring holds, and never shows a key.
func (k *Keyring) String() string {
	if k == nil {
		return "no keyring"
	}
	return fmt.Sprintf("keyring of %d keys", len(k.keys()))
}

// Format writes String for every verb, because others, such as %x, would print the keys.
func (k *Keyring) Format(f fmt.State, _ rune) { io.WriteString(f, k.String()) }

// primary returns the primary key, or nil if the ring is empty.
func (k *Keyring) primary() *ringKey {
	if ring := k.keys(); len(ring) > 0 {
		return ring[0]
	}
	return nil
}

// ids returns the ids of all keys, the primary key first.
func (k *Keyring) ids() (ids []KeyID) {
	for _, key := range k.keys() {
		ids = append(ids, key.ID)
	}
	return ids
}

// keyWithID returns the key with that id, or nil.
func keyWithID(ring []*ringKey, id KeyID) *ringKey {
	for _, key := range ring {
		if key.ID == id {
			return key
		}
	}
	return nil
}

func (k *Keyring) enabled() bool { return len(k.keys()) > 0 }

// keys returns the keys, which the caller must not modify. k may be nil.
func (k *Keyring) keys() []*ringKey {
	if k == nil {
		return nil
	}
	if ring := k.ring.Load(); ring != nil {
		return *ring
	}
	return nil
}

// change gives f a copy of the keys, and stores its result unless f fails. It calls f
// again if another goroutine has changed the ring in the meantime.
func (k *Keyring) change(f func(ring []*ringKey) ([]*ringKey, error)) error {
	for {
		old := k.ring.Load()
		var ring []*ringKey
		if old != nil {
			ring = slices.Clone(*old)
		}
		ring, err := f(ring)
		if err != nil {
			return err
		}
		if k.ring.CompareAndSwap(old, &ring) {
			return nil
		}
	}
}

// indexKey returns the index of key in the ring, or -1. It compares all bytes of all
// keys, so that the time it takes says nothing about them.
func indexKey(ring []*ringKey, key []byte) int {
	found := -1
	for i := range ring {
		if subtle.ConstantTimeCompare(ring[i].secret, key) == 1 {
			found = i
		}
	}
	return found
}

var (
	errKeySize       = errors.New("key size must be 16, 24 or 32 bytes")
	errNoPrimaryKey  = errors.New("empty primary key not allowed")
	errKeyNotInRing  = errors.New("requested key is not in the keyring")
	errRemovePrimary = errors.New("removing the primary key is not allowed")
)
