package promises

import (
	"regexp"
	"strings"
	"testing"
)

// pinned matches a requirement of the library: the commit of a pseudo-version, or else the version.
var pinned = regexp.MustCompile(`(?m)` + project + ` (?:v\S*\d{14}-([0-9a-f]{12})|(v\S+))$`)

// A program that requires only a nested module gets the library at the pin, and must not miss a released fix.
// A commit cannot name itself, so the pin may be older than the release if the library's code is the same.
func TestPinHasTheRelease(t *testing.T) {
	release := theRelease(t).name
	library := []string{"go.mod", "*.go", ":!*_test.go", ":!cmd", ":!examples", ":!test", ":!internal/test", ":!internal/tools"}
	for _, module := range nestedModules {
		library = append(library, ":!"+module)
	}
	for _, module := range nestedModules {
		m := pinned.FindStringSubmatch(readFile(t, today.dir, module+"/go.mod"))
		if m == nil {
			t.Fatalf("%s does not require the library", module)
		}
		commit, version := m[1], m[2]
		if _, err := git("rev-parse", "--verify", "refs/tags/"+version); version != "" && err != nil {
			continue // a release is being prepared, and this commit will get the tag
		}
		pin := commit + version
		missed, err := git(append([]string{"log", "--oneline", pin + ".." + release, "--"}, library...)...)
		must(t, err)
		if missed != "" {
			t.Errorf("%s requires the library at %s, which lacks these changes of the release %s. Run .ci/pin main.\n%s", module, pin, release, strings.TrimSpace(missed))
		}
	}
}
