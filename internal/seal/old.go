package seal

import (
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/swimguard/memberlist/internal/reason"
)

// In versions 0 and 1 of the encryption, a sealed message is
//
//	version[1]  nonce[12]  ciphertext || tag[16]
//
// encrypted by AES-GCM with the primary key. Version 0, which only nodes of protocol
// version 1 send, pads the plaintext to whole AES blocks first (PKCS #7). Version 1 does
// not. The version byte is not authenticated: anyone on the path can change it, so
// nothing may be concluded from it after decryption.
const (
	Padded   uint8 = 0
	Unpadded uint8 = 1

	sealNonceSize = 12
	sealTagSize   = 16
	BlockSize     = 16
	OldHeaderLen  = 1 + sealNonceSize

	// MaxIntact is the length of the longest message that a failed Open is sure to leave unchanged.
	// It is the size of Open's scratch buffers, and longer than any UDP datagram.
	MaxIntact = 64 << 10
)

// SealOld encrypts plaintext, authenticates it together with aad, and
// appends the sealed message to dst. It does not allocate if dst has room for
// len(plaintext) + OldOverhead(version) more bytes.
//
// plaintext may lie in dst's spare capacity, and is overwritten then. If it lies at
// dst[len(dst)+OldHeaderLen:] it is encrypted without being moved. aad must not lie in
// dst's spare capacity.
func (k *RingKey) SealOld(dst []byte, version uint8, plaintext, aad []byte) ([]byte, error) {
	var nonce [sealNonceSize]byte
	rand.Read(nonce[:]) // never returns an error: it ends the process instead
	return k.SealWithNonce(dst, version, &nonce, plaintext, aad)
}

// SealWithNonce is SealOld with a given nonce. Only SealOld and tests may call it, because two
// messages with the same key and nonce reveal both. With FIPSOnly the cipher chooses another nonce.
func (k *RingKey) SealWithNonce(dst []byte, version uint8, nonce *[sealNonceSize]byte, plaintext, aad []byte) ([]byte, error) {
	if k == nil {
		return dst, ErrNoKeys
	}
	k.sealedOld.Add(1)
	padding := 0
	if version == Padded {
		padding = BlockSize - len(plaintext)%BlockSize
	}
	start := len(dst)
	n := len(plaintext)
	total := start + OldHeaderLen + n + padding + sealTagSize
	// Growing is safe even if plaintext lies in dst: the old array stays unchanged.
	dst = slices.Grow(dst, total-start)[:total]

	// The plaintext is moved before the header is written, because it may lie where the
	// header goes.
	bodyAt := start + 1 + k.gcm.NonceSize()
	body := dst[bodyAt : bodyAt+n+padding]
	if n > 0 && &body[0] != &plaintext[0] {
		copy(body, plaintext)
	}
	for i := n; i < n+padding; i++ {
		body[i] = byte(padding)
	}
	dst[start] = version
	copy(dst[start+1:bodyAt], nonce[:])
	k.gcm.Seal(body[:0], dst[start+1:bodyAt], body, aad)
	return dst, nil
}

// OldOverhead returns the largest number of bytes that sealing adds to a message. No
// sealed message is shorter, because version 0 pads even an empty plaintext to a whole
// block.
func OldOverhead(version uint8) int {
	if version == Padded {
		return OldHeaderLen + BlockSize + sealTagSize
	}
	return OldHeaderLen + sealTagSize
}

// Open decrypts the sealed message b with the first key that fits, and returns that key and the
// plaintext, which lies in b and is never empty. The error matches ErrDecrypt if no key
// fits, and ErrMalformed otherwise.
//
// If no key fits, b is unchanged, unless it is longer than MaxIntact. aad must not overlap with b.
func (k *Ring) Open(b, aad []byte) (plaintext []byte, key *RingKey, err error) {
	if len(b) == 0 {
		return nil, nil, errSealedEmpty
	}
	version := b[0]
	if version > Unpadded {
		return nil, nil, fmt.Errorf("%w %d", ErrVersion, version)
	}
	if len(b) < OldOverhead(version) {
		return nil, nil, fmt.Errorf("%w: %d bytes", ErrShort, len(b))
	}
	ring := k.Keys()
	nonce, sealed := b[1:OldHeaderLen], b[OldHeaderLen:]
	if FIPSOnly {
		nonce, sealed = nil, b[1:]
	}

	// AEAD.Open clears its output when it fails. Decrypting in place would therefore destroy the
	// message for the next key, and for a transport that delivers one buffer twice. So decrypt in
	// place only if the message is long and there is just one key.
	dst := sealed
	if len(b) <= MaxIntact {
		scratch := scratchPool.Get().(*[MaxIntact]byte)
		defer scratchPool.Put(scratch)
		dst = scratch[:]
	} else if len(ring) > 1 {
		dst = make([]byte, len(sealed))
	}
	for i := range ring {
		opened, err := ring[i].gcm.Open(dst[:0], nonce, sealed, aad)
		if err != nil {
			continue
		}
		opened, err = unpad(version, opened)
		if err != nil {
			return nil, nil, err
		}
		return sealed[:copy(sealed, opened)], ring[i], nil
	}
	return nil, nil, reason.ErrDecrypt
}

// unpad removes the padding of version 0 from a decrypted message. It checks all of the
// padding, because the version byte is not authenticated: if someone changes the version
// of an unpadded message, unpad must refuse the message and not shorten it.
func unpad(version uint8, b []byte) ([]byte, error) {
	if version == Padded {
		if len(b) == 0 || len(b)%BlockSize != 0 {
			return nil, errSealPadding
		}
		padding := int(b[len(b)-1])
		if padding < 1 || padding > BlockSize {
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

// ErrNoKeys says that the ring is empty.
var ErrNoKeys = errors.New("no key installed to encrypt with")

// Errors of Open, in addition to ErrDecrypt.
var (
	errSealedEmpty     = fmt.Errorf("%w: sealed message is empty", reason.ErrMalformed)
	ErrVersion         = fmt.Errorf("%w: unsupported encryption version", reason.ErrMalformed)
	ErrShort           = fmt.Errorf("%w: sealed message is too short", reason.ErrMalformed)
	errSealPadding     = fmt.Errorf("%w: padding of sealed message is wrong", reason.ErrMalformed)
	errSealedNoMessage = fmt.Errorf("%w: nothing was sealed", reason.ErrMalformed)
)

// scratchPool holds the buffers in which Open tries keys.
var scratchPool = sync.Pool{New: func() any { return new([MaxIntact]byte) }}
