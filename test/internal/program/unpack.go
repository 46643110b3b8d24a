package program

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
)

var moduleLine = regexp.MustCompile(`(?m)^module (\S+)`)

// Unpack writes the files of a commit of the repository into the empty folder dir. If the commit
// has another module path than this checkout, its files get this checkout's path.
func Unpack(repository, commit, dir string) error {
	archive := filepath.Join(dir, "commit.tar")
	for _, cmd := range []*exec.Cmd{
		exec.Command("git", "-C", repository, "archive", "-o", archive, commit),
		exec.Command("tar", "-C", dir, "-xf", archive),
	} {
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("%v: %w: %s", cmd, err, out)
		}
	}
	if err := os.Remove(archive); err != nil {
		return err
	}
	return setModulePath(dir, ours)
}

// setModulePath replaces the path in dir's go.mod by another one, in all text files below dir.
func setModulePath(dir, path string) error {
	mod, err := os.ReadFile(filepath.Join(dir, "go.mod"))
	if err != nil {
		return err
	}
	line := moduleLine.FindSubmatch(mod)
	if line == nil {
		return fmt.Errorf("the go.mod in %s names no module", dir)
	}
	old := line[1]
	if string(old) == path {
		return nil
	}
	return filepath.WalkDir(dir, func(file string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		text, err := os.ReadFile(file)
		isBinary := bytes.Contains(text, []byte{0})
		if err != nil || isBinary || !bytes.Contains(text, old) {
			return err
		}
		return os.WriteFile(file, bytes.ReplaceAll(text, old, []byte(path)), 0o600) // keeps the file's mode
	})
}
