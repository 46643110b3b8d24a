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

// unpublished matches the passages that the first publication removes.
var unpublished = regexp.MustCompile(`(?s)<!-- unpublished -->.*?<!-- end of unpublished -->\n\n`)

func TestFirstPublicationFinishesTheManual(t *testing.T) {
	goToTop(t)
	stale := regexp.MustCompile(`(?i)unpublished|published yet|module is (not )?published`)
	for path, text := range docs(t) {
		if strings.HasPrefix(path, "docs/contributing/") {
			continue
		}
		text = unpublished.ReplaceAllString(text, "")
		for line := range strings.Lines(text) {
			if stale.MatchString(line) || path == "README.md" && strings.Contains(line, "$clone") {
				t.Errorf("%s would keep this line after the first publication: %s", path, line)
			}
		}
	}
}
