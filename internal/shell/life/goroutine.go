package life

import (
	"bytes"
	"runtime"
	"runtime/metrics"
	"strconv"
)

// Goroutine is the number of a goroutine in stack traces. No two goroutines of a process have the
// same. 0 means that the runtime did not say.
//
// Go has no function for these numbers, so this file reads them from the text of
// runtime.Stack. A later version of Go may write another text. Therefore callers must work
// without the numbers too.
type Goroutine uint64

// Current returns the number of the calling goroutine. It takes some microseconds.
func Current() Goroutine {
	var buf [len(header) + 20]byte
	return idAfter(header, buf[:runtime.Stack(buf[:], false)])
}

// CurrentAndStarter returns the numbers of the calling goroutine and of the one that
// started it. It takes some microseconds.
func CurrentAndStarter() (self, starter Goroutine) {
	buf := make([]byte, 64<<10) // enough for the 100 frames that runtime.Stack prints
	buf = buf[:runtime.Stack(buf, false)]
	if i := bytes.LastIndex(buf, []byte(origin)); i >= 0 {
		starter = idAfter(origin, buf[i:])
	}
	return idAfter(header, buf), starter
}

// Started returns how many goroutines the process has started, or 0 if the runtime does not say. It is several times
// quicker than Current.
func Started() uint64 {
	count := []metrics.Sample{{Name: "/sched/goroutines-created:goroutines"}}
	metrics.Read(count)
	if count[0].Value.Kind() != metrics.KindUint64 {
		return 0
	}
	return count[0].Value.Uint64()
}

// What stands before the numbers in a stack trace. It begins with "goroutine 18 [running]:"
// and ends with "created by main.serve in goroutine 7".
const (
	header = "goroutine "
	origin = " in goroutine "
)

func idAfter(prefix string, text []byte) Goroutine {
	text, ok := bytes.CutPrefix(text, []byte(prefix))
	if !ok {
		return 0
	}
	end := len(text) - len(bytes.TrimLeft(text, "0123456789"))
	id, _ := strconv.ParseUint(string(text[:end]), 10, 64) // 0 if it is no number
	return Goroutine(id)
}

// GrowStack gives a new goroutine the stack that the work on a stream needs. A stack that is too small is doubled and
// moved with all its frames. That costs little while it has no frames.
//
//go:noinline
func GrowStack() {
	var frame [10 << 10]byte
	runtime.KeepAlive(&frame)
}
