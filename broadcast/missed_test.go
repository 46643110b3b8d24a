package broadcast

import (
	"testing"
	"time"
)

func TestWhichPreviousMessageIsAwaited(t *testing.T) {
	for name, tc := range map[string]struct {
		previous uint64
		age      time.Duration
		want     bool
	}{
		"none":                 {0, 0, false},
		"reported":             {1, 0, false},
		"received":             {2, 0, false},
		"awaited already":      {3, 0, false},
		"unknown":              {5, time.Minute, true},
		"older than this node": {5, time.Minute + time.Second, false},
	} {
		h, from, now := newHistory(start), sender{name: "a"}, start.Add(time.Minute)
		h.note(start, record{sender: from, number: 2, previous: 1})
		h.expire(now)
		h.note(now, record{sender: from, number: 4, previous: 3})
		r, _, ok := decode(record{sender: from, number: 6, previous: tc.previous, previousAge: tc.age}.encode())
		if isNew, awaits := h.note(now, r); !ok || !isNew || awaits != tc.want {
			t.Errorf("%s: decoded %v, new %v, awaited %v", name, ok, isNew, awaits)
		}
	}
}

func TestEachLaterGapIsReportedToo(t *testing.T) {
	inCluster(t, 1, func(c *cluster) {
		m := c.members[0]
		for _, number := range []uint64{2, 4, 6} {
			m.handle(record{sender: sender{name: "a"}, number: number, previous: number - 1}.encode())
			time.Sleep(2 * patience)
			c.expect(m, "", "a")
		}
		if got := m.Stats(); got != (Stats{Received: 3, Missed: 3}) {
			c.t.Errorf("%+v", got)
		}
	})
}
