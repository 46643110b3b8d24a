package seal

// This file detects replayed packets. For each sender's session, a node remembers the recent
// sequence numbers and the offset of the sender's clock. It refuses a packet that it has seen or
// that is too old. If the clocks disagree, it cannot tell the packet's age, so the caller sends a
// challenge, whose answer reveals the sender's clock.
//
// The sessions take about 200 bytes for each process that was heard in the last hour.

import "cmp"

// Result says whether a packet is fresh or may be a replay.
type Result uint8

const (
	Fresh    Result = iota // the packet is new
	Replay                 // the packet has arrived before, or is too old to check
	Unproven               // a replay or a wrong clock; a challenge can tell which
)

// Times in seconds.
const (
	// MaxAge is how long a packet may be in transit, and how far two clocks may differ before a
	// challenge is needed.
	MaxAge = 30

	// keepTime is how long a silent session is kept, by both uptime and wall clock. A minute would
	// be enough if clocks never stopped. But a suspended machine's clocks may stand still, and the
	// last packets before the suspension look fresh when it resumes.
	keepTime = 3600

	sweepInterval = 60
)

// Sessions holds what a node remembers about each sender, to detect replays. Pass it only
// authenticated headers. The zero value is ready for use.
type Sessions struct {
	Max int // the most sessions to keep; only a holder of the key can create sessions

	known map[uint64]*session
	swept int64 // Uptime at the last sweep
	// began is Time.start at the first packet. It stays fixed, so that setting the clock back does
	// not make replays look fresh.
	began int64

	// forgotten is the time of the newest packet of any forgotten session. Its Unix field is a
	// reading of that sender's clock.
	forgotten Time
}

type session struct {
	window
	start int64 // what the sender's clock showed when this node was created
	// Packets with a time up to floor are refused, because they may have been accepted before this
	// session was forgotten or this node started.
	floor     int64
	lastFresh int64 // Uptime at the last fresh packet
	newest    int64 // the highest time in a fresh packet or an answer to a challenge
}

// Validate checks whether a packet is a replay, and remembers it if it is Fresh.
func (s *Sessions) Validate(now Time, h *Header) Result {
	if now.Uptime-s.swept >= sweepInterval {
		s.sweep(now)
	}
	s.began = cmp.Or(s.began, now.start())
	sent := h.Time()
	from := s.known[h.Session()]
	floor := max(s.forgotten.Unix, s.began-2) // -2 allows for rounding, as tooOld does
	switch {
	case from == nil && (!fitsOwnClock(now, sent) || sent <= floor):
		return Unproven
	case from == nil:
		from = s.add(h, now.start(), floor)
	case tooOld(now, from.start, sent) || sent <= from.floor:
		if from.isNewest(h.seq()) {
			return Unproven // the sender's clock may have stood still
		}
		return from.refusal(now)
	}
	if !from.admit(h.seq()) {
		return from.refusal(now)
	}
	from.start = max(from.start, sent-now.Uptime)
	from.lastFresh = now.Uptime
	from.newest = max(from.newest, sent)
	return Fresh
}

// refusal returns the Result for a packet that the session does not accept. A holder of the key can
// forge a sequence number or time that locks the real sender out. So after MaxAge without a fresh
// packet, the result is Unproven, and a challenge can repair the session.
func (s *session) refusal(now Time) Result {
	if s.silent(now) {
		return Unproven
	}
	return Replay
}

func (s *session) silent(now Time) bool { return now.Uptime-s.lastFresh > MaxAge }

// tooOld reports whether a packet was sent more than MaxAge ago, or before this node was created
// (an earlier process may have accepted it). start, the node's creation time, and sent are readings
// of the same clock. They are rounded to seconds, so start may be one too high.
func tooOld(now Time, start, sent int64) bool {
	return sent < start+now.Uptime-MaxAge || sent < start-1
}

// fitsOwnClock reports whether a packet is neither too old nor from the future, if the sender's
// clock agrees with this node's.
func fitsOwnClock(now Time, sent int64) bool {
	return !tooOld(now, now.start(), sent) && sent <= now.Unix+MaxAge
}

// Prove records that the packet with the header h answers this node's challenge. The packet must be
// newer than the challenge, so it shows the offset of the sender's clock, however wrong that clock
// is.
func (s *Sessions) Prove(now Time, h, challenge *Header) {
	// Add the time since the challenge, less one second for rounding. An attacker may have delayed
	// the answer to make the sender's older packets look newer.
	start := h.Time() - now.Uptime + max(0, now.Unix-challenge.Time()-1)
	from := s.known[h.Session()]
	if from == nil {
		from = s.add(h, start, 0)
		if s.forgotten != (Time{}) {
			from.floor = start + s.forgotten.Uptime + 1
		}
	} else if from.silent(now) && !from.isNewest(h.seq()) {
		// h is the sender's newest packet, so the higher number in the window was forged.
		from.restart(h.seq())
	}
	from.admit(h.seq())
	from.start = start
	from.lastFresh = now.Uptime
	from.newest = max(from.newest, h.Time())
	from.floor = min(from.floor, h.Time()+MaxAge) // a higher floor comes from a forged packet
}

// Len returns the number of sessions that are kept.
func (s *Sessions) Len() int { return len(s.known) }

func (s *Sessions) add(h *Header, start, floor int64) *session {
	if s.known == nil {
		s.known = make(map[uint64]*session)
	}
	if len(s.known) >= s.Max {
		s.evict()
	}
	added := &session{window: window{top: h.seq()}, start: start, floor: floor}
	s.known[h.Session()] = added
	return added
}

// evict looks at some random sessions, and forgets the one that has been silent longest.
func (s *Sessions) evict() {
	const sample = 32
	var oldest uint64
	n := 0
	for id, from := range s.known {
		if n == 0 || from.lastFresh < s.known[oldest].lastFresh {
			oldest = id
		}
		n++
		if n == sample {
			break
		}
	}
	s.forget(oldest)
}

func (s *Sessions) sweep(now Time) {
	s.swept = now.Uptime
	for id, from := range s.known {
		if now.Uptime-from.lastFresh > keepTime && now.Unix-from.newest > keepTime {
			s.forget(id)
		}
	}
}

func (s *Sessions) forget(id uint64) {
	if from := s.known[id]; from != nil {
		s.forgotten = Time{max(s.forgotten.Unix, from.newest), max(s.forgotten.Uptime, from.lastFresh)}
		delete(s.known, id)
	}
}
