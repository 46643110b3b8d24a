package memberlist

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/test/model"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

// plainBroadcast is a Broadcast whose answers the test sets.
type plainBroadcast struct {
	msg         []byte
	invalidates func(Broadcast) bool
	onFinished  func()
	finished    atomic.Int32
}

func (b *plainBroadcast) Message() []byte { return b.msg }

func (b *plainBroadcast) Invalidates(old Broadcast) bool {
	return b.invalidates != nil && b.invalidates(old)
}

func (b *plainBroadcast) Finished() {
	b.finished.Add(1)
	if b.onFinished != nil {
		b.onFinished()
	}
}

type namedBroadcast struct {
	plainBroadcast
	name string
}

func (b *namedBroadcast) Name() string { return b.name }

type uniqueBroadcast struct{ plainBroadcast }

func (*uniqueBroadcast) UniqueBroadcast() {}

type namedUniqueBroadcast struct{ namedBroadcast }

func (*namedUniqueBroadcast) UniqueBroadcast() {}

func all(Broadcast) bool { return true }

func nodes(n int) func() int { return func() int { return n } }

func texts(msgs [][]byte) []string {
	s := []string{}
	for _, m := range msgs {
		s = append(s, string(m))
	}
	return s
}

func unique(msg string) *uniqueBroadcast {
	return &uniqueBroadcast{plainBroadcast{msg: []byte(msg)}}
}

// The kinds of both broadcasts decide whether the new one removes the old one.
func TestQueueInvalidatesAcrossKinds(t *testing.T) {
	type maker struct {
		what string
		make func() (Broadcast, *plainBroadcast)
	}
	kinds := []maker{
		{"plain", func() (Broadcast, *plainBroadcast) { b := &plainBroadcast{}; return b, b }},
		{"unique", func() (Broadcast, *plainBroadcast) { b := &uniqueBroadcast{}; return b, &b.plainBroadcast }},
		{"named a", func() (Broadcast, *plainBroadcast) { b := &namedBroadcast{name: "a"}; return b, &b.plainBroadcast }},
		{"named b", func() (Broadcast, *plainBroadcast) { b := &namedBroadcast{name: "b"}; return b, &b.plainBroadcast }},
		{"nameless", func() (Broadcast, *plainBroadcast) { b := &namedBroadcast{}; return b, &b.plainBroadcast }},
		{"named a and unique", func() (Broadcast, *plainBroadcast) {
			b := &namedUniqueBroadcast{namedBroadcast{name: "a"}}
			return b, &b.plainBroadcast
		}},
		{"nameless and unique", func() (Broadcast, *plainBroadcast) {
			b := &namedUniqueBroadcast{}
			return b, &b.plainBroadcast
		}},
	}
	removes := map[[2]string]bool{ // {new, old}
		{"plain", "plain"}:                           true,
		{"nameless", "plain"}:                        true,
		{"nameless and unique", "plain"}:             true,
		{"named a", "named a"}:                       true,
		{"named a", "named a and unique"}:            true,
		{"named b", "named b"}:                       true,
		{"named a and unique", "named a"}:            true,
		{"named a and unique", "named a and unique"}: true,
	}
	asked := map[string]bool{"plain": true, "nameless": true, "nameless and unique": true}
	for _, newer := range kinds {
		for _, older := range kinds {
			var q TransmitLimitedQueue
			old, oldPlain := older.make()
			oldPlain.msg = []byte("old")
			oldPlain.invalidates = func(Broadcast) bool { t.Errorf("%s asked as old", older.what); return false }
			q.queueForTest(old)
			b, bPlain := newer.make()
			bPlain.msg = []byte("new")
			calls := 0
			bPlain.invalidates = func(o Broadcast) bool {
				if o != old {
					t.Errorf("%s asked about something else", newer.what)
				}
				calls++
				return true
			}
			q.QueueBroadcast(b)

			want := removes[[2]string{newer.what, older.what}]
			if got := oldPlain.finished.Load() == 1; got != want {
				t.Errorf("%s after %s: old finished is %v, want %v", newer.what, older.what, got, want)
			}
			wantQueued := 2
			if want {
				wantQueued = 1
			}
			if got := q.NumQueued(); got != wantQueued {
				t.Errorf("%s after %s: %d queued, want %d", newer.what, older.what, got, wantQueued)
			}
			if want := asked[newer.what] && older.what == "plain"; (calls > 0) != want || calls > 1 {
				t.Errorf("%s after %s: Invalidates asked %d times", newer.what, older.what, calls)
			}
			if bPlain.finished.Load() != 0 {
				t.Errorf("%s after %s: new one finished", newer.what, older.what)
			}
			q.check()
		}
	}
}

