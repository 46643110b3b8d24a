// Package stacktrace contains all code of the library that reads stack traces. Some released
// behaviour depends on who the caller is, and the API has no argument for that. Do not add further
// uses.
//   - Join, Leave and UpdateNode wait for their events, unless an event callback calls them. If Go
//     changes the text of traces, such a call returns only after inbox.CallbackTimeout (10 s).
//   - Members waits for a running callback, unless a delegate calls it. This check does not depend
//     on the text of traces.
//   - Under synctest, Members does not wait for a callback that is stuck at a mutex, and a test
//     cluster waits for leftover goroutines. If the text of traces changes, such tests hang or
//     panic.
package stacktrace

import (
	"bytes"
	"path"
	"reflect"
	"runtime"
	"strconv"
	"strings"
)

// Goroutine is a goroutine's number in stack traces, which is unique within a process. 0 means that
// the number could not be read, and callers must handle that.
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

// The texts that precede goroutine numbers in a stack trace. A trace begins with "goroutine 18
// [running]:" and ends with "created by main.serve in goroutine 7".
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
	shellPrefix = module + "/internal/shell/" // prefix of the function names in the shell packages
)

// CalledByShell reports whether the caller runs inside a callback from a node: a delegate, a
// transport, a logger or the body of a loop over events. The call stack then has a function of
// internal/shell that calls other code. Reading the stack takes about a microsecond, and spares the
// node from recording the goroutine of each callback.
func CalledByShell() bool {
	stack := make([]uintptr, 32)
	depth := runtime.Callers(2, stack)
	for depth == len(stack) {
		stack = make([]uintptr, 4*len(stack))
		depth = runtime.Callers(2, stack)
	}
	outside := false
	for _, pc := range stack[:depth] {
		// Subtract 1, because pc is a return address.
		inShell := strings.HasPrefix(runtime.FuncForPC(pc-1).Name(), shellPrefix)
		if inShell && outside {
			return true
		}
		outside = outside || !inShell
	}
	return false
}

func read(buf []byte, all bool) []byte { return buf[:runtime.Stack(buf, all)] }
