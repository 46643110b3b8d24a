// Package stacktrace has all code of the library that reads stack traces. Released behaviour needs
// it, because the API has no argument that says who calls. Add no further use.
//
//   - Join, Leave and UpdateNode wait for their events, unless an event callback calls them. If Go
//     changes the text of traces, such a call returns only after inbox.CallersPatience (10 s).
//   - Members waits for a running callback, unless a delegate calls it. That reads no text.
//   - Under synctest, Members does not wait for a callback that is stuck at a mutex, and a test
//     cluster waits for the goroutines that are left. With another text, such tests hang or panic.
package stacktrace

import (
	"bytes"
	"path"
	"reflect"
	"runtime"
	"strconv"
	"strings"
)

// Goroutine is the number of a goroutine in stack traces. No two goroutines of a process have the
// same. 0 means that the runtime did not say, and callers must work then too.
type Goroutine uint64

// Current returns the number of the calling goroutine. It takes some microseconds.
func Current() Goroutine {
	var buf [len(header) + 20]byte
	return idAfter(header, read(buf[:], false))
}

// CurrentAndStarter returns the numbers of the calling goroutine and of the one that
// started it. It takes some microseconds.
func CurrentAndStarter() (self, starter Goroutine) {
	buf := read(make([]byte, 64<<10), false) // enough for the 100 frames that runtime.Stack prints
	if i := bytes.LastIndex(buf, []byte(origin)); i >= 0 {
		starter = idAfter(origin, buf[i:])
	}
	return idAfter(header, buf), starter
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

var (
	module      = path.Dir(path.Dir(reflect.TypeFor[Goroutine]().PkgPath()))
	shellPrefix = module + "/internal/shell/" // begins the name of every function of the shell
)

// CalledByShell reports whether the code that has called into the shell was itself called by the shell of any node:
// it is a delegate, a transport, a logger or the body of a loop over events. It reads the call stack, which takes about a
// microsecond, so that calls of the program need not record their goroutine.
func CalledByShell() bool {
	stack := make([]uintptr, 32)
	depth := runtime.Callers(2, stack)
	for depth == len(stack) {
		stack = make([]uintptr, 4*len(stack))
		depth = runtime.Callers(2, stack)
	}
	outside := false
	for _, pc := range stack[:depth] {
		inShell := strings.HasPrefix(runtime.FuncForPC(pc-1).Name(), shellPrefix) // pc is a return address
		if inShell && outside {
			return true
		}
		outside = outside || !inShell
	}
	return false
}

func read(buf []byte, all bool) []byte { return buf[:runtime.Stack(buf, all)] }