func (q *TransmitLimitedQueue) queueForTest(bs ...Broadcast) {
	for _, b := range bs {
		q.QueueBroadcast(b)
	}
}

func (q *TransmitLimitedQueue) check() {
	q.mu.Lock()
	defer q.mu.Unlock()
	testkit.CheckQueue(&q.queue)
	plain := 0
	for _, e := range q.queue.All() {
		_, isPlain := e.Value.Broadcast.(*plainBroadcast)
		if isPlain {
			plain++
		}
		if at := e.Value.plainAt; isPlain != (at >= 0) || isPlain && q.plain.entries[at] != e {
			panic(fmt.Sprintf("%T says that it is plain number %d", e.Value.Broadcast, at))
		}
	}
	if q.plain != nil && plain != len(q.plain.entries) {
		panic(fmt.Sprintf("%d plain broadcasts are queued, %d known", plain, len(q.plain.entries)))
	}
}

func TestQueuePrunesFromTheFarEnd(t *testing.T) {
	q := TransmitLimitedQueue{NumNodes: nodes(1), RetransmitMult: 5}
	var finished []string
	add := func(msg string) {
		b := unique(msg)
		b.onFinished = func() { finished = append(finished, msg) }
		q.QueueBroadcast(b)
	}
	add("sent")
	q.GetBroadcasts(0, 100)
	for _, msg := range []string{"a1", "longer1", "a2", "longer2", "a3"} {
		add(msg)
	}
	for _, step := range []struct {
		retain int
		want   []string
	}{
		{6, nil},
		{5, []string{"sent"}},
		{3, []string{"a1", "a2"}},
		{3, nil},
		{1, []string{"a3", "longer1"}},
		{-1, []string{"longer2"}},
	} {
		finished = nil
		q.Prune(step.retain)
		if !slices.Equal(finished, step.want) {
			t.Fatalf("Prune(%d) removes %q, want %q", step.retain, finished, step.want)
		}
		if got := q.NumQueued(); got != max(step.retain, 0) {
			t.Fatalf("Prune(%d) leaves %d", step.retain, got)
		}
		q.check()
	}
}

func TestQueueResetFinishesEverything(t *testing.T) {
	var q TransmitLimitedQueue
	plain := &plainBroadcast{msg: []byte("plain")}
	named := &namedBroadcast{plainBroadcast{msg: []byte("named")}, "a"}
	uniq := unique("unique")
	q.queueForTest(plain, named, uniq)
	q.Reset()
	q.Reset()
	for _, b := range []*plainBroadcast{plain, &named.plainBroadcast, &uniq.plainBroadcast} {
		if got := b.finished.Load(); got != 1 {
			t.Errorf("%s finished %d times", b.msg, got)
		}
	}
	if q.NumQueued() != 0 {
		t.Errorf("%d queued", q.NumQueued())
	}
	again := &namedBroadcast{plainBroadcast{msg: []byte("again")}, "a"}
	q.QueueBroadcast(again)
	if got := texts(q.GetBroadcasts(0, 100)); !slices.Equal(got, []string{"again"}) {
		t.Errorf("after Reset: %q", got)
	}
	q.check()
}

