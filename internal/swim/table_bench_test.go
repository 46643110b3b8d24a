package swim

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"
)

// BenchmarkTable has what a large table does for each probe, packet, death and join.
func BenchmarkTable(b *testing.B) {
	for _, n := range []int{1000, 10_000, 100_000} {
		rng, now := rand.New(rand.NewPCG(1, 1)), time.Unix(1, 0)
		c := New(LAN(), rng)
		t := &c.table
		for i := range n {
			t.insert(&Record{Node: Node{Name: fmt.Sprintf("member-%09d", i)}}, 1, now)
		}
		t.byRank()
		become := func(m *member, s State) {
			r := m.node.clone()
			r.State = s
			t.set(m, r, now)
		}
		run := func(name string, f func(m *member)) {
			b.Run(fmt.Sprint(name, "/", n), func(b *testing.B) {
				for b.Loop() {
					f(t.all[rng.IntN(n)])
				}
			})
		}
		run("after", func(m *member) { t.after(m, n/2) })
		run("death and return", func(m *member) {
			become(m, Dead)
			t.presentAfter(m, n/2)
			become(m, Alive)
		})
		run("pick among a third", func(*member) {
			t.pick(3, rng, func(m *member) bool { return m.node.Name[15]%3 == 1 })
		})
		run("reap one", func(m *member) {
			r := m.node
			become(m, Left)
			now = now.Add(time.Hour)
			c.reap(now)
			t.insert(r, 1, now)
			t.byRank()
		})
	}
}
