package memberlist

import (
	"encoding/binary"
	"fmt"
	"math"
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

func TestQueueWorkedExample(t *testing.T) {
	q := TransmitLimitedQueue{NumNodes: nodes(1), RetransmitMult: 3}
	for i := range 5 {
		q.QueueBroadcast(unique(fmt.Sprint("m", i)))
	}
	q.QueueBroadcast(unique("8 bytes!"))
	for i, want := range [][]string{{"8 bytes!"}, {"m4", "m3", "m2"}} {
		if got := texts(q.GetBroadcasts(3, 15)); !slices.Equal(got, want) {
			t.Fatalf("call %d returns %q, want %q", i, got, want)
		}
	}
}

func TestQueueZeroValue(t *testing.T) {
	var holder struct{ q TransmitLimitedQueue }
	q := &holder.q
	q.NumNodes = func() int { t.Error("NumNodes called on an empty queue"); return 1 }
	q.Prune(0)
	q.Prune(10)
	q.Prune(-1)
	q.Reset()
	if got := q.GetBroadcasts(2, 100); got != nil {
		t.Errorf("an empty queue returns %q", got)
	}
	if got := q.NumQueued(); got != 0 {
		t.Errorf("an empty queue holds %d", got)
	}
	q.QueueBroadcast(nil)
	if got := q.NumQueued(); got != 0 {
		t.Errorf("nil was queued")
	}
	q.NumNodes = nil
	b := unique("abc")
	q.QueueBroadcast(b)
	if got := q.GetBroadcasts(1, 4); len(got) != 1 || &got[0][0] != &b.msg[0] {
		t.Errorf("got %q, want the slice of the broadcast", got)
	}
	if b.finished.Load() != 1 || q.NumQueued() != 0 {
		t.Errorf("without NumNodes, finished %d times, %d queued", b.finished.Load(), q.NumQueued())
	}
}

func TestQueueTransmitsAsOftenAsTheLimit(t *testing.T) {
	for _, tt := range []struct{ mult, nodes, want int }{
		{0, 5, 1}, {-1, 5, 1}, {3, 0, 1}, {3, -1, 1},
		{1, 1, 1}, {3, 1, 3}, {3, 9, 3}, {3, 10, 6}, {3, 99, 6}, {3, 100, 9}, {2, 1000, 8},
	} {
		q := TransmitLimitedQueue{NumNodes: nodes(tt.nodes), RetransmitMult: tt.mult}
		b := unique("abc")
		q.QueueBroadcast(b)
		n := 0
		for len(q.GetBroadcasts(0, 10)) == 1 {
			n++
			if done := b.finished.Load() == 1; done != (n == tt.want) {
				t.Errorf("mult %d, %d nodes: finished is %v after %d", tt.mult, tt.nodes, done, n)
			}
		}
		if n != tt.want {
			t.Errorf("mult %d, %d nodes: transmitted %d times, want %d", tt.mult, tt.nodes, n, tt.want)
		}
	}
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
	q.queue.Check()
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

// H15: a message that is queued during GetBroadcasts must not replace another.
func TestQueueNeverLosesAMessageToAnother(t *testing.T) {
	const limit = 4
	q := TransmitLimitedQueue{NumNodes: nodes(1), RetransmitMult: limit}
	sent := map[string]int{}
	var queued []*uniqueBroadcast
	add := func() {
		b := unique(fmt.Sprintf("message %05d", len(queued)))
		if len(queued) < 500 {
			// Queue the next message from inside GetBroadcasts.
			b.onFinished = func() {
				next := unique(fmt.Sprintf("message %05d", len(queued)))
				queued = append(queued, next)
				q.QueueBroadcast(next)
			}
		}
		queued = append(queued, b)
		q.QueueBroadcast(b)
	}
	for i := range 600 {
		if i < 300 {
			add()
		}
		for range i % 3 {
			for _, m := range q.GetBroadcasts(2, 2*15*(i%4)) {
				sent[string(m)]++
			}
		}
	}
	for q.NumQueued() > 0 {
		for _, m := range q.GetBroadcasts(2, 100) {
			sent[string(m)]++
		}
	}
	for _, b := range queued {
		if got := sent[string(b.msg)]; got != limit {
			t.Errorf("%s transmitted %d times", b.msg, got)
		}
		if got := b.finished.Load(); got != 1 {
			t.Errorf("%s finished %d times", b.msg, got)
		}
	}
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

func (b *hookedBroadcast) Name() string               { b.hook("Name"); return b.name }
func (b *hookedBroadcast) Message() []byte            { b.hook("Message"); return []byte("hooked") }
func (b *hookedBroadcast) Invalidates(Broadcast) bool { b.hook("Invalidates"); return true }
func (b *hookedBroadcast) Finished()                  { b.finished++; b.hook("Finished") }

// The queue holds no lock while it calls NumNodes.
func TestQueueNumNodesDoesNotBlockOthers(t *testing.T) {
	entered, leave := make(chan struct{}), make(chan struct{})
	q := TransmitLimitedQueue{RetransmitMult: 1, NumNodes: func() int {
		close(entered)
		<-leave
		return 1
	}}
	q.QueueBroadcast(unique("a"))
	got := make(chan [][]byte)
	go func() { got <- q.GetBroadcasts(0, 100) }()
	<-entered
	q.QueueBroadcast(unique("b"))
	q.Reset() // the queue is empty when NumNodes returns
	close(leave)
	if msgs := <-got; msgs != nil {
		t.Errorf("got %q", msgs)
	}
}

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

// Several broadcasts that invalidate each other are queued at the same time. Exactly one stays.
func TestQueueConcurrentInvalidation(t *testing.T) {
	for range 200 {
		var q TransmitLimitedQueue
		var wg sync.WaitGroup
		for range 4 {
			b := &plainBroadcast{msg: []byte("x"), invalidates: all}
			wg.Go(func() { q.QueueBroadcast(b) })
		}
		wg.Wait()
		if got := q.NumQueued(); got != 1 {
			t.Fatalf("%d queued, want 1", got)
		}
	}
}

var benchSizes = []int{100, 1_000, 10_000, 100_000}

// benchBroadcasts returns n broadcasts with names and with messages of 20 to 119 bytes,
// like news about members.
func benchBroadcasts(n int) []*namedBroadcast {
	bs := make([]*namedBroadcast, n)
	for i := range bs {
		bs[i] = &namedBroadcast{name: fmt.Sprint("node-", i)}
		bs[i].msg = make([]byte, 20+i*37%100)
	}
	return bs
}

// One operation queues n messages, replaces each by a newer one, and sends each eight
// times.
func BenchmarkQueueLifeCycle(b *testing.B) {
	for _, n := range benchSizes {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			bs := benchBroadcasts(n)
			q := TransmitLimitedQueue{NumNodes: nodes(50), RetransmitMult: 4}
			b.ReportAllocs()
			for b.Loop() {
				for range 2 {
					for _, m := range bs {
						q.QueueBroadcast(m)
					}
				}
				for q.NumQueued() > 0 {
					q.GetBroadcasts(2, 1398)
				}
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*n), "ns/msg")
		})
	}
}

