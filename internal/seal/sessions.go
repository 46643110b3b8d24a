package seal

import "cmp"

// Result says whether a packet may be used.
type Result uint8

const (
	Fresh    Result = iota // the packet is new
	Replay                 // the packet has arrived before, or comes too late to tell
	Unproven               // the packet is a recording, or one of the two clocks is wrong: see Sessions.Prove
)

// Times in seconds.
const (
	// MaxAge is how long a packet may be on its way, and how far clocks may differ without a proof.
	MaxAge = 30

	// keepTime is how long a silent session is kept, by both clocks. A minute would do if all clocks ran. But
	// the clocks of a suspended machine may stand still, and its last packets look new when it goes on.
	keepTime = 3600

	sweepInterval = 60
)

// Sessions is what a node remembers about the senders of its packets. It must only be given headers that
// are authenticated. The zero value is ready for use.
type Sessions struct {
	Max int // sessions that are kept; only a holder of the key can make more

	known map[uint64]*session
	swept int64 // Uptime
	began int64 // Time.start at the first packet; setting the clock back later must not make recordings fresh

	// No forgotten session has had a packet after this time. Unix is by the senders' clocks.
	forgotten Time
}

type session struct {
	window
	start     int64 // the sender's clock when this node was created
	floor     int64 // packets with a time up to this may have been used before the session was forgotten
	lastFresh int64 // Uptime at the last fresh packet
	newest    int64 // the highest time in a fresh packet or a proof
}

// Validate returns the verdict on a packet, and remembers a Fresh one.
func (s *Sessions) Validate(now Time, h *Header) Result {
	if now.Uptime-s.swept >= sweepInterval {
		s.sweep(now)
	}
	s.began = cmp.Or(s.began, now.start())
	sent := h.Time()
	from := s.known[h.Session()]
	floor := max(s.forgotten.Unix, s.began-2) // -2 as in tooOld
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

// refusal returns the verdict on a packet that the session does not admit. A holder of the key can forge
// a number or a time that shuts the true sender out. So a session that has become silent asks for a proof.
func (s *session) refusal(now Time) Result {
	if s.silent(now) {
		return Unproven
	}
	return Replay
}

func (s *session) silent(now Time) bool { return now.Uptime-s.lastFresh > MaxAge }

// tooOld reports whether a packet was sent more than MaxAge ago, or before this node was created: an
// earlier process may have used it then. start and sent are readings of the same clock. They are rounded
// to seconds, so start may be one too high.
func tooOld(now Time, start, sent int64) bool {
	return sent < start+now.Uptime-MaxAge || sent < start-1
}

// fitsOwnClock reports whether a packet is neither too old nor from the future, if the sender's
// clock agrees with this node's.
func fitsOwnClock(now Time, sent int64) bool {
	return !tooOld(now, now.start(), sent) && sent <= now.Unix+MaxAge
}

// Prove notes that the packet with the header h answers this node's challenge, and so was made
// after it. So the sender's clock is known, however wrong it is.
func (s *Sessions) Prove(now Time, h, challenge *Header) {
	// An attacker may have held the answer back, to make the sender's older packets look newer. One
	// second of difference may come from rounding.
	start := h.Time() - now.Uptime + max(0, now.Unix-challenge.Time()-1)
	from := s.known[h.Session()]
	if from == nil {
		from = s.add(h, start, 0)
		if s.forgotten != (Time{}) {
			from.floor = start + s.forgotten.Uptime + 1
		}
	} else if from.silent(now) && !from.isNewest(h.seq()) {
		from.restart(h.seq()) // h is newer than all admitted packets of the sender, so the top of the window was forged
	}
	from.admit(h.seq())
	from.start = start
	from.lastFresh = now.Uptime
	from.newest = max(from.newest, h.Time())
	from.floor = min(from.floor, h.Time()+MaxAge) // a higher one was forged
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
