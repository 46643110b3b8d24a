package nodetest

import (
	"reflect"
	"runtime"
	"strings"
)

// CallsIn counts the calls of the functions in stacks, which come from testkit.Goroutines. It takes functions and not
// their names, so that a test does not go on looking for a name that is gone.
func CallsIn(stacks string, functions ...any) (n int) {
	for _, f := range functions {
		n += strings.Count(stacks, runtime.FuncForPC(reflect.ValueOf(f).Pointer()).Name()+"(")
	}
	return n
}
