package life

import (
	"path"
	"reflect"
	"runtime"
	"strings"
)

// shellPrefix begins the name of every function of the shell.
var shellPrefix = path.Dir(reflect.TypeFor[Life]().PkgPath()) + "/"

// CalledByShell reports whether the code that has called into the shell was itself called by the shell of any node:
// it is a delegate, a transport, a logger or the body of a loop over events. It reads the call stack, which takes about a
// microsecond, so that calls of the program need not record their goroutine.
func CalledByShell() bool {
	stack := make([]uintptr, 32)
	depth := runtime.Callers(1, stack)
	for depth == len(stack) {
		stack = make([]uintptr, 4*len(stack))
		depth = runtime.Callers(1, stack)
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
