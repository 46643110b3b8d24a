package memberlist_test

import (
	"errors"
	"os"
	"regexp"
	"syscall"
	"testing"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

func TestNewIdentityIsOnTheDiskWithItsName(t *testing.T) {
	got := testkit.DiskCalls(t, func(dir string) error {
		_, err := memberlist.IdentityFile(dir + "/key")
		return err
	})
	if want := `^(write dir/identity\.\d+, )+fsync dir/identity\.\d+, link dir/key, fsync dir$`; !regexp.MustCompile(want).MatchString(got) {
		t.Errorf("got %q, want %s", got, want)
	}
}

// An empty file would stop every later start.
func TestFullDiskLeavesNoIdentityFile(t *testing.T) {
	testkit.OnOwnDisk(t, func(disk testkit.Disk) {
		disk.Fill()
		if _, err := memberlist.IdentityFile(disk.Dir + "/key"); !errors.Is(err, syscall.ENOSPC) {
			t.Errorf("got %v", err)
		}
		if _, err := os.Stat(disk.Dir + "/key"); err == nil {
			t.Error("the file exists")
		}
	})
}
