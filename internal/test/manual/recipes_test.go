package manual

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// The shell creates the file of "keygen > keys", and with the usual umask all users can read it.
func TestRecipesKeepKeysPrivate(t *testing.T) {
	goToTop(t)
	texts := docs(t)
	err := filepath.WalkDir("deploy", func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		text, err := os.ReadFile(path)
		texts[path] = string(text)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	private := regexp.MustCompile(`\(umask 077;[^)]*\)`)
	writesKey := regexp.MustCompile(`(keygen|openssl rand [\w -]+) *>`)
	for path, text := range texts {
		for line := range strings.Lines(text) {
			if writesKey.MatchString(private.ReplaceAllString(line, "")) {
				t.Errorf("%s writes a key outside of (umask 077; ...): %s", path, line)
			}
		}
	}
}
