package seal

// Verdict says whether a packet may be used.
type Verdict uint8

const (
	Fresh    Verdict = iota // it is new
	Replay                  // it has arrived before, or comes too late to tell
	Unproven                // it is a recording, or one of the two clocks is wrong: see Sessions.Prove
)

// Times in seconds.
const (
	// MaxAge is how long a packet may be on its way, and how far clocks may differ without a proof.
	MaxAge = 30

	// A session is kept until none of its packets can look new: keepTime after the last one, by both
	// clocks. A proven session is kept longer, because each proof costs two packets.
	keepTime   = 2*MaxAge + 4
	keepProven = 3600

	sweepInterval = 16
)

// Sessions is what a node remembers about the senders of its packets. It must only be given headers that
// are authenticated. The zero value is ready for use.
type Sessions struct {
	Max int // sessions that are kept; only a holder of the key can make more

	known     map[uint64]*session
	swept     int64 // Uptime
	forgotten int64 // the newest time of any forgotten session; it matters when the wall clock is set back
}

type session struct {
	window
	start  int64 // the sender's clock when this node was created
	heard  int64 // Uptime at the last fresh packet
	proven bool
}

// Judge returns the verdict on a packet, and remembers a Fresh one.
func (s *Sessions) Judge(now Time, h *Header) Verdict {
	if now.Uptime-s.swept >= sweepInterval {
		s.sweep(now)
	}
	sent, from := h.Time(), s.known[h.Session()]
	switch {
	case from == nil && (tooOld(now, now.start(), sent) || sent > now.Unix+MaxAge || sent <= s.forgotten):
		return Unproven
	case from == nil:
		from = s.add(h, now.start())
	case tooOld(now, from.start, sent) && from.isNewest(h.seq()):
		return Unproven // the sender's clock may have stood still
	case tooOld(now, from.start, sent):
		return Replay
	}
	if !from.admit(h.seq()) {
		return Replay
	}
	from.start, from.heard = max(from.start, sent-now.Uptime), now.Uptime
	return Fresh
}

// tooOld reports whether a packet was sent more than MaxAge ago, or before this node was created: an
// earlier process may have used it then. start and sent are readings of the same clock. They are rounded
// to seconds, so start may be one too high.
func tooOld(now Time, start, sent int64) bool {
	return sent < start+now.Uptime-MaxAge || sent < start-1
}

// Prove says that h was made just now, because its packet answers a challenge. So the sender's
// clock is known, however wrong it is.
func (s *Sessions) Prove(now Time, h *Header) {
	from := s.known[h.Session()]
	if from == nil {
		from = s.add(h, 0)
	}
	from.admit(h.seq())
	from.start, from.heard, from.proven = h.Time()-now.Uptime, now.Uptime, true
}

// Len returns the number of sessions that are kept.
func (s *Sessions) Len() int { return len(s.known) }

func (s *Sessions) add(h *Header, start int64) *session {
	if s.known == nil {
		s.known = make(map[uint64]*session)
	}
	if len(s.known) >= s.Max {
		s.evict()
	}
	added := &session{window: window{top: h.seq()}, start: start}
	s.known[h.Session()] = added
	return added
}

// evict looks at some random sessions, and forgets the one that has been silent longest.
func (s *Sessions) evict() {
	const sample = 32
	var oldest uint64
	n := 0
	for id, from := range s.known {
		if n == 0 || from.heard < s.known[oldest].heard {
			oldest = id
		}
		if n++; n == sample {
			break
		}
	}
	delete(s.known, oldest)
}

func (s *Sessions) sweep(now Time) {
	s.swept = now.Uptime
	for id, from := range s.known {
		silent, newest := now.Uptime-from.heard, from.start+from.heard
		if silent > keepTime && now.Unix-newest > keepTime && (!from.proven || silent > keepProven) {
			s.forgotten = max(s.forgotten, newest)
			delete(s.known, id)
		}
	}
}
