package agent

import (
	"testing"

	"github.com/swimguard/memberlist/internal/test/testkit"
)

// A power cut could otherwise leave an empty file, which stops every later start.
func TestNewTokenIsOnTheDiskWithItsName(t *testing.T) {
	got := testkit.DiskCalls(t, func(dir string) error {
		_, err := loadToken(dir + "/token")
		return err
	})
	if want := "write dir/token, fsync dir/token, fsync dir"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestTokenIsMadeOnAFileSystemThatCannotSync(t *testing.T) {
	for _, errno := range []string{"EINVAL", "EOPNOTSUPP", "EIO"} {
		testkit.WithFailingCalls(t, "fsync", errno, func(path string) error {
			_, err := loadToken(path)
			return err
		})
	}
}
