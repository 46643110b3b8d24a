package life

import (
	"runtime"
	"runtime/metrics"
)

// Started returns how many goroutines the process has started. It is several times faster than
// stacktrace.Current.
func Started() uint64 {
	count := []metrics.Sample{{Name: "/sched/goroutines-created:goroutines"}}
	metrics.Read(count)
	return count[0].Value.Uint64()
}

// GrowStack gives a new goroutine the stack that the work on a stream needs. A stack that is too
// small is doubled and moved with all its frames. That costs little while it has no frames.
//
//go:noinline
func GrowStack() {
	var frame [10 << 10]byte
	runtime.KeepAlive(&frame)
}
