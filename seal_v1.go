package memberlist

import (
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"sync"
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

// seal encrypts plaintext, authenticates it together with aad, and
// appends the sealed message to dst. It does not allocate if dst has room for
// len(plaintext) + sealOverhead(version) more bytes.
//
// plaintext may lie in dst's spare capacity, and is overwritten then. If it lies at
// dst[len(dst)+sealHeaderSize:] it is encrypted without being moved. aad must not lie in
// dst's spare capacity.
func (k *ringKey) seal(dst []byte, version uint8, plaintext, aad []byte) ([]byte, error) {
	var nonce [sealNonceSize]byte
	rand.Read(nonce[:]) // never returns an error: it ends the process instead
	return k.sealWithNonce(dst, version, &nonce, plaintext, aad)
}

// sealWithNonce is seal with a given nonce. Only seal and tests may call it, because two
// messages with the same key and nonce reveal both.
func (k *ringKey) sealWithNonce(dst []byte, version uint8, nonce *[sealNonceSize]byte, plaintext, aad []byte) ([]byte, error) {
	if k == nil {
		return dst, errNoKeys
	}
	k.sealedOld.Add(1)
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
	k.gcm.Seal(body[:0], dst[start+1:start+sealHeaderSize], body, aad)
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

// open decrypts the sealed message b with the first key that fits, and returns that key and the
// plaintext, which lies in b and is never empty. The error matches ErrDecrypt if no key
// fits, and ErrMalformed otherwise.
//
// If open fails, b is unchanged up to a length of scratchSize, because b may be a
// plaintext packet while a cluster is moved to encryption. A longer b may have been
// overwritten. aad must not overlap with b.
func (k *Keyring) open(b, aad []byte) (plaintext []byte, key *ringKey, err error) {
	if len(b) == 0 {
		return nil, nil, errSealedEmpty
	}
	version := b[0]
	if version > sealUnpadded {
		return nil, nil, fmt.Errorf("%w %d", errSealVersion, version)
	}
	if len(b) < sealOverhead(version) {
		return nil, nil, fmt.Errorf("%w: %d bytes", errSealedShort, len(b))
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
		opened, err := ring[i].gcm.Open(dst[:0], nonce, sealed, aad)
		if err != nil {
			continue
		}
		if opened, err = unpad(version, opened); err != nil {
			return nil, nil, err
		}
		return sealed[:copy(sealed, opened)], ring[i], nil
	}
	return nil, nil, ErrDecrypt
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

var errNoKeys = errors.New("no key installed to encrypt with")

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
