package bench

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/wire"
)

// BenchmarkPushPull: a peer sends its table, the node answers with its own and
// merges. The stream is in memory, and costs one copy in each direction.
func BenchmarkPushPull(b *testing.B) {
	for _, f := range []framing{plain, {name: "encrypted+compressed", key: benchKey, compress: true}} {
		for _, kind := range []string{"identical", "disjoint"} {
			b.Run(f.name+"/"+kind, func(b *testing.B) { benchPushPull(b, f, 10_000, 1, kind) })
		}
	}
	b.Run("1000/disjoint", func(b *testing.B) { benchPushPull(b, plain, 1_000, 40, "disjoint") })
}

// benchPushPull makes that many exchanges in one iteration, each with a new node.
func benchPushPull(b *testing.B, f framing, size, exchanges int, kind string) {
	onOneProcessor(b)
	w := newStopwatch(b)
	for range b.N * exchanges {
		n := newTestNode(b, f)
		n.fill(size, nil)
		request, members := n.peerTable(size, kind)
		c := newRecordedConn(n.streamFrame(pushPull(request)), make([]byte, 0, 200*size))
		w.start()
		n.t.streams <- c
		n.awaitMerged()
		<-c.closed
		w.stop()
		n.checkMerged(c.answer, size, members)
		n.m.Shutdown()
	}
	w.report(b.N * exchanges)
	b.ReportMetric(float64(peakOfPushPull(b, f, size, kind)), "peak-heap-bytes")
}

// peerTable returns a peer's table for a node with size members, and the number of members after the merge.
func (n *testNode) peerTable(size int, kind string) (states []wire.NodeState, members int) {
	switch kind {
	case "identical":
		return nodeStates(1, size, 1, nil), size
	case "disjoint":
		return nodeStates(size, 2*size, 1, nil), 2 * size
	}
	panic(kind)
}

// checkMerged checks that the answer has the node's table from before the merge, and that the node
// has all members now.
func (n *testNode) checkMerged(answer []byte, size, members int) {
	n.b.Helper()
	if got := len(decodeStates(n.b, n.openFrame(answer))); got != size {
		n.b.Fatalf("%d states in the answer, expected %d", got, size)
	}
	if got := n.m.NumMembers(); got != members {
		n.b.Fatalf("%d members, expected %d", got, members)
	}
}

// peakOfPushPull returns by how much the heap grows during one exchange, while the garbage
// collector runs very often. The growth of the table is included.
func peakOfPushPull(b *testing.B, f framing, size int, kind string) uint64 {
	n := newTestNode(b, f)
	defer n.m.Shutdown()
	n.fill(size, nil)
	request, _ := n.peerTable(size, kind)
	c := newRecordedConn(n.streamFrame(pushPull(request)), make([]byte, 0, 200*size))
	request = nil
	defer debug.SetGCPercent(debug.SetGCPercent(5))
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(2)) // for the observer
	before := heapInUse()
	peak, done := uint64(0), make(chan struct{})
	stop := make(chan struct{})
	go func() {
		defer close(done)
		sample := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
		for {
			metrics.Read(sample)
			peak = max(peak, sample[0].Value.Uint64())
			select {
			case <-stop:
				return
			case <-time.After(100 * time.Microsecond):
			}
		}
	}()
	n.t.streams <- c
	n.awaitMerged()
	<-c.closed
	close(stop)
	<-done
	return max(peak, before) - before
}
