package bench

import (
	"runtime"
	"syscall"
	"testing"
	"time"
)

// A stopwatch reports cpu-ns/op besides ns/op. That is the processor time of all threads of the
// process, so it shows the cost of the work even on a busy machine.

// stopwatch measures parts of a benchmark. It replaces the benchmark's own timer, which does not
// measure processor time and is slow to start.
type stopwatch struct {
	b       *testing.B
	cpu     time.Duration
	mallocs uint64
	bytes   uint64
	wall    time.Duration

	cpu0  time.Duration
	mem0  runtime.MemStats
	wall0 time.Time
}

// newStopwatch returns a stopwatch that does not run yet.
func newStopwatch(b *testing.B) *stopwatch { return &stopwatch{b: b} }

func (s *stopwatch) start() {
	runtime.ReadMemStats(&s.mem0)
	s.cpu0, s.wall0 = processorTime(), time.Now()
}

func (s *stopwatch) stop() {
	s.wall += time.Since(s.wall0)
	s.cpu += processorTime() - s.cpu0
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	s.mallocs += m.Mallocs - s.mem0.Mallocs
	s.bytes += m.TotalAlloc - s.mem0.TotalAlloc
}

// aside runs f, and does not count its time. Unlike start and stop it does not stop the world, which
// wakes other threads.
func (s *stopwatch) aside(f func()) {
	cpu, wall := processorTime(), time.Now()
	f()
	s.wall -= time.Since(wall)
	s.cpu -= processorTime() - cpu
}

// report divides by the number of operations.
func (s *stopwatch) report(operations int) {
	n := float64(operations)
	s.b.ReportAllocs() // otherwise package testing does not print B/op and allocs/op
	s.b.ReportMetric(float64(s.wall.Nanoseconds())/n, "ns/op")
	s.b.ReportMetric(float64(s.cpu.Nanoseconds())/n, "cpu-ns/op")
	s.b.ReportMetric(float64(s.bytes)/n, "B/op")
	s.b.ReportMetric(float64(s.mallocs)/n, "allocs/op")
}

// onOneProcessor runs the rest of a benchmark on one processor, because the cost of waking a second
// processor depends on how busy the machine is.
func onOneProcessor(b *testing.B) {
	old := runtime.GOMAXPROCS(1)
	b.Cleanup(func() { runtime.GOMAXPROCS(old) })
}

// processorTime is the user and system time that this process has used so far.
func processorTime() time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		panic(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// heapInUse is the size of all reachable objects.
func heapInUse() uint64 {
	// Objects in pools or with finalizers need more than one collection.
	for range 3 {
		runtime.GC()
	}
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}