// H36: the queue holds no lock while it calls the program.
func TestQueueCallbacksMayUseTheQueue(t *testing.T) {
	var q *TransmitLimitedQueue
	callbacks := []string{"NumNodes", "Message", "Name", "Invalidates", "Finished"}
	uses := map[string]func(){
		"QueueBroadcast unique": func() { q.QueueBroadcast(unique("from a callback")) },
		"QueueBroadcast named": func() {
			q.QueueBroadcast(&namedBroadcast{plainBroadcast{msg: []byte("from a callback")}, "a"})
		},
		"QueueBroadcast plain": func() {
			q.QueueBroadcast(&plainBroadcast{msg: []byte("from a callback"), invalidates: all})
		},
		"GetBroadcasts": func() { q.GetBroadcasts(1, 50) },
		"NumQueued":     func() { q.NumQueued() },
		"Prune":         func() { q.Prune(1) },
		"Reset":         func() { q.Reset() },
	}
	for what, use := range uses {
		for _, callback := range callbacks {
			done := make(chan struct{})
			called, inside := 0, false
			hook := func(name string) {
				if name == callback && !inside {
					called++
					inside = true
					use()
					inside = false
				}
			}
			go func() {
				defer close(done)
				q = &TransmitLimitedQueue{RetransmitMult: 1}
				q.NumNodes = func() int { hook("NumNodes"); return 1 }
				var hooked []*hookedBroadcast
				for range 3 {
					b := &hookedBroadcast{name: "a", hook: hook}
					hooked = append(hooked, b)
					q.QueueBroadcast(b) // named: replaces the one before
					b = &hookedBroadcast{hook: hook}
					hooked = append(hooked, b)
					q.QueueBroadcast(b) // nameless: calls Invalidates for the plain ones
					q.QueueBroadcast(&plainBroadcast{msg: []byte("plain"), invalidates: func(Broadcast) bool {
						hook("Invalidates")
						return true
					}})
				}
				q.GetBroadcasts(1, 10)
				q.Prune(1)
				q.GetBroadcasts(1, 100)
				q.Reset()
				q.Reset() // removes what callbacks queued during the first Reset
				q.Reset() // and during the second
				for _, b := range hooked {
					if b.finished != 1 {
						t.Errorf("%s from %s: a broadcast finished %d times", what, callback, b.finished)
					}
				}
				q.check()
			}()
			select {
			case <-done:
			case <-time.After(10 * time.Second):
				t.Fatalf("%s from %s: deadlock", what, callback)
			}
			if called == 0 {
				t.Errorf("%s from %s: never called", what, callback)
			}
		}
	}
}

// hookedBroadcast calls hook with the name of each method that is called.
type hookedBroadcast struct {
	name     string
	hook     func(string)
	finished int
}

func (b *hookedBroadcast) Name() string { b.hook("Name"); return b.name }

func (b *hookedBroadcast) Message() []byte { b.hook("Message"); return []byte("hooked") }

func (b *hookedBroadcast) Invalidates(Broadcast) bool { b.hook("Invalidates"); return true }

func (b *hookedBroadcast) Finished() { b.finished++; b.hook("Finished") }

func TestQueueAgreesWithSlowModel(t *testing.T) {
	for seed := range uint64(20) {
		rng := rand.New(rand.NewPCG(seed, 2))
		const members, mult = 30, 2
		limit := 4
		q := TransmitLimitedQueue{NumNodes: nodes(members), RetransmitMult: mult}
		var slow model.Queue[int] // values are step numbers
		var finished []int
		kind := map[int]string{}
		for step := range 800 {
			finished = nil
			var want []int
			fail := func(what string, got, want any) {
				t.Helper()
				t.Fatalf("seed %d, step %d: %s %v, want %v", seed, step, what, got, want)
			}
			switch rng.IntN(6) {
			case 0, 1, 2:
				p := plainBroadcast{
					msg:        model.Message(step, 4+rng.IntN(12)),
					onFinished: func() { finished = append(finished, step) },
				}
				name := fmt.Sprint(rng.IntN(20))
				switch rng.IntN(3) {
				case 0:
					kind[step] = "plain"
					mod := uint32(1 + rng.IntN(8))
					p.invalidates = func(b Broadcast) bool {
						return binary.BigEndian.Uint32(b.Message())%mod == uint32(step)%mod
					}
					slow.Entries = slices.DeleteFunc(slow.Entries, func(e model.Entry[int]) bool {
						gone := kind[e.Value] == "plain" && uint32(e.Value)%mod == uint32(step)%mod
						if gone {
							want = append(want, e.Value)
						}
						return gone
					})
					slow.Add("", p.msg, step)
					q.QueueBroadcast(&p)
				case 1:
					kind[step] = "unique"
					slow.Add("", p.msg, step)
					u := &uniqueBroadcast{}
					u.msg, u.onFinished = p.msg, p.onFinished
					q.QueueBroadcast(u)
				case 2:
					kind[step] = "named"
					if old, ok := slow.Add(name, p.msg, step); ok {
						want = append(want, old)
					}
					n := &namedBroadcast{name: name}
					n.msg, n.onFinished = p.msg, p.onFinished
					q.QueueBroadcast(n)
				}
				slices.Sort(want) // plain broadcasts are removed in any order
				slices.Sort(finished)
			case 3, 4:
				overhead, room := rng.IntN(4), rng.IntN(80)
				got := q.GetBroadcasts(overhead, room)
				var msgs [][]byte
				msgs, want = slow.Transmit(overhead, room, limit)
				if !model.SameMessages(got, msgs) || (got == nil) != (len(msgs) == 0) {
					fail("got", got, msgs)
				}
			case 5:
				retain := rng.IntN(60)
				q.Prune(retain)
				want = slow.Prune(retain)
			}
			if !slices.Equal(finished, want) {
				fail("finished", finished, want)
			}
			if q.NumQueued() != len(slow.Entries) {
				fail("queued", q.NumQueued(), len(slow.Entries))
			}
			q.check()
		}
	}
}

