package clustertest

import (
	"log"
	"reflect"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
)

// These tests cover "A blocked log" in docs/protocol.md.

// blockingWriter holds up all lines of a Logger while blocked is set, until the test ends.
type blockingWriter struct {
	logger  *log.Logger
	blocked atomic.Bool
	held    atomic.Int32
	end     chan struct{}
}

// Write lets go of the Logger's lock while it blocks, so that further lines wait here too. Virtual
// time would stop if they waited for the lock.
func (w *blockingWriter) Write(line []byte) (int, error) {
	if w.blocked.Load() {
		field := reflect.ValueOf(w.logger).Elem().FieldByName("outMu")
		lock := (*sync.Mutex)(field.Addr().UnsafePointer())
		lock.Unlock()
		defer lock.Lock()
		w.held.Add(1)
		<-w.end
	}
	return len(line), nil
}

func TestMemberWithABlockedLoggerStaysWhileAnotherJoins(t *testing.T) {
	writer := new(blockingWriter)
	writer.logger = log.New(writer, "", log.Lshortfile)
	edit := func(c *memberlist.Config) {
		if c.Name == memberName(1) {
			c.LogOutput, c.Slog, c.Logger = nil, nil, writer.logger
		}
	}
	inCluster(t, 3, edit, func(t *testing.T, c *cluster) {
		writer.end = make(chan struct{})
		defer close(writer.end)
		writer.blocked.Store(true)
		c.start("new", c.network.Transport("new"))
		// A truncated ping makes the packet reader log.
		c.network.Transport("stray").WriteTo([]byte{0, 0x81}, c.members[1].LocalNode().Address())
		time.Sleep(time.Minute)
		c.all(4)
		c.quiet()
		if writer.held.Load() == 0 {
			t.Error("the member has logged nothing")
		}
	})
}
