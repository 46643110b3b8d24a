package seal

import (
	"bytes"
	"crypto/subtle"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
)

// Ring is an ordered set of keys, the primary key first. The zero value is empty, and a nil Ring
// can be read as an empty one. memberlist.Keyring documents the rules for changing it.
type Ring struct {
	// A change stores a new slice and never modifies the old one, so packets are encrypted
	// and decrypted without a lock. Nil means empty.
	ring atomic.Pointer[[]*RingKey]
}

// Add adds key to the end of the ring, unless the ring holds it.
func (k *Ring) Add(key []byte) error {
	added, err := NewRingKey(key)
	if err != nil {
		return err
	}
	return k.change(func(ring []*RingKey) ([]*RingKey, error) { return appendKey(ring, added) })
}

// Set replaces all keys at once. Keys that stay keep their counters.
func (k *Ring) Set(keys [][]byte) error {
	if len(keys) == 0 {
		return ErrNoPrimaryKey
	}
	return k.change(func(old []*RingKey) (ring []*RingKey, err error) {
		for n, secret := range keys {
			var key *RingKey
			if i := indexKey(old, secret); i >= 0 {
				key = old[i]
			} else {
				key, err = NewRingKey(secret)
				if err != nil {
					return nil, fmt.Errorf("key %d of %d: %w", n+1, len(keys), err)
				}
			}
			ring, err = appendKey(ring, key)
			if err != nil {
				return nil, err
			}
		}
		if len(old) > 0 && old[0] != ring[0] {
			ring[0].recordChosen()
		}
		return ring, nil
	})
}

// appendKey appends key unless the ring holds it.
func appendKey(ring []*RingKey, key *RingKey) ([]*RingKey, error) {
	if indexKey(ring, key.secret) >= 0 {
		return ring, nil
	}
	if keyWithID(ring, key.ID) != nil {
		return nil, fmt.Errorf("another key in the keyring has the id %v too; make a new key", KeyID(key.ID))
	}
	return append(ring, key), nil
}

// Use makes key the primary key.
func (k *Ring) Use(key []byte) error {
	return k.change(func(ring []*RingKey) ([]*RingKey, error) {
		i := indexKey(ring, key)
		if i < 0 {
			return nil, ErrNotInRing
		}
		used := ring[i]
		used.recordChosen()
		return slices.Insert(slices.Delete(ring, i, i+1), 0, used), nil
	})
}

// Remove removes key, unless it is the primary key.
func (k *Ring) Remove(key []byte) error {
	return k.change(func(ring []*RingKey) ([]*RingKey, error) {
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

// Secrets returns copies of all keys.
func (k *Ring) Secrets() [][]byte {
	ring := k.Keys()
	keys := make([][]byte, len(ring))
	for i := range ring {
		keys[i] = bytes.Clone(ring[i].secret)
	}
	return keys
}

// PrimarySecret returns a copy of the primary key, or nil.
func (k *Ring) PrimarySecret() (key []byte) {
	if primary := k.Primary(); primary != nil {
		return bytes.Clone(primary.secret)
	}
	return nil
}

// Primary returns the primary key, or nil if the ring is empty.
func (k *Ring) Primary() *RingKey {
	if ring := k.Keys(); len(ring) > 0 {
		return ring[0]
	}
	return nil
}

// IDs returns the ids of all keys, the primary key first.
func (k *Ring) IDs() (ids []KeyID) {
	for _, key := range k.Keys() {
		ids = append(ids, key.ID)
	}
	return ids
}

// WithID returns the key with that id, or nil.
func (k *Ring) WithID(id KeyID) *RingKey { return keyWithID(k.Keys(), id) }

func keyWithID(ring []*RingKey, id KeyID) *RingKey {
	for _, key := range ring {
		if key.ID == id {
			return key
		}
	}
	return nil
}

// Enabled reports whether the ring has a key.
func (k *Ring) Enabled() bool { return len(k.Keys()) > 0 }

// Keys returns the keys, which the caller must not modify. k may be nil.
func (k *Ring) Keys() []*RingKey {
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
func (k *Ring) change(f func(ring []*RingKey) ([]*RingKey, error)) error {
	for {
		old := k.ring.Load()
		var ring []*RingKey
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

// indexKey returns the index of key in the ring, or -1. It compares in constant time, so that
// timing reveals nothing about the keys.
func indexKey(ring []*RingKey, key []byte) int {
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
	ErrNoPrimaryKey  = errors.New("empty primary key not allowed")
	ErrNotInRing     = errors.New("requested key is not in the keyring")
	errRemovePrimary = errors.New("removing the primary key is not allowed")
)
