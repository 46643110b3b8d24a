package wait

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func TestQueueIsLikeASlice(t *testing.T) {
	const most = 20
	var q Queue[int]
	var want []int
	rng := rand.New(rand.NewPCG(1, 1))
	for i := 1; i < 10_000; i++ {
		if len(want) == 0 || len(want) < most && rng.IntN(3) > 0 {
			q.Push(i)
			want = append(want, i)
		} else {
			first := *q.First()
			if got := q.Pop(); first != want[0] || got != want[0] {
				t.Fatalf("First is %d and Pop %d, want %d", first, got, want[0])
			}
			want = want[1:]
		}
		q.Trim(0)
		held := slices.DeleteFunc(slices.Clone(q.items[:cap(q.items)]), func(item int) bool { return item == 0 })
		if q.Len() != len(want) || !slices.Equal(held, want) || cap(q.items) > 4*most {
			t.Fatalf("%d wait in room for %d; the memory holds %v, want %v", q.Len(), cap(q.items), held, want)
		}
	}
}

func TestQueueKeepsMemoryUntilTrimmed(t *testing.T) {
	var q Queue[int]
	if n := testing.AllocsPerRun(10, func() { q.Push(1); q.Pop(); q.Trim(8) }); n != 0 {
		t.Errorf("%v allocations for an item", n)
	}
	q.Trim(0)
	if q.items != nil {
		t.Errorf("room for %d items after Trim", cap(q.items))
	}
}
