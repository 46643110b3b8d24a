package stream_test

import (
	"syscall"
	"testing"
	"testing/synctest"
)

func TestQueueTakesAQuarterOfTheFileDescriptors(t *testing.T) {
	var usual syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &usual); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Cur: 800, Max: usual.Max}); err != nil {
		t.Fatal(err)
	}
	defer syscall.Setrlimit(syscall.RLIMIT_NOFILE, &usual)
	synctest.Test(t, func(t *testing.T) {
		f := newFlooded(t, 0)
		if got := countOpen(f.silent("10.0.0.2", 1000)); got != 512+100 {
			t.Errorf("one host has %d streams, want 512 that are served and 100 in the queue", got)
		}
	})
}
