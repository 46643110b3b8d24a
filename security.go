package memberlist

// Keyring holds the encryption keys. Its method seal encrypts and its method open
// decrypts, with AES-GCM. They are called
//
//	             to encrypt                            to decrypt
//	packets      Memberlist.encodePacket in send.go    packetReader.unwrap in net.go
//	streams      Memberlist.encodeFrame in frame.go    frameReader.decrypt in frame.go

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"crypto/subtle"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/swimguard/memberlist/internal/reason"
)

// Keyring is an ordered set of encryption keys. This node encrypts with the first key,
// which is the primary key. To decrypt, it tries all keys in order. A ring with at least
// one key switches encryption on.
//
// To rotate a key without interruption, add the new key on all members, then make it the
// primary key on all members, then remove the old key.
//
// The zero value is an empty ring. All methods may be called from any goroutine, also
// while the ring is in use, and none blocks. A change applies to the next packet. Methods
// copy the keys that they take and return. Printing a ring with any verb of package fmt
// shows only how many keys it holds. A Keyring must not be copied after first use.
type Keyring struct {
	// A change stores a new slice and never modifies the old one, so packets are encrypted
	// and decrypted without a lock. Nil means empty.
	ring atomic.Pointer[[]ringKey]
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
// not 16, 24 or 32 bytes long.
func (k *Keyring) AddKey(key []byte) error {
	if err := ValidateKey(key); err != nil {
		return err
	}
	added := ringKey{secret: bytes.Clone(key)}
	block, err := aes.NewCipher(added.secret)
	if err != nil {
		return fmt.Errorf("failed to prepare key: %w", err)
	}
	if added.aead, err = cipher.NewGCM(block); err != nil {
		return fmt.Errorf("failed to prepare key: %w", err)
	}
	return k.change(func(ring []ringKey) ([]ringKey, error) {
		if indexKey(ring, key) >= 0 {
			return ring, nil
		}
		return append(ring, added), nil
	})
}

// UseKey makes key the primary key; the other keys keep their order. It fails, without a
// change, when the ring does not hold key.
func (k *Keyring) UseKey(key []byte) error {
	return k.change(func(ring []ringKey) ([]ringKey, error) {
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
	return k.change(func(ring []ringKey) ([]ringKey, error) {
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
	if ring := k.keys(); len(ring) > 0 {
		return bytes.Clone(ring[0].secret)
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

// GoString is String, so that %#v shows no key either.
func (k *Keyring) GoString() string { return k.String() }

// Format writes String for every verb, because others, such as %x, would print the keys.
func (k *Keyring) Format(f fmt.State, _ rune) { io.WriteString(f, k.String()) }

// ringKey is a key and its cipher. Making the cipher costs more than decrypting a packet.
type ringKey struct {
	secret []byte
	aead   cipher.AEAD
}

func (k *Keyring) enabled() bool { return len(k.keys()) > 0 }

// keys returns the keys, which the caller must not modify. k may be nil.
func (k *Keyring) keys() []ringKey {
	if k == nil {
		return nil
	}
	if ring := k.ring.Load(); ring != nil {
		return *ring
	}
	return nil
}

// change replaces the keys by what f makes of a copy of them, unless f fails. It calls f
// again if another goroutine has changed the ring in the meantime.
func (k *Keyring) change(f func(ring []ringKey) ([]ringKey, error)) error {
	for {
		old := k.ring.Load()
		var ring []ringKey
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
func indexKey(ring []ringKey, key []byte) int {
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

// A sealed message is
//
//	version[1]  nonce[12]  ciphertext || tag[16]
//
// encrypted by AES-GCM with the primary key. Version 0, which only nodes of protocol
// version 1 send, pads the plaintext to whole AES blocks first (PKCS #7). Version 1 does
// not. The version byte is not authenticated: anyone on the path can change it, so
// nothing may be concluded from it after decryption.
const (
	sealPadded   uint8 = 0
	sealUnpadded uint8 = 1

	sealNonceSize  = 12
	sealTagSize    = 16
	sealBlockSize  = 16
	sealHeaderSize = 1 + sealNonceSize

	// scratchSize is the length up to which open leaves its input intact when it fails.
	// UDP datagrams are shorter.
	scratchSize = 64 << 10
)

// seal encrypts plaintext with the primary key, authenticates it together with aad, and
// appends the sealed message to dst. It does not allocate if dst has room for
// len(plaintext) + sealOverhead(version) more bytes.
//
// plaintext may lie in dst's spare capacity, and is overwritten then. If it lies at
// dst[len(dst)+sealHeaderSize:] it is encrypted without being moved. aad must not lie in
// dst's spare capacity.
func (k *Keyring) seal(dst []byte, version uint8, plaintext, aad []byte) ([]byte, error) {
	var nonce [sealNonceSize]byte
	rand.Read(nonce[:]) // never returns an error: it ends the process instead
	return k.sealWithNonce(dst, version, &nonce, plaintext, aad)
}

// sealWithNonce is seal with a given nonce. Only seal and tests may call it, because two
// messages with the same key and nonce reveal both.
func (k *Keyring) sealWithNonce(dst []byte, version uint8, nonce *[sealNonceSize]byte, plaintext, aad []byte) ([]byte, error) {
	if version > sealUnpadded {
		return dst, fmt.Errorf("%w %d", errSealUnknown, version)
	}
	ring := k.keys()
	if len(ring) == 0 {
		return dst, errNoKeys
	}
	padding := 0
	if version == sealPadded {
		padding = sealBlockSize - len(plaintext)%sealBlockSize
	}
	start, n := len(dst), len(plaintext)
	total := start + sealHeaderSize + n + padding + sealTagSize
	// If this allocates, plaintext stays as it is in the old array.
	dst = slices.Grow(dst, total-start)[:total]

	// The plaintext is moved before the header is written, because it may lie where the
	// header goes.
	body := dst[start+sealHeaderSize : start+sealHeaderSize+n+padding]
	if n > 0 && &body[0] != &plaintext[0] {
		copy(body, plaintext)
	}
	for i := n; i < n+padding; i++ {
		body[i] = byte(padding)
	}
	dst[start] = version
	copy(dst[start+1:], nonce[:])
	ring[0].aead.Seal(body[:0], dst[start+1:start+sealHeaderSize], body, aad)
	return dst, nil
}

// sealOverhead returns the largest number of bytes that sealing adds to a message. No
// sealed message is shorter, because version 0 pads even an empty plaintext to a whole
// block.
func sealOverhead(version uint8) int {
	if version == sealPadded {
		return sealHeaderSize + sealBlockSize + sealTagSize
	}
	return sealHeaderSize + sealTagSize
}

// open decrypts the sealed message b with the first key that fits, and returns its
// plaintext, which lies in b and is never empty. The error matches ErrDecrypt if no key
// fits, and ErrMalformed otherwise.
//
// If open fails, b is unchanged up to a length of scratchSize, because b may be a
// plaintext packet while a cluster is moved to encryption. A longer b may have been
// overwritten. aad must not overlap with b.
func (k *Keyring) open(b, aad []byte) (plaintext []byte, err error) {
	if len(b) == 0 {
		return nil, errSealedEmpty
	}
	version := b[0]
	if version > sealUnpadded {
		return nil, fmt.Errorf("%w %d", errSealVersion, version)
	}
	if len(b) < sealOverhead(version) {
		return nil, fmt.Errorf("%w: %d bytes", errSealedShort, len(b))
	}
	ring := k.keys()
	nonce, sealed := b[1:sealHeaderSize], b[sealHeaderSize:]

	// AEAD.Open clears its output when it fails. In place, this would destroy the message
	// for the next key and for the caller, so the output goes to a scratch buffer. Only the
	// last attempt at a long message is made in place.
	keep, dst := len(b) <= scratchSize, sealed
	if keep || len(ring) > 1 {
		scratch := getScratch(len(sealed))
		defer putScratch(scratch)
		dst = *scratch
	}
	for i := range ring {
		if i == len(ring)-1 && !keep {
			dst = sealed
		}
		opened, err := ring[i].aead.Open(dst[:0], nonce, sealed, aad)
		if err != nil {
			continue
		}
		if opened, err = unpad(version, opened); err != nil {
			return nil, err
		}
		return sealed[:copy(sealed, opened)], nil
	}
	return nil, ErrDecrypt
}

// unpad removes the padding of version 0 from a decrypted message. It checks all of the
// padding, because the version byte is not authenticated: if someone changes the version
// of an unpadded message, unpad must refuse the message and not shorten it.
func unpad(version uint8, b []byte) ([]byte, error) {
	if version == sealPadded {
		if len(b) == 0 || len(b)%sealBlockSize != 0 {
			return nil, errSealPadding
		}
		padding := int(b[len(b)-1])
		if padding < 1 || padding > sealBlockSize {
			return nil, errSealPadding
		}
		for _, p := range b[len(b)-padding:] {
			if int(p) != padding {
				return nil, errSealPadding
			}
		}
		b = b[:len(b)-padding]
	}
	if len(b) == 0 {
		return nil, errSealedNoMessage
	}
	return b, nil
}

// Errors of seal. Both are bugs of its caller.
var (
	errNoKeys      = errors.New("no key installed to encrypt with")
	errSealUnknown = errors.New("cannot seal with encryption version")
)

// Errors of open, in addition to ErrDecrypt.
var (
	errSealedEmpty     = fmt.Errorf("%w: sealed message is empty", ErrMalformed)
	errSealVersion     = fmt.Errorf("%w: unsupported encryption version", ErrMalformed)
	errSealedShort     = fmt.Errorf("%w: sealed message is too short", ErrMalformed)
	errSealPadding     = fmt.Errorf("%w: padding of sealed message is wrong", ErrMalformed)
	errSealedNoMessage = fmt.Errorf("%w: nothing was sealed", ErrMalformed)
)

// scratchPool holds buffers of scratchSize bytes.
var scratchPool = sync.Pool{New: func() any {
	b := make([]byte, scratchSize)
	return &b
}}

func getScratch(n int) *[]byte {
	if n > scratchSize {
		b := make([]byte, n)
		return &b
	}
	return scratchPool.Get().(*[]byte)
}

func putScratch(b *[]byte) {
	if len(*b) == scratchSize {
		scratchPool.Put(b)
	}
}

// dropReason returns the reason to count for a packet or stream that was dropped with err.
func dropReason(err error) reason.Reason {
	switch {
	case errors.Is(err, ErrLabelMismatch):
		return reason.Label
	case errors.Is(err, ErrNotEncrypted):
		return reason.NotEncrypted
	case errors.Is(err, ErrEncryptionNotConfigured):
		return reason.Encrypted
	case errors.Is(err, errSealVersion): // a packet in plaintext usually looks like this
		return reason.SealVersion
	case errors.Is(err, ErrDecrypt):
		return reason.Decrypt
	case errors.Is(err, io.ErrUnexpectedEOF):
		return reason.Truncated
	case errors.Is(err, ErrMalformed):
		return reason.Malformed
	case errors.Is(err, errOtherCluster):
		return reason.OtherCluster
	case errors.As(err, new(*VersionError)), errors.Is(err, errRemoteVersion):
		return reason.Version
	}
	return reason.Stream
}
