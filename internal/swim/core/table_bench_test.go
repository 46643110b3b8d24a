package core

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

// BenchmarkTable has what a large table does for each probe, packet, death and join.
func BenchmarkTable(b *testing.B) {
	for _, n := range []int{1000, 10_000, 100_000} {
		rng, now := rand.New(rand.NewPCG(1, 1)), time.Unix(1, 0)
		c := New(swim.LAN(), rng)
		t := &c.table
		for i := range n {
			t.Insert(&swim.Record{Node: swim.Node{Name: fmt.Sprintf("member-%09d", i)}}, 1, now)
		}
		t.At(0) // sorts the new members
		become := func(m *member, s swim.State) {
			r := m.Record().Copy()
			r.State = s
			t.Set(m, r, now)
		}
		run := func(name string, f func(m *member)) {
			b.Run(fmt.Sprint(name, "/", n), func(b *testing.B) {
				for b.Loop() {
					f(t.All()[rng.IntN(n)])
				}
			})
		}
		run("after", func(m *member) { t.After(m, n/2) })
		run("death and return", func(m *member) {
			become(m, swim.Dead)
			t.PresentAfter(m, n/2)
			become(m, swim.Alive)
		})
		run("pick among a third", func(*member) {
			t.Pick(3, rng, func(m *member) bool { return m.Name()[15]%3 == 1 })
		})
		run("reap one", func(m *member) {
			r := m.Record()
			become(m, swim.Left)
			now = now.Add(time.Hour)
			c.reap(now)
			t.Insert(r, 1, now)
			t.At(0) // sorts the new members
		})
	}
}
