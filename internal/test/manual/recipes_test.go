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

// CI runs only the README's copy of the short migration.
func TestMigrationPageHasTheShortFormOfTheReadme(t *testing.T) {
	goToTop(t)
	pages := docs(t)
	m := regexp.MustCompile(`<!-- recipe: short -->(\n\n(?:    .*\n)+\n)`).FindStringSubmatch(pages["README.md"])
	if m == nil {
		t.Fatal("README.md has no short form")
	}
	if !strings.Contains(pages["docs/migration.md"], m[1]) {
		t.Errorf("docs/migration.md lacks these commands:%s", m[1])
	}
}
