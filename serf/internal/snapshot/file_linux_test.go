package snapshot

import (
	"errors"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"
)

// SR50: a limit on the size of files makes writes end in the middle, as a full disk does.
func TestSnapshotSurvivesAFullDisk(t *testing.T) {
	f := open(t, "alive: a 10.0.0.1:1\n", false)
	var usual syscall.Rlimit
	must(t, syscall.Getrlimit(syscall.RLIMIT_FSIZE, &usual))
	must(t, syscall.Setrlimit(syscall.RLIMIT_FSIZE, &syscall.Rlimit{Cur: 30, Max: usual.Max}))
	f.Alive("b", "10.0.0.2:1")
	_, appendErr := f.Flush()
	_, rewriteErr := f.Flush()
	must(t, syscall.Setrlimit(syscall.RLIMIT_FSIZE, &usual))

	meanwhile, _, err := Open(f.path, 1, false)
	must(t, err)
	if appendErr == nil || rewriteErr == nil || len(meanwhile.State().Alive) != 1 {
		t.Errorf("%v, %v; a restart would find %v", appendErr, rewriteErr, meanwhile.State())
	}
	flush(t, f)
}

// SR54: a pipe that is not read stands for a disk that hangs.
func TestNotesDoNotWaitForFlush(t *testing.T) {
	f := open(t, "", false)
	must(t, errors.Join(os.Remove(f.path), syscall.Mkfifo(f.path, fileMode)))
	f.compactAt = maxPending
	f.Alive(strings.Repeat("a", maxPending/2), "10.0.0.1:1") // more than a pipe holds
	var flush sync.WaitGroup
	defer flush.Wait()
	flush.Go(func() { f.Flush() })
	pipe, err := os.Open(f.path) // returns when Flush has opened it too
	must(t, err)
	defer pipe.Close()
	f.Alive("b", "10.0.0.2:1")
}
