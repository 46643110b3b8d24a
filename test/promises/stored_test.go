package promises

import (
	"encoding/json"
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var write = flag.Bool("write", false, "store the files of the release, if it has none in testdata")

// contentFile says what the other files of a release contain.
const contentFile = "content.json"

// content is the contentFile. Fields may be added, but none may change.
type content struct {
	Note      string
	Keys      []string                     `json:",omitempty"` // of each key file, in base64, the primary key first
	Snapshots map[string]snapshotContent   `json:",omitempty"` // by file
	Member    string                       `json:",omitempty"` // the public key of the identity
	Authority string                       `json:",omitempty"` // the public key that has signed the certificate
	Token     string                       `json:",omitempty"`
	Seeds     []string                     `json:",omitempty"`
	Tags      map[string]string            `json:",omitempty"`
	Settings  map[string]map[string]string `json:",omitempty"` // by file and flag
}

// format is a kind of stored file.
type format struct {
	name string
	file string // a folder in testdata has the format if it has this file

	// write lets the release write the files into dir, and notes their content. It copies a file that users write.
	write func(t *testing.T, release *tree, dir string, c *content)

	// open checks that tr finds all of that content. dir is a copy, which open may change.
	open func(t *testing.T, tr *tree, dir string, c content)
}

var formats = []format{
	{"key file of lines", "keys.txt", writeKeyLines, openKeyLines},
	{"rewritten key files", "rotated.json", writeRotatedKeys, openRotatedKeys},
	{"snapshots", "snapshot", writeSnapshots, openSnapshots},
	{"identity and certificate", "member.pem", writeIdentity, openIdentity},
	{"token", "token", writeToken, openToken},
	{"seeds", "seeds", writeSeeds, openSeeds},
	{"tags file", "tags.json", writeTags, openTags},
	{"settings", "settings.json", writeSettings, openSettings},
	{"broadcast packets", "broadcast.json", writeBroadcasts, openBroadcasts},
}

// formatCommits have written the first files of a format version. Their folders in testdata stay.
var formatCommits = []string{
	"1c384ea", // the key file of lines
	"7efac4d", // the snapshot, the JSON key file, the identity, certificate and token, the settings and seeds
	"b868bd8", // the tags file, and the state of view
	"b44af03", // version 2 of that state
}

// storedCommits returns the names of the folders in testdata that have stored files.
func storedCommits(t *testing.T) []string {
	return append(slices.Clone(formatCommits), theRelease(t).name)
}

func TestStoredFilesOpenWhole(t *testing.T) {
	release := theRelease(t)
	dir := filepath.Join("testdata", release.name)
	if _, err := os.Stat(dir); err != nil && *write {
		store(t, release, dir)
	} else if err != nil {
		t.Fatalf("the release has no files in %s. Write them once, and commit them:\n\tgo test -C test ./promises -run TestStored -write", dir)
	}
	for _, commit := range storedCommits(t) {
		t.Run(commit, func(t *testing.T) { openAll(t, today, filepath.Join("testdata", commit)) })
	}
}

// store creates dir only if the release itself opens all that it has written.
func store(t *testing.T, release *tree, dir string) {
	tmp, c := t.TempDir(), content{Note: "All keys and tokens in this folder are public, and for tests only."}
	for _, f := range formats {
		f.write(t, release, tmp, &c)
	}
	text, err := json.MarshalIndent(c, "", "\t")
	must(t, err)
	writeFile(t, tmp, contentFile, string(text)+"\n")
	if !t.Run("the release itself", func(t *testing.T) { openAll(t, release, tmp) }) || t.Failed() {
		t.Fatalf("nothing is stored in %s, because the release failed to write or open its own files", dir)
	}
	must(t, os.CopyFS(dir, os.DirFS(tmp)))
}

func openAll(t *testing.T, tr *tree, dir string) {
	var c content
	must(t, json.Unmarshal([]byte(readFile(t, dir, contentFile)), &c))
	files, err := os.ReadDir(dir)
	must(t, err)
	for _, f := range formats {
		if _, err := os.Stat(filepath.Join(dir, f.file)); err != nil {
			continue // the format is younger than these files
		}
		t.Run(f.name, func(t *testing.T) {
			tmp := t.TempDir()
			for _, file := range files {
				if !file.IsDir() { // see TestStoredViewsOpenWhole
					writeFile(t, tmp, file.Name(), readFile(t, dir, file.Name()))
				}
			}
			f.open(t, tr, tmp, c)
		})
	}
}

// firstVersion matches a stored file in the output of git log --raw: its hash, its path below the module, and its
// commit. The module was called interop when the first files were written.
var firstVersion = regexp.MustCompile(`(?m) ([0-9a-f]{40}) A\t(?:interop|test)/(promises/testdata/([0-9a-f]{7})/.+)$`)

// The judge is git's history, because whoever rewrites a file can also rewrite a list of sums.
func TestStoredFilesAreNeverRewritten(t *testing.T) {
	kept := storedCommits(t)
	log, err := git("log", "--reverse", "--format=", "--raw", "--no-abbrev", "--no-renames", "--diff-filter=A", "--", "interop/promises/testdata", "test/promises/testdata")
	must(t, err)
	seen := map[string]bool{}
	for _, m := range firstVersion.FindAllStringSubmatch(log, -1) {
		first, path, commit := m[1], "test/"+m[2], m[3]
		if seen[path] || !slices.Contains(kept, commit) {
			continue
		}
		seen[path] = true
		if now, _ := git("hash-object", "--no-filters", path); strings.TrimSpace(now) != first {
			t.Errorf("%s has been rewritten or deleted. Restore it:\n\tgit show %s >%[1]s", path, first)
		}
	}
	if len(seen) == 0 {
		t.Fatal("found no stored file in git's history")
	}
}
