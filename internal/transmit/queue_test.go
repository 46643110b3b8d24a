package transmit

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/swimguard/memberlist/internal/test/model"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

// In a testQueue, a message replaces an older message with the same name. A message
// may have a ticket, like an update for which a caller waits.
type testQueue struct {
	queue Queue[testUpdate]
	names map[string]*Entry[testUpdate]
}

type testUpdate struct {
	name string // replaces nothing when empty
	msg  []byte
	wait int // its ticket; 0: none
}

func (q *testQueue) push(name string, msg []byte, wait int) (replaced int) {
	e := q.names[name]
	if e == nil {
		e = new(Entry[testUpdate])
		if q.names == nil {
			q.names = map[string]*Entry[testUpdate]{}
		}
		if name != "" {
			q.names[name] = e
		}
	}
	replaced, e.Value = e.Value.wait, testUpdate{name, msg, wait}
	q.queue.Add(e, len(msg), 0)
	return replaced
}

// fill returns the messages for one datagram, the tickets of those that have been
// sent limit times, and what the messages cost.
func (q *testQueue) fill(overhead, room, limit int, alone bool) (msgs [][]byte, done []int, used int) {
	chosen, used := q.queue.Next(overhead, room, alone)
	for chosen != nil {
		e := chosen
		chosen = e.Next
		msgs = append(msgs, e.Value.msg)
		if q.queue.Sent(e, limit) {
			delete(q.names, e.Value.name)
			if e.Value.wait != 0 {
				done = append(done, e.Value.wait)
			}
		}
	}
	return msgs, done, used
}

func TestQueueAgreesWithModel(t *testing.T) {
	testkit.Slow(t)
	for seed := range testkit.Sample(t, uint64(30), 3) {
		rng := rand.New(rand.NewPCG(seed, 0))
		var q testQueue
		var slow model.Queue[int]
		owed := false
		maxSize := 1 + rng.IntN(40)
		pushes := 1 + rng.IntN(9) // of 10 steps
		for step := range 1000 {
			fail := func(what string, got, want any) {
				t.Helper()
				t.Fatalf("seed %d, step %d: %s is %v, want %v", seed, step, what, got, want)
			}
			if rng.IntN(10) < pushes && q.queue.n < 300 {
				name := ""
				if rng.IntN(4) > 0 {
					name = fmt.Sprint(rng.IntN(40))
				}
				msg := model.Message(step, 4+rng.IntN(maxSize))
				wait := step * rng.IntN(2)
				got := q.push(name, msg, wait)
				want, _ := slow.Add(name, msg, wait)
				if got != want {
					fail("replaced ticket", got, want)
				}
			} else {
				overhead := rng.IntN(4)
				room := rng.IntN(4 * (maxSize + 4))
				limit := rng.IntN(6)
				alone := rng.IntN(2) == 0
				sent, completed, used := q.fill(overhead, room, limit, alone)
				var msgs [][]byte
				var done []int
				if alone && owed {
					msgs, done = slow.TransmitOversize(overhead, room, limit)
				}
				if alone {
					owed = msgs == nil
				}
				if msgs == nil {
					msgs, done = slow.Transmit(overhead, room, limit)
				}
				if msgs == nil && alone {
					msgs, done = slow.TransmitOversize(overhead, room, limit)
				}
				if !model.SameMessages(sent, msgs) {
					fail("filling", sent, msgs)
				}
				done = slices.DeleteFunc(done, func(w int) bool { return w == 0 })
				if !slices.Equal(completed, done) {
					fail("completed", completed, done)
				}
				cost := 0
				for _, m := range msgs {
					cost += len(m) + overhead
				}
				if used != cost {
					fail("used", used, cost)
				}
			}
			if q.queue.n != len(slow.Entries) {
				fail("len", q.queue.n, len(slow.Entries))
			}
			q.queue.Check()
		}
	}
}

