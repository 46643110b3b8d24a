package bench

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// BenchmarkReaders measures Members and NumMembers, which programs call very often.
func BenchmarkReaders(b *testing.B) {
	const size = 10_000
	n := newTestNode(b, plain)
	n.fill(size, nil)
	n.drain(size)
	members := func() {
		if got := len(n.m.Members()); got != size {
			b.Fatalf("%d members, expected %d", got, size)
		}
	}
	b.Run("Members", func(b *testing.B) { benchReader(b, members) })
	b.Run("MembersUnderUpdates", func(b *testing.B) { benchUnderUpdates(b, n, members) })
	b.Run("NumMembers", func(b *testing.B) {
		benchReader(b, func() {
			if got := n.m.NumMembers(); got != size {
				b.Fatalf("%d members, expected %d", got, size)
			}
		})
	})
}

// benchReader calls f for some time.
func benchReader(b *testing.B, f func()) {
	onOneProcessor(b)
	const atOnce = 50
	calls := 0
	w := newStopwatch(b)
	w.start()
	for began := time.Now(); time.Since(began) < time.Duration(b.N)*50*time.Millisecond; calls += atOnce {
		for range atOnce {
			f()
		}
	}
	w.stop()
	w.report(calls)
}

// benchUnderUpdates reports the median and the 99th percentile of the calls of f, while the node gets
// an update for each call. So both libraries handle the same updates, and have the same number of calls.
func benchUnderUpdates(b *testing.B, n *testNode, f func()) {
	took := make([]time.Duration, b.N*5_000)
	ps := make([]*Packet, len(took))
	for i := range ps {
		m := n.nextMember()
		n.incarnations[m]++
		ps[i] = n.packet(alive(m, n.incarnations[m], []byte(fmt.Sprint(n.incarnations[m]))))
	}
	for i, p := range ps {
		n.give(p)
		began := time.Now()
		f()
		took[i] = time.Since(began)
		for began = time.Now(); time.Since(began) < 50*time.Microsecond; {
			// A program does something with what it reads.
		}
	}
	n.settle()
	n.check(0)
	slices.Sort(took)
	b.ReportMetric(float64(took[len(took)/2].Nanoseconds()), "p50-ns")
	b.ReportMetric(float64(took[len(took)*99/100].Nanoseconds()), "p99-ns")
	b.ReportMetric(0, "ns/op")
}
