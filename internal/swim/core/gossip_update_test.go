package core

import (
	"fmt"
	"slices"
	"testing"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/table"
	"github.com/swimguard/memberlist/internal/wire"
)

var theAccuser = "accuser"

func updateOf(m *member) update {
	return update{Kind: wire.TypeDead, About: m, Incarnation: 1, From: &theAccuser}
}

// queueOnly is a core of which only the queue is used.
type queueOnly struct{ *Core }

func newQueue() queueOnly { return queueOnly{New(swim.Params{}, nil)} }

func (q queueOnly) push(n update, size, headStart int) {
	n.About.Update = q.gossip.Push(q.fx, n.About.Update, n, size, headStart)
}

func TestGossipQueueCompletesTickets(t *testing.T) {
	q := newQueue()
	a, b := memberOf(swim.Node{Name: "a"}, 0), memberOf(swim.Node{Name: "b"}, 0)
	completes := func(when string, tickets ...swim.Ticket) {
		t.Helper()
		if !slices.EqualFunc(q.fx.Completed, tickets, func(c swim.Completion, t swim.Ticket) bool { return c == swim.Completion{Ticket: t, OK: true} }) {
			t.Fatalf("%s completed %v, want %v", when, q.fx.Completed, tickets)
		}
		q.fx.Reset()
	}
	q.push(updateOf(a), 8, 0)
	completes("the first push")
	q.gossip.Await(a.Update, 1)
	q.push(updateOf(b), 8, 0)
	completes("an update about another")
	q.push(updateOf(a), 8, 0)
	completes("the second push", 1)
	q.gossip.Await(a.Update, 2)
	for range 3 {
		q.takeUpdates(100, 2, false)
	}
	completes("sending", 2)
	q.push(updateOf(a), 8, 0)
	completes("pushing after completion")
	q.gossip.Await(a.Update, 3)
	q.push(updateOf(b), 8, 0)
	q.dropUpdate(b)
	q.dropUpdate(b) // the member has no update any more
	q.push(updateOf(b), 8, 0)
	q.ForgetUpdates()
	if q.Queued() != 0 || len(q.fx.Msgs) != 0 {
		t.Fatalf("%d queued, %d sent after emptying it", q.Queued(), len(q.fx.Msgs))
	}
	completes("emptying it", 3)
}

// A later change of a member does not change the update that is queued about it.
func TestUpdateIsOfItsTime(t *testing.T) {
	var members table.Table
	m := members.Insert(&swim.Record{Node: swim.Node{Name: "a", Addr: []byte{1, 2, 3, 4}, Port: 5, Meta: []byte("meta"), PMin: 1, PMax: 5, PCur: 2}}, 7, protocolStart)
	q := newQueue()
	q.push(update{Kind: wire.TypeAlive, About: m, Incarnation: m.Incarnation()}, 80, 0)
	suspect := m.Record().Copy()
	suspect.State = swim.Suspect
	members.SetIncarnation(m, 9)
	members.Set(m, suspect, protocolStart)
	fx := q.fx
	q.takeUpdates(100, 1, false)
	want := wire.Alive{Incarnation: 7, Node: []byte("a"), Addr: []byte{1, 2, 3, 4}, Port: 5, Meta: []byte("meta"), Vsn: []byte{1, 5, 2, 0, 0, 0}}.Append(nil)
	if len(fx.Msgs) != 1 || !slices.Equal(fx.Msgs[0], want) {
		t.Errorf("sends %q, want %q", fx.Msgs, want)
	}
	if m.Update != nil {
		t.Error("the member still has an update")
	}
}

func TestFillDoesNotAllocate(t *testing.T) {
	q := newQueue()
	members := make([]*member, 500)
	push := func(i int) { q.push(updateOf(members[i%len(members)]), 40+i%100, 0) }
	for i := range members {
		members[i] = memberOf(swim.Node{Name: fmt.Sprint("node-", i)}, 0)
		push(i)
	}
	fx := q.fx
	i := 0
	step := func() {
		for range 20 {
			push(i)
			i++
		}
		fx.Reset()
		q.takeUpdates(1300, 8, true)
	}
	for range 200 {
		step() // until the queue has used all its tiers
	}
	if got := testing.AllocsPerRun(200, step); got > 0.5 {
		t.Errorf("%v allocations for 20 replacements and a fill", got)
	}
	if got := testing.AllocsPerRun(100, func() { fx.Reset(); q.takeUpdates(1300, 8, true) }); got > 0 {
		t.Errorf("%v allocations for a fill", got)
	}
}

// One operation fills a datagram, and then queues as many updates as have left the queue.
func BenchmarkGossipQueueFill(b *testing.B) {
	for _, n := range []int{100, 1_000, 10_000, 100_000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			q := newQueue()
			all := make([]update, n)
			size := func(i int) int { return len(appendUpdate(nil, &all[i])) }
			for i := range all {
				all[i] = update{Kind: wire.TypeAlive, Incarnation: 1, About: memberOf(swim.Node{
					Name: fmt.Sprint("node-", i), Addr: []byte{10, 0, 0, 1}, Port: 7946, Meta: make([]byte, i*37%50),
				}, 0)}
				q.push(all[i], size(i), 0)
			}
			sizes := make([]int, n)
			for i := range sizes {
				sizes[i] = size(i)
			}
			fx := q.fx
			b.ReportAllocs()
			i := 0
			for b.Loop() {
				fx.Reset()
				q.takeUpdates(1398, 8, true)
				for q.Queued() < n {
					q.push(all[i%n], sizes[i%n], 0)
					i++
				}
			}
		})
	}
}
