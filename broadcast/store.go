package broadcast

import "time"

// store keeps the recent messages of all senders, so that a repair does not depend on a sender that has stopped.
type store struct {
	byID  map[messageID]*record
	queue []*record // in the order of their arrival
	bytes int
}

type messageID struct {
	sender
	number uint64
}

const (
	keepTime  = time.Minute
	keepBytes = 16 << 20

	// entryCost is the memory of a kept message beyond its size.
	entryCost = 200
)

func (s *store) add(now time.Time, r *record) {
	if s.byID == nil {
		s.byID = map[messageID]*record{}
	}
	s.byID[messageID{r.sender, r.number}] = r
	s.queue = append(s.queue, r)
	s.bytes += r.size() + entryCost
	s.expire(now)
}

// get returns a message, or nil.
func (s *store) get(now time.Time, from sender, number uint64) *record {
	r := s.byID[messageID{from, number}]
	if r == nil || now.Sub(r.made) >= keepTime {
		return nil
	}
	return r
}

// oldest returns the first messages of a sender that are in the spans, which ascend, up to about room bytes.
func (s *store) oldest(from sender, spans []span, room int) (records []*record) {
	for _, r := range s.queue {
		if r.sender != from {
			continue
		}
		for len(spans) > 0 && spans[0].last < r.number {
			spans = spans[1:]
		}
		if len(spans) == 0 || room <= 0 {
			break
		}
		if r.number > spans[0].after {
			records = append(records, r)
			room -= r.size()
		}
	}
	return records
}

func (s *store) expire(now time.Time) {
	for len(s.queue) > 0 {
		r := s.queue[0]
		if s.bytes <= keepBytes && now.Sub(r.made) < keepTime {
			return
		}
		delete(s.byID, messageID{r.sender, r.number})
		s.bytes -= r.size() + entryCost
		s.queue[0] = nil
		s.queue = s.queue[1:]
	}
	*s = store{} // a map does not shrink
}
