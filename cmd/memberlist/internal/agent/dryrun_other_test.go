//go:build !linux

package agent

import (
	"os"
	"testing"
)

func obeyPermissions(t *testing.T) {
	if os.Geteuid() <= 0 {
		t.Skip("needs a user whom permissions bind")
	}
}