// Each broadcast is finished exactly once, and none is sent more often than the limit.
func TestQueueConcurrentUse(t *testing.T) {
	const (
		workers   = 4
		perWorker = 600
		limit     = 3
	)
	q := TransmitLimitedQueue{NumNodes: nodes(5), RetransmitMult: limit}
	broadcasts := make([][]*plainBroadcast, workers)
	var queueing, sending sync.WaitGroup
	for w := range workers {
		queueing.Go(func() {
			for i := range perWorker {
				msg := model.Message(w*perWorker+i, 4+i%9)
				var b Broadcast
				var p *plainBroadcast
				switch i % 3 {
				case 0:
					n := &namedBroadcast{name: fmt.Sprint(i % 50)}
					b, p = n, &n.plainBroadcast
				case 1:
					u := &uniqueBroadcast{}
					b, p = u, &u.plainBroadcast
				case 2:
					p = &plainBroadcast{invalidates: func(old Broadcast) bool { return len(old.Message()) == len(msg) }}
					b = p
				}
				p.msg = msg
				p.onFinished = func() { q.NumQueued() }
				broadcasts[w] = append(broadcasts[w], p)
				q.QueueBroadcast(b)
			}
		})
	}
	var stop atomic.Bool
	sent := make([]map[uint32]int, workers)
	for w := range workers {
		sent[w] = map[uint32]int{}
		sending.Go(func() {
			for i := 0; !stop.Load(); i++ {
				for _, m := range q.GetBroadcasts(2, 100) {
					sent[w][binary.BigEndian.Uint32(m)]++
				}
				if i%50 == 0 {
					q.Prune(100)
				}
				if w == 0 && i%1000 == 500 {
					q.Reset()
				}
			}
		})
	}
	queueing.Wait()
	stop.Store(true)
	sending.Wait()
	q.check()
	q.Reset()
	for _, bs := range broadcasts {
		for _, b := range bs {
			if got := b.finished.Load(); got != 1 {
				t.Fatalf("%v finished %d times", b.msg, got)
			}
			total := 0
			for _, s := range sent {
				total += s[binary.BigEndian.Uint32(b.msg)]
			}
			if total > limit {
				t.Fatalf("%v transmitted %d times", b.msg, total)
			}
		}
	}
}

// X53.
func TestQueueingAPlainBroadcastDoesNotCopyTheOthers(t *testing.T) {
	testkit.Heavy(t)
	var q TransmitLimitedQueue
	for range 10_000 {
		q.QueueBroadcast(&plainBroadcast{msg: []byte("m")})
	}
	const more = 100
	broadcasts := make([]plainBroadcast, more)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for i := range broadcasts {
		q.QueueBroadcast(&broadcasts[i])
	}
	runtime.ReadMemStats(&after)
	if each := (after.TotalAlloc - before.TotalAlloc) / more; each > 1000 {
		t.Errorf("%d bytes allocated for one more broadcast", each)
	}
	q.check()
}

// Old broadcasts may leave the queue while QueueBroadcast compares a new broadcast with them.
func TestQueueChangesWhileBroadcastsAreCompared(t *testing.T) {
	var q TransmitLimitedQueue
	var old [10]plainBroadcast
	for i := range old {
		q.QueueBroadcast(&old[i])
	}
	asked := map[Broadcast]int{}
	q.QueueBroadcast(&plainBroadcast{invalidates: func(b Broadcast) bool {
		if len(asked) == 3 {
			q.Prune(0)
			q.QueueBroadcast(unique("new"))
			q.QueueBroadcast(&plainBroadcast{})
		}
		asked[b]++
		return true
	}})
	for i := range old {
		if asked[&old[i]] != 1 || old[i].finished.Load() != 1 {
			t.Errorf("broadcast %d: compared %d times, finished %d times", i, asked[&old[i]], old[i].finished.Load())
		}
	}
	if len(asked) != len(old) || q.NumQueued() != 2 {
		t.Errorf("%d broadcasts compared, %d are queued", len(asked), q.NumQueued())
	}
	q.check()
}
