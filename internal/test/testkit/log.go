package testkit

import (
	"bytes"
	"fmt"
	"io"
	"sync"
	"testing"
)

type testLog struct {
	mu     sync.Mutex
	t      *testing.T // nil when the test is over
	prefix string
}

// NewLog returns a writer to the log of a test. Each Write becomes a line that begins
// with prefix. After the end of the test, writes are dropped. The writer may be used
// concurrently.
func NewLog(t *testing.T, prefix string) io.Writer {
	l := &testLog{t: t, prefix: prefix}
	t.Cleanup(func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.t = nil
	})
	return l
}

func (l *testLog) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.t != nil {
		fmt.Fprintf(l.t.Output(), "%s%s\n", l.prefix, bytes.TrimSpace(p))
	}
	return len(p), nil
}
