package snapshot

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swimguard/memberlist/internal/keyfile/safefile"
)

func TestEditedFileSaysTheSame(t *testing.T) {
	const clean = "alive: a 10.0.0.1:1\nalive: b 10.0.0.2:1\nnot-alive: b\nclock: 7\n"
	windows := strings.ReplaceAll(clean, "\n", "\r\n")
	path := filepath.Join(t.TempDir(), "snapshot")
	for _, text := range []string{
		strings.Replace(clean, "\n", "\r\n", 1), strings.Replace(clean, "\n", " \n", 2),
		windows, "\ufeff" + clean,
		"\xff\xfe" + strings.Join(strings.Split(windows, ""), "\x00") + "\x00",
	} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		for _, want := range []string{"map[a:10.0.0.1:1] 7", "map[a:10.0.0.1:1 c:10.0.0.3:1] 7"} {
			f, bad, err := Open(path, 1<<20, false)
			if err != nil {
				t.Fatal(err)
			}
			if got := fmt.Sprint(f.State().Alive, f.State().Clocks.Member); got != want || bad.Lines > 0 {
				t.Errorf("%q: got %s and %d bad lines, want %s", text, got, bad.Lines, want)
			}
			f.Alive("c", "10.0.0.3:1")
			if _, err := f.Flush(); err != nil {
				t.Fatal(err)
			}
		}
	}
}

func TestHugeFileIsRefused(t *testing.T) {
	path := filepath.Join(t.TempDir(), "snapshot")
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(path, safefile.MaxSnapshot+1); err != nil {
		t.Fatal(err)
	}
	if _, _, err := Open(path, 1, false); !strings.Contains(fmt.Sprint(err), "is larger than 67108864 bytes") {
		t.Errorf("got %v", err)
	}
}
