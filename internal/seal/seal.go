// Package seal encrypts and authenticates ("seals") packets and stream frames. It has a node's keys
// (Ring, Source), encryption versions 0 and 1 (old.go), and version 2.
//
// Version 2 is XChaCha20-Poly1305 with counter nonces, plus rules that tell a fresh packet from a
// replay. Among its types, only Sealer reads a clock.
//
//	header = version[1] key[4] session[8] time[4] seq[4]
//	packet = header ciphertext tag[16]
//	frame  = header part ...                     part = ciphertext[PartLen] tag[16]
//	nonce  = key session time seq index[4]       the index of the part; 0 in a packet
//	aad    = version frame[1] len(label)[1] label previous to
//
// Numbers are big-endian. frame[1] is 0 for a packet, and numbers the frames of a stream from 1.
// "previous" is the header of the previous frame, without its version. "to" is the name of the
// recipient if the version is Addressed. The last part of a frame may be shorter, and its index has
// the highest bit set.
//
// # Limits of replay protection
//
// A node does not save its sessions, so it accepts replays of packets from the last 2 to 4 s before
// its start, or from longer if the sender's clock is ahead. Suppose that the node restarts with its
// clock over 30 s behind the sender's. A packet of any age then looks fresh for a minute when the
// node's clock reaches the packet's time, unless the node has heard from that process since its
// start.
//
// A node forgets the sessions beyond Sessions.Max. If a sender's clock was just set back, a few
// seconds of its packets can then be replayed. Two nodes with the same name accept each other's
// packets. A replayed ping gets an ack without gossip, and an old packet gets a challenge.
//
// A holder of the key can forge packets in another member's session. Nodes then drop that member's
// gossip and user packets, until about a minute after the last forged packet. That alone removes no
// member. Together with a suspect message, it removes the member until a push/pull.
package seal

import (
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/binary"

	"golang.org/x/crypto/chacha20poly1305"
)

// The values of a header's first byte in version 2. The values 0 and 1 are the encryption versions
// of hashicorp/memberlist.
const (
	Unaddressed = 2 // every node with the key can open it
	Addressed   = 3 // only a node with the recipient's name opens it
)

// IsVersion2 reports whether b begins like a header.
func IsVersion2(b []byte) bool { return len(b) > 0 && (b[0] == Unaddressed || b[0] == Addressed) }

// Lengths in bytes.
const (
	HeaderLen = 1 + 4 + 8 + 4 + 4
	TagLen    = 16
	Overhead  = HeaderLen + TagLen // bytes that sealing adds to a packet
	PartLen   = 64 << 10           // bytes of plaintext in one part of a frame
)

// Header begins a packet or a frame. Every header is unique, because a Sender gives each a new
// sequence number.
type Header [HeaderLen]byte

func (h *Header) KeyID() [4]byte  { return [4]byte(h[1:]) }
func (h *Header) Session() uint64 { return binary.BigEndian.Uint64(h[5:]) }

// Time returns the sender's clock in Unix seconds.
func (h *Header) Time() int64 { return int64(binary.BigEndian.Uint32(h[13:])) }

func (h *Header) seq() uint32 { return binary.BigEndian.Uint32(h[17:]) }

// Key is a key for version 2, derived from a secret of any length. The ID reveals nothing about the
// secret. The cipher uses a derived key, because versions 0 and 1 use the secret itself.
type Key struct {
	ID   [4]byte
	aead cipher.AEAD
}

// NewKey derives a Key from secret. With FIPSOnly, the Key has an ID but no cipher. The ID and the
// cipher's key are HKDF-SHA256 of the secret, without salt, and with different infos.
func NewKey(secret []byte) (Key, error) {
	id, err := hkdf.Key(sha256.New, secret, nil, "memberlist key id", 4)
	if err != nil {
		return Key{}, err
	}
	if FIPSOnly {
		return Key{ID: [4]byte(id)}, nil
	}
	derived, err := hkdf.Key(sha256.New, secret, nil, "memberlist seal 2", chacha20poly1305.KeySize)
	if err != nil {
		return Key{}, err
	}
	aead, err := chacha20poly1305.NewX(derived)
	return Key{[4]byte(id), aead}, err
}

// Scope is the context to which a packet or frame is bound. It is authenticated as additional data,
// but not sent.
type Scope struct {
	Label    []byte
	To       string // the name of the recipient; used only with an Addressed header
	Frame    uint8  // 0 for a packet, 1 for the first frame of a stream, and so on
	Previous Header // header of the previous frame; used from the second frame on
}

// Cipher seals or opens one packet or frame at a time. Reusing it allocates nothing.
type Cipher struct {
	aead  cipher.AEAD
	nonce [chacha20poly1305.NonceSizeX]byte
	aad   []byte
}

// Reset prepares c for the packet or frame with the header h.
func (c *Cipher) Reset(key *Key, h *Header, s *Scope) {
	c.aead = key.aead
	copy(c.nonce[:], h[1:])
	c.SetPart(0, false)
	c.aad = append(append(c.aad[:0], h[0], s.Frame, byte(len(s.Label))), s.Label...)
	if s.Frame > 1 {
		c.aad = append(c.aad, s.Previous[1:]...)
	}
	if h[0] == Addressed {
		c.aad = append(c.aad, s.To...)
	}
}

// SetPart prepares c for a part of a frame. The nonce holds index and last, so an attacker cannot
// swap parts or cut a frame short.
func (c *Cipher) SetPart(index uint32, last bool) {
	if last {
		index |= 1 << 31
	}
	binary.BigEndian.PutUint32(c.nonce[HeaderLen-1:], index)
}

// Seal appends ciphertext and tag to dst. plain may start at the end of dst, to encrypt in place.
// Seal must not be called twice for the same header and part.
func (c *Cipher) Seal(dst, plain []byte) []byte { return c.aead.Seal(dst, c.nonce[:], plain, c.aad) }

// Open appends the plaintext to dst, which may be sealed[:0]. If it fails, it may overwrite dst's
// spare capacity.
func (c *Cipher) Open(dst, sealed []byte) (plain []byte, ok bool) {
	plain, err := c.aead.Open(dst, c.nonce[:], sealed, c.aad)
	return plain, err == nil
}

// SealParts appends all parts of a frame to dst. plain must not be empty.
func (c *Cipher) SealParts(dst, plain []byte) []byte {
	for index := uint32(0); len(plain) > 0; index++ {
		n := min(len(plain), PartLen)
		c.SetPart(index, n == len(plain))
		dst = c.Seal(dst, plain[:n])
		plain = plain[n:]
	}
	return dst
}

// FrameLen returns the length of a frame with n bytes of plaintext.
func FrameLen(n int) int { return HeaderLen + n + (n+PartLen-1)/PartLen*TagLen }