func TestQueueNext(t *testing.T) {
	type push struct {
		name string
		size int
	}
	tests := []struct {
		what                  string
		push                  []push
		overhead, room, limit int
		alone                 bool
		fills                 [][]int // numbers of the messages in push, for each fill
	}{
		{
			what: "an empty queue gives nothing",
			room: 100, limit: 1, fills: [][]int{{}},
		},
		{
			what: "the longest that fits first, then the newest, as often as the limit says",
			push: []push{{"m0", 4}, {"m1", 4}, {"m2", 4}, {"m3", 4}, {"m4", 4}, {"long", 10}},
			// The long message takes 13 of 20 bytes. The other 7 hold one message of 4 bytes.
			overhead: 3, room: 20, limit: 2,
			fills: [][]int{{5, 4}, {3, 2}, {1, 0}, {5, 4}, {3, 2}, {1, 0}, {}},
		},
		{
			what: "a message that exactly fits is sent",
			push: []push{{"a", 8}}, overhead: 2, room: 10, limit: 1, fills: [][]int{{0}, {}},
		},
		{
			what: "a message one byte too long is not, and stays",
			push: []push{{"a", 9}}, overhead: 2, room: 10, limit: 1, fills: [][]int{{}, {}},
		},
		{
			what: "what was sent less often goes first although it is shorter",
			push: []push{{"a", 8}, {"b", 4}}, room: 8, limit: 2, fills: [][]int{{0}, {1}, {0}, {1}, {}},
		},
		{
			what: "at least once, whatever the limit",
			push: []push{{"a", 8}, {"b", 8}}, room: 8, limit: -3, fills: [][]int{{1}, {0}, {}},
		},
		{
			what: "a newer update replaces an older one of that name",
			push: []push{{"a", 8}, {"b", 6}, {"a", 4}}, room: 99, limit: 1, fills: [][]int{{1, 2}, {}},
		},
		{
			what: "no name replaces nothing",
			push: []push{{"", 8}, {"", 8}}, room: 99, limit: 1, fills: [][]int{{1, 0}, {}},
		},
		{
			what: "at most once per fill, with room for more",
			push: []push{{"a", 4}}, room: 99, limit: 3, fills: [][]int{{0}, {0}, {0}, {}},
		},
		{
			what: "too long for any datagram: alone, in turn with the others (H14)",
			push: []push{{"a", 4}, {"huge", 40}, {"b", 4}}, room: 4, limit: 2, alone: true,
			fills: [][]int{{2}, {1}, {0}, {1}, {2}, {0}, {}},
		},
		{
			what: "too long for any datagram: not unless alone",
			push: []push{{"a", 4}, {"huge", 40}}, room: 30, limit: 1, fills: [][]int{{0}, {}, {}},
		},
		{
			what: "too long for any datagram: one at a time",
			push: []push{{"a", 40}, {"b", 50}, {"c", 40}}, room: 30, limit: 1, alone: true,
			fills: [][]int{{1}, {2}, {0}, {}},
		},
		{
			what: "no room at all",
			push: []push{{"a", 4}}, overhead: 2, room: -5, limit: 1, alone: true, fills: [][]int{{0}, {}},
		},
	}
	for _, tt := range tests {
		t.Run(tt.what, func(t *testing.T) {
			var q testQueue
			for i, p := range tt.push {
				q.push(p.name, model.Message(i, p.size), 0)
			}
			for i, want := range tt.fills {
				msgs, _, _ := q.fill(tt.overhead, tt.room, tt.limit, tt.alone)
				got := []int{}
				for _, m := range msgs {
					got = append(got, model.Number(m))
				}
				if !slices.Equal(got, want) {
					t.Fatalf("fill %d gives %v, want %v", i, got, want)
				}
				q.queue.Check()
			}
		})
	}
}

// With updates arriving all the time, a message that is too long for a datagram
// still gets its turn.
func TestOversizeMessageIsNotStarved(t *testing.T) {
	var q testQueue
	q.push("huge", make([]byte, 5000), 7)
	for i := range 100 {
		q.push(fmt.Sprint(i), make([]byte, 50), 0)
		for range 3 {
			if _, done, _ := q.fill(2, 1400, 8, true); len(done) == 0 {
				continue
			}
			if i > 10 {
				t.Fatalf("took %d rounds", i)
			}
			return
		}
	}
	t.Fatal("never sent often enough")
}
