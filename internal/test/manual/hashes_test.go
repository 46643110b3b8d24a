package manual

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/swimguard/memberlist/internal/test/testkit"
)

// A commit hash tells a reader nothing about a release. It may stand only in the pages about releases, and
// under a measured table.
func TestPagesNameNoCommits(t *testing.T) {
	testkit.NeedsCheckout(t, ".")
	aboutReleases := []string{"CHANGELOG.md", "CONTRIBUTING.md", "docs/upgrade.md"}
	keyIDs := []string{"8659c6c6", "83eea98a"}                     // of the keys in the manual's examples
	hex := regexp.MustCompile(`\b([0-9a-f]{7,12}|[0-9a-f]{40})\b`) // a ViewHash has 16 digits
	for page, text := range docs(t) {
		if slices.Contains(aboutReleases, page) {
			continue
		}
		for i, line := range strings.Split(text, "\n") {
			if strings.HasPrefix(line, "Measured on ") {
				continue
			}
			for _, word := range hex.FindAllString(line, -1) {
				isHash := strings.ContainsAny(word, "0123456789") && strings.ContainsAny(word, "abcdef")
				if isHash && word != "ed25519" && !slices.Contains(keyIDs, word) {
					t.Errorf("%s:%d: instead of commit %s, say what that release does, or link to docs/upgrade.md", page, i+1, word)
				}
			}
		}
	}
}
