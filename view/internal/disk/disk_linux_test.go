package disk

import (
	"errors"
	"os"
	"runtime"
	"syscall"
	"testing"

	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/view/internal/wire"
)

func TestVoteIsOnTheDiskWhenWriteReturns(t *testing.T) {
	got := testkit.DiskCalls(t, func(dir string) error {
		d, err := Open(dir)
		if err != nil {
			return err
		}
		defer d.Close()
		return d.Write(&wire.File{Name: "a"})
	})
	if want := "write dir/view.new, fsync dir/view.new, rename dir/view, fsync dir"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestFullOrReadOnlyDiskIsReportedAndKeepsTheOldState(t *testing.T) {
	testkit.OnOwnDisk(t, func(disk testkit.Disk) {
		d := &Dir{Path: disk.Dir + "/view"}
		must(t, os.WriteFile(d.Path, []byte("old"), 0o600))
		disk.Fill()
		if err := d.Write(&wire.File{Name: "new"}); !errors.Is(err, syscall.ENOSPC) {
			t.Errorf("full: %v", err)
		}
		if got, err := os.ReadFile(d.Path); string(got) != "old" {
			t.Errorf("the old state is lost: %v", err)
		}
		disk.MakeReadOnly()
		if _, err := Open(disk.Dir + "/new"); !errors.Is(err, syscall.EROFS) {
			t.Errorf("a new folder: %v", err)
		}
	})
}

func TestFailedRenameFailsWrite(t *testing.T) {
	d := &Dir{Path: t.TempDir() + "/view"}
	must(t, os.Mkdir(d.Path, 0o700))
	if err := d.Write(&wire.File{Name: "a"}); err == nil {
		t.Error("the state counts as stored")
	}
}

// The error for damage advises deleting the file, which would lose a good vote.
func TestMissingPermissionIsNotCalledDamage(t *testing.T) {
	t.Chdir(t.TempDir())
	d := &Dir{Path: "view"}
	must(t, d.Write(&wire.File{Name: "a"}))
	must(t, os.Chmod(d.Path, 0))
	must(t, os.Chmod(".", 0o555))
	defer os.Chmod(".", 0o700)
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	syscall.Setfsuid(65534) // so that the permissions bind root too
	defer syscall.Setfsuid(os.Geteuid())
	if _, err := os.ReadFile(d.Path); err == nil {
		t.Skip("root cannot become another user here")
	}
	if _, err := d.Read("a"); !errors.Is(err, os.ErrPermission) {
		t.Errorf("reading: %v", err)
	}
	if err := d.Write(&wire.File{Name: "a"}); !errors.Is(err, os.ErrPermission) {
		t.Errorf("writing: %v", err)
	}
}
