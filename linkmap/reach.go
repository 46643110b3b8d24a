package linkmap

import "time"

// Reach returns how far back the map has the members' probes, and whether it is still fetching
// older ones. A latency that rose before that time looks usual.
func (m *Map) Reach(now time.Time) (age time.Duration, more bool) {
	fetched := keptThin // the shortest history among the logs still being fetched
	for _, s := range m.sources {
		if s.gone() || len(s.sent) == 0 {
			continue
		}
		oldest := now.Sub(m.time(s.sent[0].at))
		age = max(age, oldest)
		if s.failures == 0 && m.lacks(now, s, lookBack) {
			fetched = min(fetched, oldest)
			more = true
		}
	}
	return min(age, fetched), more
}
