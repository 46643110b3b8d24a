package disk

import (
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
