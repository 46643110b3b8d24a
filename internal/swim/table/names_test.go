package table

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

// len is how many names are indexed.
func (x *nameIndex) len() (n int) {
	for _, slot := range x.slots {
		if slot != 0 {
			n++
		}
	}
	return n
}

// TestNamesAreFound compares the index with a map while members come and go.
func TestNamesAreFound(t *testing.T) {
	rng := rand.New(rand.NewPCG(7, 7))
	var table Table
	want := map[string]*Member{}
	for step := range 300 {
		for i := range rng.IntN(20) {
			name := fmt.Sprint("n", step, "-", i)
			want[name] = table.Insert(&swim.Record{Node: swim.Node{Name: name}}, 1, time.Unix(0, 0))
		}
		if rng.IntN(10) == 0 {
			one := []int{5, 100}[rng.IntN(2)] // removing many members rebuilds the index, removing a few does not
			table.removeIf(func(m *Member) bool {
				gone := rng.IntN(one) == 0
				if gone {
					delete(want, m.node.Name)
				}
				return gone
			})
		}
		for i := step % 5; i < 20; i += 5 { // each name in every fifth step
			for s := range step + 1 {
				name := fmt.Sprint("n", s, "-", i)
				if got := table.Named(name); got != want[name] {
					t.Fatalf("step %d: found %v by the name %s, want %v", step, got, name, want[name])
				}
			}
		}
		if got := table.names.len(); got != len(want) {
			t.Fatalf("step %d: %d names, want %d", step, got, len(want))
		}
		if table.Named("") != nil {
			t.Fatal("nobody has the empty name")
		}
	}
}

// A search continues from the last slot to the first, and it tells names with the same tag apart.
func TestNamesThatLieTogether(t *testing.T) {
	var table Table
	for i := range 7 {
		table.Insert(&swim.Record{Node: swim.Node{Name: fmt.Sprint("n", i)}}, 1, time.Unix(0, 0))
	}
	x := &table.names
	hash := x.hash([]byte("absent"))
	at, tag := x.home(hash), tagOf(hash)
	clear(x.slots)
	for i := range table.all { // all in neighbouring slots, with the tag of an absent name
		x.slots[(at+i)%len(x.slots)] = tag | uint32(i+1)
	}
	if m := table.Named("absent"); m != nil {
		t.Errorf("found %s instead of nobody", m.node.Name)
	}
	last := table.all[6]
	last.node = &swim.Record{Node: swim.Node{Name: "absent"}}
	if table.Named("absent") != last {
		t.Error("not found behind others with the same tag")
	}
}

func BenchmarkNames(b *testing.B) {
	rng := rand.New(rand.NewPCG(9, 9))
	for _, n := range []int{10, 1000, 10_000, 100_000} {
		var table Table
		names := make([][]byte, n)
		for i := range names {
			names[i] = fmt.Appendf(nil, "member-%06d", i)
			table.Insert(&swim.Record{Node: swim.Node{Name: string(names[i])}}, 1, time.Unix(0, 0))
		}
		rng.Shuffle(n, func(i, j int) { names[i], names[j] = names[j], names[i] })
		b.Run(fmt.Sprintf("found/%d", n), func(b *testing.B) {
			for i := 0; b.Loop(); i = (i + 1) % n {
				if table.Find(names[i]) == nil {
					b.Fatal("not found")
				}
			}
			b.ReportMetric(float64(4*len(table.names.slots))/float64(n), "B/name")
		})
		b.Run(fmt.Sprintf("absent/%d", n), func(b *testing.B) {
			for i := 0; b.Loop(); i = (i + 1) % n {
				if table.Find(names[i][1:]) != nil {
					b.Fatal("found")
				}
			}
		})
		b.Run(fmt.Sprintf("rebuild/%d", n), func(b *testing.B) {
			for b.Loop() {
				table.names.rebuild(n, table.all)
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*n), "ns/name")
		})
	}
}
