package problem_test

import (
	"fmt"
	"testing"

	"github.com/swimguard/memberlist/internal/problem"
	"github.com/swimguard/memberlist/internal/test/script"
)

func TestEachCodeHasAHeading(t *testing.T) {
	text := "\n"
	for _, k := range problem.All {
		text += fmt.Sprintf("### %s\n\n%s %s\n\n", k.Code, k.Meaning, k.Remedy)
	}
	script.Section(t, "../../docs/troubleshooting.md", "problems", text)
}
