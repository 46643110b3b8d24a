package memberlist_test

import (
	"regexp"
	"testing"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

func TestNewIdentityIsSyncedUnderItsTemporaryName(t *testing.T) {
	got := testkit.DiskCalls(t, func(dir string) error {
		_, err := memberlist.IdentityFile(dir + "/key")
		return err
	})
	if want := `^(write dir/identity\.\d+, )+fsync dir/identity\.\d+`; !regexp.MustCompile(want).MatchString(got) {
		t.Errorf("got %q, want %s", got, want)
	}
}
