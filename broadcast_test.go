package memberlist_test

import (
	"fmt"
	"math"
	"slices"
	"sync"
	"testing"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/nodetest"
)

type namedBroadcast struct {
	nodetest.PlainBroadcast
	name string
}

func (b *namedBroadcast) Name() string { return b.name }

func all(memberlist.Broadcast) bool { return true }

func texts(msgs [][]byte) []string {
	s := []string{}
	for _, m := range msgs {
		s = append(s, string(m))
	}
	return s
}

func TestQueueWorkedExample(t *testing.T) {
	q := memberlist.TransmitLimitedQueue{NumNodes: nodetest.NumNodes(1), RetransmitMult: 3}
	for i := range 5 {
		q.QueueBroadcast(nodetest.Unique(fmt.Sprint("m", i)))
	}
	q.QueueBroadcast(nodetest.Unique("8 bytes!"))
	for i, want := range [][]string{{"8 bytes!"}, {"m4", "m3", "m2"}} {
		if got := texts(q.GetBroadcasts(3, 15)); !slices.Equal(got, want) {
			t.Fatalf("call %d returns %q, want %q", i, got, want)
		}
	}
}

func TestQueueZeroValue(t *testing.T) {
	var holder struct {
		q memberlist.TransmitLimitedQueue
	}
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
	b := nodetest.Unique("abc")
	q.QueueBroadcast(b)
	if got := q.GetBroadcasts(1, 4); len(got) != 1 || &got[0][0] != &b.Msg[0] {
		t.Errorf("got %q, want the slice of the broadcast", got)
	}
	if b.Finishes.Load() != 1 || q.NumQueued() != 0 {
		t.Errorf("without NumNodes, finished %d times, %d queued", b.Finishes.Load(), q.NumQueued())
	}
}

func TestQueueTransmitsAsOftenAsTheLimit(t *testing.T) {
	for _, tt := range []struct{ mult, nodes, want int }{
		{0, 5, 1}, {-1, 5, 1}, {3, 0, 1}, {3, -1, 1},
		{1, 1, 1}, {3, 1, 3}, {3, 9, 3}, {3, 10, 6}, {3, 99, 6}, {3, 100, 9}, {2, 1000, 8},
	} {
		q := memberlist.TransmitLimitedQueue{NumNodes: nodetest.NumNodes(tt.nodes), RetransmitMult: tt.mult}
		b := nodetest.Unique("abc")
		q.QueueBroadcast(b)
		n := 0
		for len(q.GetBroadcasts(0, 10)) == 1 {
			n++
			if done := b.Finishes.Load() == 1; done != (n == tt.want) {
				t.Errorf("mult %d, %d nodes: finished is %v after %d", tt.mult, tt.nodes, done, n)
			}
		}
		if n != tt.want {
			t.Errorf("mult %d, %d nodes: transmitted %d times, want %d", tt.mult, tt.nodes, n, tt.want)
		}
	}
}

// H15: a message that is queued during GetBroadcasts must not replace another.
func TestQueueNeverLosesAMessageToAnother(t *testing.T) {
	const limit = 4
	q := memberlist.TransmitLimitedQueue{NumNodes: nodetest.NumNodes(1), RetransmitMult: limit}
	sent := map[string]int{}
	var queued []*nodetest.UniqueBroadcast
	add := func() {
		b := nodetest.Unique(fmt.Sprintf("message %05d", len(queued)))
		if len(queued) < 500 {
			// Queue the next message from inside GetBroadcasts.
			b.OnFinished = func() {
				next := nodetest.Unique(fmt.Sprintf("message %05d", len(queued)))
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
		if got := sent[string(b.Msg)]; got != limit {
			t.Errorf("%s transmitted %d times", b.Msg, got)
		}
		if got := b.Finishes.Load(); got != 1 {
			t.Errorf("%s finished %d times", b.Msg, got)
		}
	}
}

// The queue holds no lock while it calls NumNodes.
func TestQueueNumNodesDoesNotBlockOthers(t *testing.T) {
	entered, leave := make(chan struct{}), make(chan struct{})
	q := memberlist.TransmitLimitedQueue{RetransmitMult: 1, NumNodes: func() int {
		close(entered)
		<-leave
		return 1
	}}
	q.QueueBroadcast(nodetest.Unique("a"))
	got := make(chan [][]byte)
	go func() { got <- q.GetBroadcasts(0, 100) }()
	<-entered
	q.QueueBroadcast(nodetest.Unique("b"))
	q.Reset() // the queue is empty when NumNodes returns
	close(leave)
	if msgs := <-got; msgs != nil {
		t.Errorf("got %q", msgs)
	}
}

// Several broadcasts that invalidate each other are queued at the same time. Exactly one stays.
func TestQueueConcurrentInvalidation(t *testing.T) {
	for range 200 {
		var q memberlist.TransmitLimitedQueue
		var wg sync.WaitGroup
		for range 4 {
			b := &nodetest.PlainBroadcast{Msg: []byte("x"), Replaces: all}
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
// like updates about members.
func benchBroadcasts(n int) []*namedBroadcast {
	bs := make([]*namedBroadcast, n)
	for i := range bs {
		bs[i] = &namedBroadcast{name: fmt.Sprint("node-", i)}
		bs[i].Msg = make([]byte, 20+i*37%100)
	}
	return bs
}

// One operation queues n messages, replaces each by a newer one, and sends each eight
// times.
func BenchmarkQueueLifeCycle(b *testing.B) {
	for _, n := range benchSizes {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			bs := benchBroadcasts(n)
			q := memberlist.TransmitLimitedQueue{NumNodes: nodetest.NumNodes(50), RetransmitMult: 4}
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
				q := memberlist.TransmitLimitedQueue{NumNodes: nodetest.NumNodes(1), RetransmitMult: math.MaxInt32}
				for i, m := range bs {
					m.Msg = make([]byte, 100-lengths/2+i%lengths)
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
			q := memberlist.TransmitLimitedQueue{NumNodes: nodetest.NumNodes(1), RetransmitMult: math.MaxInt32}
			for i := range n {
				// The messages share buf, because 100,000 copies would take 5 GB.
				q.QueueBroadcast(&nodetest.UniqueBroadcast{PlainBroadcast: nodetest.PlainBroadcast{Msg: buf[:i]}})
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
			var q memberlist.TransmitLimitedQueue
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
			var q memberlist.TransmitLimitedQueue
			msg := make([]byte, 50)
			for range n {
				q.QueueBroadcast(&nodetest.PlainBroadcast{Msg: msg})
			}
			var last memberlist.Broadcast
			b.ReportAllocs()
			for b.Loop() {
				prev := last
				p := &nodetest.PlainBroadcast{Msg: msg, Replaces: func(old memberlist.Broadcast) bool { return old == prev }}
				q.QueueBroadcast(p)
				last = p
			}
		})
	}
}
