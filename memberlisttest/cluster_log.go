package memberlisttest

import (
	"bytes"
	"fmt"
	"io"
	"sync"

	"github.com/swimguard/memberlist/internal/logs"
)

// testLog writes the logs of all members to the test's output. After close it discards them,
// because writing to a finished test would panic.
type testLog struct {
	mu sync.Mutex
	to io.Writer
}

// of returns the LogOutput of a member.
func (l *testLog) of(name string) io.Writer {
	return logs.Fallback(func(line []byte) {
		if bytes.Contains(line, []byte(" [DEBUG] ")) {
			return
		}
		l.mu.Lock()
		defer l.mu.Unlock()
		fmt.Fprintf(l.to, "%s %s", name, line)
	})
}

func (l *testLog) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.to = io.Discard
}
