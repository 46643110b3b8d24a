package snapshot

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/swimguard/memberlist/internal/test/testkit"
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

func TestSnapshotOpensOnAReadOnlyDiskAndIsWrittenLater(t *testing.T) {
	testkit.OnOwnDisk(t, func(disk testkit.Disk) {
		must(t, os.WriteFile("old", []byte("alive: a 10.0.0.1:1\n"), fileMode))
		for path, members := range map[string]int{"old": 1, "missing": 0} {
			disk.MakeReadOnly()
			f, _, err := Open(path, 1, false)
			must(t, err)
			if !f.MayBeStale() || len(f.State().Alive) != members {
				t.Errorf("%s: may be stale: %v; %v", path, f.MayBeStale(), f.State())
			}
			f.Alive("b", "10.0.0.2:1")
			if _, err := f.Flush(); !errors.Is(err, syscall.EROFS) {
				t.Errorf("%s: Flush returned %v", path, err)
			}
			disk.MakeWritable()
			flush(t, f)
		}
	})
}

func TestEachFlushAppendsAndSyncs(t *testing.T) {
	got := testkit.DiskCalls(t, func(dir string) error {
		f, _, err := Open(dir+"/snapshot", 1, false)
		must(t, err)
		for _, name := range []string{"a", "b"} {
			f.Alive(name, "10.0.0.1:1")
			flush(t, f)
		}
		return nil
	})
	const appended = "write dir/snapshot, fsync dir/snapshot"
	if want := appended + ", " + appended; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestPathOfAPipeOrAFolderIsRefused(t *testing.T) {
	t.Chdir(t.TempDir())
	must(t, syscall.Mkfifo("pipe", fileMode))
	for path, says := range map[string]string{"pipe": "not a regular file", ".": "is a directory"} {
		if _, _, err := Open(path, 1, false); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("got %v, want %q", err, says)
		}
	}
}

// Otherwise the next Flush would replace the file with the part that was read.
func TestSnapshotThatCannotBeReadIsRefused(t *testing.T) {
	testkit.WithFailingCalls(t, "read,pread64", "EIO", func(path string) error {
		must(t, os.WriteFile(path, []byte("alive: a 10.0.0.1:1\n"), fileMode))
		if _, _, err := Open(path, 1, false); !errors.Is(err, syscall.EIO) {
			return fmt.Errorf("Open returned %v", err)
		}
		return nil
	})
}
