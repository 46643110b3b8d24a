package logs

import (
	"bytes"
	"io"
	"log"
	"reflect"
	"sync"
)

// prepare returns a function that has the effect of out.Output(depth, text) in prepare's caller,
// and that may run on another goroutine.
//
// A log.Logger finds the file and line on the stack of the goroutine that also waits for its
// writer. So a line with a file is formatted here, and written later. That write needs the lock of
// out, because the program may share out, and its writer need not be safe for concurrent use.
// Package log does not export the lock. If a version of Go renames it, lines name this file.
func prepare(out *log.Logger, depth int, text string) (write func()) {
	plain := func() { _ = out.Output(1, text) }
	if out.Flags()&(log.Lshortfile|log.Llongfile) == 0 {
		return plain
	}
	lock := fieldOf[sync.Mutex](out, "outMu")
	writer := fieldOf[io.Writer](out, "out")
	if lock == nil || writer == nil {
		return plain
	}
	var line bytes.Buffer
	_ = log.New(&line, out.Prefix(), out.Flags()).Output(depth+1, text)
	return func() {
		lock.Lock()
		defer lock.Unlock()
		_, _ = (*writer).Write(line.Bytes())
	}
}

// fieldOf returns the field of out that has this name and the type T, or nil.
func fieldOf[T any](out *log.Logger, name string) *T {
	field := reflect.ValueOf(out).Elem().FieldByName(name)
	if !field.IsValid() || field.Type() != reflect.TypeFor[T]() {
		return nil
	}
	return (*T)(field.Addr().UnsafePointer())
}