// One operation fills a packet with about 13 messages of 100 bytes.
func BenchmarkQueueGetBroadcasts(b *testing.B) {
	for _, lengths := range []int{1, 50} {
		for _, n := range benchSizes {
			b.Run(fmt.Sprintf("lengths=%d/%d", lengths, n), func(b *testing.B) {
				bs := benchBroadcasts(n)
				q := TransmitLimitedQueue{NumNodes: nodes(1), RetransmitMult: math.MaxInt32}
				for i, m := range bs {
					m.msg = make([]byte, 100-lengths/2+i%lengths)
					q.QueueBroadcast(m)
				}
				b.ReportAllocs()
				msgs := 0
				for b.Loop() {
					msgs += len(q.GetBroadcasts(2, 1398))
				}
				b.ReportMetric(float64(msgs)/float64(b.N), "msgs/op")
			})
		}
	}
}

// The slowest case for the sorted slices of the queue: all messages differ in length, and
// all fit into the packet.
func BenchmarkQueueDistinctLengths(b *testing.B) {
	for _, n := range benchSizes {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			buf := make([]byte, n)
			q := TransmitLimitedQueue{NumNodes: nodes(1), RetransmitMult: math.MaxInt32}
			for i := range n {
				// The messages share buf, because 100,000 copies would take 5 GB.
				q.QueueBroadcast(&uniqueBroadcast{plainBroadcast{msg: buf[:i]}})
			}
			b.ReportAllocs()
			for b.Loop() {
				q.GetBroadcasts(2, 13*n)
			}
		})
	}
}

// One operation replaces a queued message.
func BenchmarkQueueReplace(b *testing.B) {
	for _, n := range benchSizes {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			bs := benchBroadcasts(n)
			var q TransmitLimitedQueue
			for _, m := range bs {
				q.QueueBroadcast(m)
			}
			b.ReportAllocs()
			i := 0
			for b.Loop() {
				q.QueueBroadcast(bs[i%n])
				i++
			}
		})
	}
}

// One operation queues a plain broadcast, which is compared with all others.
func BenchmarkQueuePlain(b *testing.B) {
	for _, n := range []int{100, 1_000, 10_000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			var q TransmitLimitedQueue
			msg := make([]byte, 50)
			for range n {
				q.QueueBroadcast(&plainBroadcast{msg: msg})
			}
			var last Broadcast
			b.ReportAllocs()
			for b.Loop() {
				prev := last
				p := &plainBroadcast{msg: msg, invalidates: func(old Broadcast) bool { return old == prev }}
				q.QueueBroadcast(p)
				last = p
			}
		})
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
