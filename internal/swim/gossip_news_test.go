package swim

import (
	"fmt"
	"slices"
	"testing"

	"github.com/swimguard/memberlist/internal/wire"
)

var theAccuser = "accuser"

func newsOf(m *member) news {
	return news{kind: wire.TypeDead, about: m, incarnation: 1, from: &theAccuser}
}

func TestGossipQueueCompletesTickets(t *testing.T) {
	var q gossipQueue
	a, b := &member{node: &Record{Node: Node{Name: "a"}}}, &member{node: &Record{Node: Node{Name: "b"}}}
	if got := q.push(newsOf(a), 8, 0); got != 0 {
		t.Fatalf("first push replaced ticket %d", got)
	}
	q.await(a, 1)
	if got := q.push(newsOf(b), 8, 0); got != 0 {
		t.Fatalf("news about another replaced ticket %d", got)
	}
	if got := q.push(newsOf(a), 8, 0); got != 1 {
		t.Fatalf("second push replaced ticket %d, want 1", got)
	}
	q.await(a, 2)
	var completed []Completion
	for range 3 {
		var fx Effects
		q.fill(&fx, 100, 2, false)
		completed = append(completed, fx.Completed...)
	}
	if want := []Completion{{Ticket: 2, OK: true}}; !slices.Equal(completed, want) {
		t.Fatalf("completed %v, want %v", completed, want)
	}
	if got := q.push(newsOf(a), 8, 0); got != 0 {
		t.Fatalf("pushing after completion replaced ticket %d", got)
	}
	q.await(a, 3)
	var fx Effects
	q.push(newsOf(b), 8, 0)
	q.clear(&fx)
	if want := []Completion{{Ticket: 3, OK: true}}; !slices.Equal(fx.Completed, want) || q.len() != 0 || len(fx.Msgs) != 0 {
		t.Fatalf("emptying it completed %v, want %v; %d queued, %d sent", fx.Completed, want, q.len(), len(fx.Msgs))
	}
}

// A later change of a member does not change the news that is queued about it.
func TestNewsIsOfItsTime(t *testing.T) {
	m := &member{node: &Record{Node: Node{Name: "a", Addr: []byte{1, 2, 3, 4}, Port: 5, Meta: []byte("meta"), PMin: 1, PMax: 5, PCur: 2}}, incarnation: 7}
	var q gossipQueue
	q.push(news{kind: wire.TypeAlive, about: m, incarnation: m.incarnation}, 80, 0)
	m.incarnation = 9
	m.node = m.node.clone()
	m.node.State = Suspect
	var fx Effects
	q.fill(&fx, 100, 1, false)
	want := wire.Alive{Incarnation: 7, Node: []byte("a"), Addr: []byte{1, 2, 3, 4}, Port: 5, Meta: []byte("meta"), Vsn: []byte{1, 5, 2, 0, 0, 0}}.Append(nil)
	if len(fx.Msgs) != 1 || !slices.Equal(fx.Msgs[0], want) {
		t.Errorf("sends %q, want %q", fx.Msgs, want)
	}
	if m.news != nil {
		t.Error("the member still has news")
	}
}

// A node without members to send to keeps only the latest news about each member. The empty queue takes no memory.
func TestGossipQueueWithoutPeersIsBounded(t *testing.T) {
	var q gossipQueue
	members := make([]member, newsBlock+1)
	for i := range 10_000 {
		m := &members[i%len(members)]
		m.node = &Record{Node: Node{Name: "m"}}
		q.push(newsOf(m), 20+i%50, 0)
	}
	if q.len() != len(members) || q.made != 2*newsBlock {
		t.Errorf("%d messages queued, %d entries made, want %d, %d", q.len(), q.made, len(members), 2*newsBlock)
	}
	q.queue.Check()
	for i := range members {
		q.drop(&members[i])
		q.drop(&members[i]) // the member has no news any more
	}
	if q.len() != 0 || q.made != 0 || q.free != nil {
		t.Errorf("%d messages queued, %d entries kept", q.len(), q.made)
	}
	q.queue.Check()
}

func TestFillDoesNotAllocate(t *testing.T) {
	var q gossipQueue
	members := make([]*member, 500)
	push := func(i int) { q.push(newsOf(members[i%len(members)]), 40+i%100, 0) }
	for i := range members {
		members[i] = &member{node: &Record{Node: Node{Name: fmt.Sprint("node-", i)}}}
		push(i)
	}
	var fx Effects
	i := 0
	step := func() {
		for range 20 {
			push(i)
			i++
		}
		fx.Reset()
		q.fill(&fx, 1300, 8, true)
	}
	for range 200 {
		step() // until the queue has used all its tiers
	}
	if got := testing.AllocsPerRun(200, step); got > 0.5 {
		t.Errorf("%v allocations for 20 replacements and a fill", got)
	}
	if got := testing.AllocsPerRun(100, func() { fx.Reset(); q.fill(&fx, 1300, 8, true) }); got > 0 {
		t.Errorf("%v allocations for a fill", got)
	}
}

// One operation fills a datagram, and then queues as many pieces of news as have left the queue.
func BenchmarkGossipQueueFill(b *testing.B) {
	for _, n := range []int{100, 1_000, 10_000, 100_000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			var q gossipQueue
			all := make([]news, n)
			size := func(i int) int { return len(all[i].appendTo(nil)) }
			for i := range all {
				all[i] = news{kind: wire.TypeAlive, incarnation: 1, about: &member{node: &Record{Node: Node{
					Name: fmt.Sprint("node-", i), Addr: []byte{10, 0, 0, 1}, Port: 7946, Meta: make([]byte, i*37%50),
				}}}}
				q.push(all[i], size(i), 0)
			}
			sizes := make([]int, n)
			for i := range sizes {
				sizes[i] = size(i)
			}
			var fx Effects
			b.ReportAllocs()
			i := 0
			for b.Loop() {
				fx.Reset()
				q.fill(&fx, 1398, 8, true)
				for q.len() < n {
					q.push(all[i%n], sizes[i%n], 0)
					i++
				}
			}
		})
	}
}
