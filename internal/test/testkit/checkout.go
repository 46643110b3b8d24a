package testkit

import (
	"os"
	"path/filepath"
	"testing"
)

// NeedsCheckout skips a test that reads the nested modules if the go command has downloaded
// this module, because a download leaves them out. root is the path to this module's folder.
func NeedsCheckout(t *testing.T, root string) {
	if _, err := os.Stat(filepath.Join(root, "dropin")); err != nil {
		t.Skip("needs a checkout of the repository")
	}
}
