package seal

import (
	"crypto/rand"
	"encoding/binary"
)

// Time is a reading of a node's two clocks, in seconds.
type Time struct {
	Unix   int64 // the wall clock, which may be wrong, and may be set at any moment
	Uptime int64 // since the node was created; it may stand still while the machine is suspended
}

// start returns when the node was created, by the present wall clock.
func (t Time) start() int64 { return t.Unix - t.Uptime }

const (
	// sessionLen is the number of headers in a session. The difference of any two of their
	// sequence numbers fits into an int32.
	sessionLen = 1 << 31

	// maxJump is how many seconds wall clock and uptime may drift apart before a new session
	// starts. A larger jump means that the wall clock was set, or that the machine was suspended or
	// restored from a snapshot. Without a new session, two copies of a snapshot would use the same
	// nonces.
	maxJump = 5

	// ProofTime is how many seconds the answer to a challenge (a check against replays) may take.
	ProofTime = 5
)

// Sender makes the headers of one node. Each header belongs to a session with a random ID. Within a
// session, the sequence number counts up and the wall clock does not jump. The zero value is ready
// for use.
type Sender struct {
	session uint64
	seq     uint32
	left    uint32 // headers until the session ends
	start   int64  // Time.start when the session began
}

// Next returns a new header.
func (s *Sender) Next(now Time, key *Key, addressed bool) (h Header) {
	if s.left == 0 || abs(now.start()-s.start) > maxJump {
		var random [8 + 4]byte
		rand.Read(random[:]) // never returns an error: it ends the process instead
		*s = Sender{binary.BigEndian.Uint64(random[:]), binary.BigEndian.Uint32(random[8:]), sessionLen, now.start()}
	}
	s.seq++
	s.left--
	h[0] = Unaddressed
	if addressed {
		h[0] = Addressed
	}
	copy(h[1:], key.ID[:])
	binary.BigEndian.PutUint64(h[5:], s.session)
	binary.BigEndian.PutUint32(h[13:], uint32(now.Unix))
	binary.BigEndian.PutUint32(h[17:], s.seq)
	return h
}

// MadeRecently reports whether h is from the present session, and at most ProofTime old. A message
// that quotes such a header was made after it, so it cannot be an old replay.
func (s *Sender) MadeRecently(now Time, h *Header) bool {
	sessionLasts := s.left > 0 && abs(now.start()-s.start) <= maxJump
	return sessionLasts && h.Session() == s.session && now.Unix-h.Time() <= ProofTime
}

func abs(n int64) int64 { return max(n, -n) }
