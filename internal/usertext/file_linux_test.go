package usertext

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func TestEndlessDeviceIsRefused(t *testing.T) {
	if _, err := ReadFile("/dev/zero"); !strings.Contains(fmt.Sprint(err), "is larger than") {
		t.Errorf("got %v", err)
	}
}

func TestNamedPipeWaitsForItsWriterButNotForEver(t *testing.T) {
	path := filepath.Join(t.TempDir(), "pipe")
	if err := syscall.Mkfifo(path, 0o600); err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		if _, err := ReadFile(path); !strings.Contains(fmt.Sprint(err), "no program writes to it") {
			t.Errorf("without a writer: %v", err)
		}
		time.AfterFunc(writerTimeout/2+pipePoll/2, func() { write(t, path, []byte("late")) })
		if text, err := ReadFile(path); text != "late" || err != nil {
			t.Errorf("with a late writer: %q, %v", text, err)
		}
	})
}

func TestOutputOfACommandIsRead(t *testing.T) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	want := strings.Repeat("a", 200_000) // more than the pipe holds
	go func() {
		w.WriteString(want)
		w.Close()
	}()
	if text, err := ReadFile(fmt.Sprint("/proc/self/fd/", r.Fd())); text != want || err != nil {
		t.Errorf("got %d bytes, %v", len(text), err)
	}
}
