package seal

import (
	"sync"
	"sync/atomic"
	"time"
)

// Policy says which encryption versions a node sends and accepts. memberlist.SealPolicy documents
// the values.
type Policy uint32

const (
	Compatible Policy = iota
	Preferred
	Required
)

// Sealer makes the header of every packet and frame that this node encrypts with version 2.
type Sealer struct {
	created time.Time

	mu     sync.Mutex // no other lock is taken under it
	sender Sender

	skew atomic.Int64 // seconds that tests add to the wall clock
}

// NewSealer returns the Sealer of a node that starts now.
func NewSealer() *Sealer { return &Sealer{created: time.Now()} }

// Shift moves the wall clock of s by d, for tests.
func (s *Sealer) Shift(d time.Duration) { s.skew.Store(int64(d / time.Second)) }

// Now returns the time for headers.
func (s *Sealer) Now() Time {
	now := time.Now()
	return Time{Unix: now.Unix() + s.skew.Load(), Uptime: int64(now.Sub(s.created) / time.Second)}
}

// Begin returns a new header, and prepares c for the packet or frame with that header.
func (s *Sealer) Begin(c *Cipher, key *RingKey, scope *Scope) Header {
	now := s.Now()
	s.mu.Lock()
	h := s.sender.Next(now, &key.Key, scope.To != "")
	s.mu.Unlock()
	key.sealedNew.Add(1)
	c.Reset(&key.Key, &h, scope)
	return h
}

// MadeRecently reports whether this node has made h within the last ProofTime seconds.
func (s *Sealer) MadeRecently(now Time, h *Header) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.sender.MadeRecently(now, h)
}
