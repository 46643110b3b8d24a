package agent

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swimguard/memberlist/internal/test/testkit"
)

func TestFIPSOnlyRefusesAShortWebhookKeyAtTheStart(t *testing.T) {
	only := testkit.FIPSOnly(t)
	for size, refused := range map[int]bool{13: only, 14: false} {
		o := handlerOptions{flags: new(flag.FlagSet), keyFile: filepath.Join(t.TempDir(), "key")}
		os.WriteFile(o.keyFile, []byte(strings.Repeat("k", size)), 0o600)
		if err := o.check(); (err != nil) != refused {
			t.Errorf("a key of %d bytes: %v", size, err)
		}
	}
}
