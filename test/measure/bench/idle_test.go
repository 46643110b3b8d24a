package bench

import (
	"fmt"
	"io"
	"runtime"
	"testing"
	"time"
)

// BenchmarkIdle measures a cluster of real nodes on loopback, in the default
// configuration, in which nothing happens. All figures are for one node.
func BenchmarkIdle(b *testing.B) {
	const size = 100
	goroutines := runtime.NumGoroutine()
	nodes := make([]*Memberlist, size)
	for i := range nodes {
		m, err := create(loopback(fmt.Sprintf("node-%03d", i), io.Discard))
		if err != nil {
			b.Fatal(err)
		}
		nodes[i] = m
		b.Cleanup(func() { m.Shutdown() })
		if i > 0 {
			if _, err := m.Join([]string{nodes[0].LocalNode().Address()}); err != nil {
				b.Fatal(err)
			}
		}
	}
	// Join again, because gossip may have missed a node.
	for _, m := range nodes {
		if _, err := m.Join([]string{nodes[0].LocalNode().Address()}); err != nil {
			b.Fatal(err)
		}
	}
	know := func() {
		b.Helper()
		known := 0
		for _, m := range nodes {
			known += m.NumMembers()
		}
		// On a busy machine a few nodes may be declared dead.
		if known < size*size*95/100 {
			b.Fatalf("the nodes know %d members on average, expected %d", known/size, size)
		}
	}
	know()
	time.Sleep(5 * time.Second) // gossip about the joins ends
	const measured = 5 * time.Second
	heapInUse()
	w := newStopwatch(b)
	w.start()
	time.Sleep(time.Duration(b.N) * measured)
	w.stop()
	n := float64(b.N) * measured.Seconds() * size
	running := float64(runtime.NumGoroutine()-goroutines) / float64(size)
	know()
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(float64(w.cpu.Nanoseconds())/n, "cpu-ns/node/s")
	b.ReportMetric(float64(w.bytes)/n, "bytes/node/s")
	b.ReportMetric(running, "goroutines/node")
}
