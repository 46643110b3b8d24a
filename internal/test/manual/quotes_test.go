package manual

import (
	"os"
	"path"
	"regexp"
	"strings"
	"testing"

	"github.com/swimguard/memberlist/internal/test/script"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

// A generated section that is named after a file, such as "examples/cache/main.go join stop", shows these
// functions and types of the file. Without names it shows the whole file.
func TestPagesQuoteTheSource(t *testing.T) {
	goToTop(t)
	testkit.NeedsCheckout(t, ".")
	marker := regexp.MustCompile(`<!-- (\S+\.(?:go|yaml)(?: \w+)*): made by make golden -->`)
	for page, text := range docs(t) {
		for _, m := range marker.FindAllStringSubmatch(text, -1) {
			words := strings.Fields(m[1])
			source, err := os.ReadFile(words[0])
			if err != nil {
				t.Fatalf("%s: %v", page, err)
			}
			var parts []string
			for _, name := range words[1:] {
				declaration := regexp.MustCompile(`(?m)^(?:func|type) (?:\([^)]*\) )?` + name + `\b(?:.*}\n|(?s:.*?)^}\n)`).Find(source)
				if declaration == nil {
					t.Fatalf("%s: %s does not declare %s", page, words[0], name)
				}
				parts = append(parts, string(declaration))
			}
			if parts == nil {
				parts = []string{string(source)}
			}
			script.Section(t, page, m[1], "```"+path.Ext(words[0])[1:]+"\n"+strings.Join(parts, "\n")+"```\n")
		}
	}
}
