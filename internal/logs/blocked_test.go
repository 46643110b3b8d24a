package logs

import (
	"log"
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// These tests cover "A blocked log" in docs/protocol.md.

type writerFunc func(line string)

func (f writerFunc) Write(p []byte) (int, error) {
	f(string(p))
	return len(p), nil
}

func TestBlockedLoggerThatNamesFilesHoldsUpNobody(t *testing.T) {
	for _, flags := range []int{log.Lshortfile, log.Llongfile} {
		synctest.Test(t, func(t *testing.T) {
			lines := make(chan string, 1)
			blocked := writerFunc(func(line string) {
				time.Sleep(time.Hour)
				lines <- line
			})
			l := New(nil, log.New(blocked, "", flags), nil)
			began := time.Now()
			l.Write(Isolated)
			if took := time.Since(began); took != writeTimeout {
				t.Errorf("flags %d: a line took %v", flags, took)
			}
			const want = ": [WARN] memberlist: "
			if got := <-lines; !strings.Contains(got, "logs.go:") || !strings.Contains(got, want) {
				t.Errorf("flags %d: got %q, want %q in it", flags, got, want)
			}
		})
	}
}

func TestLinesDoNotOverlapThoseOfTheProgram(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var writing sync.Mutex
		exclusive := writerFunc(func(string) {
			if !writing.TryLock() {
				t.Error("two calls of Write overlap")
				return
			}
			defer writing.Unlock()
			runtime.Gosched()
		})
		shared := log.New(exclusive, "", log.Lshortfile)
		var writers sync.WaitGroup
		for range 100 {
			writers.Go(func() { shared.Print("a line of the program") })
			writers.Go(func() { New(nil, shared, nil).Write(Isolated) })
		}
		writers.Wait()
	})
}
