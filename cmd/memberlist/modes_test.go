//go:build unix

package main

import (
	"io"
	"os"
	"testing"
)

func checkMode(t *testing.T, path string, want os.FileMode) {
	t.Helper()
	info, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	if got := info.Mode().Perm(); got != want {
		t.Errorf("%s has the mode %o, want %o", path, got, want)
	}
}

func TestKeygenMakesANewFilePrivate(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, tt := range []struct {
		name, text    string
		before, after os.FileMode
	}{
		{"new", "", 0o644, 0o600},
		{"new-with-umask-002", "", 0o664, 0o600},
		{"for-a-group", "", 0o640, 0o640},
		{"appended", "earlier lines\n", 0o644, 0o644},
	} {
		f, err := os.Create(tt.name)
		if err != nil {
			t.Fatal(err)
		}
		f.WriteString(tt.text)
		f.Chmod(tt.before)
		run([]string{"keygen"}, streams{out: f, err: io.Discard})
		f.Close()
		checkMode(t, tt.name, tt.after)
	}
}

func TestTagsFileIsPrivateUnlessAModeIsChosen(t *testing.T) {
	withEmptyCluster(t, func(c *cluster) {
		c.start("a", "-tags-file=tags.json", "-tag=zone=a")
		c.check("tags -set role=web", exitOK)
		checkMode(c.t, "tags.json", 0o600)
		checkMode(c.t, "tags.json.base", 0o600)
		for _, mode := range []os.FileMode{0o640, 0o664} { // the usual umask would change the second
			os.Chmod("tags.json", mode)
			c.check("tags -set role="+mode.String(), exitOK)
			checkMode(c.t, "tags.json", mode)
		}
	})
}
