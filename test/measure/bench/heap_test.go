package bench

import "testing"

// BenchmarkHeap measures what a member costs in memory.
func BenchmarkHeap(b *testing.B) {
	const size = 10_000
	var members uint64
	for range b.N {
		n := newTestNode(b, plain)
		before := heapInUse()
		n.fill(size+1, []byte{})
		n.incarnations = nil
		n.drain(size)
		n.t.last.Store(nil)
		members += heapInUse() - before
		n.m.Shutdown()
	}
	b.ReportMetric(0, "ns/op") // means nothing here
	b.ReportMetric(float64(members)/float64(b.N*size), "heap-bytes/member")
}

// CI does not run the benchmarks of this module. This test fails if a limit of the library would
// keep them from filling a table.
func TestLargeTablesCanBeFilled(t *testing.T) { newTestNode(t, plain).fill(10_000, nil) }
