package memberlist

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/swimguard/memberlist/internal/seal"
)

// Packets (seal_v2_packet.go) and streams (seal_v2_stream.go) of version 2 share the code in this file.
// internal/seal has the format.

// sealer makes the headers of everything that this node sends in version 2.
type sealer struct {
	mu     sync.Mutex // leaf
	sender seal.Sender

	skew atomic.Int64 // seconds that tests add to the wall clock
}

func (m *Memberlist) sealTime() seal.Time {
	now := time.Now()
	return seal.Time{Unix: now.Unix() + m.sealer.skew.Load(), Uptime: int64(now.Sub(m.created) / time.Second)}
}

// beginSeal returns a new header, and prepares c for the packet or frame with that header.
func (m *Memberlist) beginSeal(c *seal.Cipher, key *ringKey, scope *seal.Scope) seal.Header {
	now := m.sealTime()
	m.sealer.mu.Lock()
	h := m.sealer.sender.Next(now, &key.Key, scope.To != "")
	m.sealer.mu.Unlock()
	key.sealedNew.Add(1)
	c.Reset(&key.Key, &h, scope)
	return h
}

// sealedLately reports whether this node has made h within the last seal.ProofTime seconds.
func (m *Memberlist) sealedLately(now seal.Time, h *seal.Header) bool {
	m.sealer.mu.Lock()
	defer m.sealer.mu.Unlock()
	return m.sealer.sender.MadeLately(now, h)
}

// unknownKeyError is an ErrDecrypt that names the missing key.
type unknownKeyError KeyID

func (e unknownKeyError) Error() string {
	return fmt.Sprintf("%v: the sender uses key %v, which the receiver does not have", ErrDecrypt, KeyID(e))
}

func (e unknownKeyError) Unwrap() error { return ErrDecrypt }

var errNotForUs = fmt.Errorf("%w: the key is right, but the message was changed, or is for another name or label", ErrDecrypt)

const notForUsAdvice = "Look for a member that advertises this node's address, or had it until now, or has another label."
