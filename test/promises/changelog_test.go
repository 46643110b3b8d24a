package promises

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
)

// upgradeSteps matches the lists below the headings "Upgrade steps" of a changelog.
var upgradeSteps = regexp.MustCompile(`(?m)^### Upgrade steps.*\n(?:(?:[^#\n].*)?\n)*`)

// hasNewStep reports whether an upgrade step names the subject as code. Only the newest list counts,
// without the steps that the changelog of the release has already.
func hasNewStep(released, now, subject string) bool {
	for step := range strings.Lines(upgradeSteps.FindString(now)) {
		if strings.Contains(step, "`"+subject+"`") && !strings.Contains(released, step) {
			return true
		}
	}
	return false
}

// broken reports that today's code breaks what the release offers. It fails the test, unless the
// changelog has an upgrade step for the subject.
func broken(t *testing.T, subject, format string, args ...any) {
	t.Helper()
	what := fmt.Sprintf(format, args...)
	if hasNewStep(readFile(t, theRelease(t).dir, "CHANGELOG.md"), readFile(t, today.dir, "CHANGELOG.md"), subject) {
		t.Logf("%s; the changelog has the upgrade step", what)
		return
	}
	t.Errorf("%s. Restore it, or name `%s` in the upgrade steps of CHANGELOG.md", what, subject)
}

func TestOnlyANewUpgradeStepExcusesABreak(t *testing.T) {
	const released = "## 0.2.0\n\n### Upgrade steps\n\n- Replace `old`.\n"
	const now = "## Unreleased\n\n- Add `feature`.\n\n### Upgrade steps\n\n- Replace `T.New` in prose.\n\n## 0.2.1\n\n- Fix `later`.\n\n### Upgrade steps\n\n- Reword `older`.\n\n" + released
	for subject, want := range map[string]bool{"T.New": true, "New": false, "prose": false, "feature": false, "later": false, "older": false, "old": false} {
		if got := hasNewStep(released, now, subject); got != want {
			t.Errorf("a break of %s is accepted: %v, want %v", subject, got, want)
		}
	}
}
