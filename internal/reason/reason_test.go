package reason_test

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/test/script"
)

func TestEveryReasonIsExplained(t *testing.T) {
	seen := map[string]bool{}
	for _, r := range reason.All() {
		if r.String() == "" || r.Meaning() == "" || r.Advice() == "" {
			t.Errorf("reason %d has the name %q, meaning %q and advice %q; want all three", r, r.String(), r.Meaning(), r.Advice())
		}
		if seen[r.String()] {
			t.Errorf("reason %d repeats the name %q", r, r)
		}
		seen[r.String()] = true
	}
}

func TestDocumentedReasons(t *testing.T) {
	var b strings.Builder
	b.WriteString("\n| reason | what to do |\n|---|---|\n")
	// Reasons with the same advice share a row.
	var advices []string
	reasons := map[string][]string{}
	for _, r := range reason.All() {
		if reasons[r.Advice()] == nil {
			advices = append(advices, r.Advice())
		}
		reasons[r.Advice()] = append(reasons[r.Advice()], fmt.Sprintf("`%s`: %s", r, r.Meaning()))
	}
	for _, advice := range advices {
		fmt.Fprintf(&b, "| %s | %s |\n", strings.Join(reasons[advice], "<br><br>"), advice)
	}
	b.WriteString("\n")
	script.Section(t, "../../docs/metrics.md", "reasons", b.String())
}

// TestEveryReasonIsUsed looks for each constant in the source of the protocol and the
// shell.
func TestEveryReasonIsUsed(t *testing.T) {
	used := map[string]bool{}
	for _, pattern := range []string{"../../*.go", "../shell/*/*.go", "../swim/*.go", "../swim/*/*.go", "../hub/*.go"} {
		files, _ := filepath.Glob(pattern)
		for _, file := range files {
			if strings.HasSuffix(file, "_test.go") {
				continue
			}
			src, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			parsed, err := parser.ParseFile(token.NewFileSet(), file, src, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			ast.Inspect(parsed, func(n ast.Node) bool {
				if s, ok := n.(*ast.SelectorExpr); ok {
					if pkg, ok := s.X.(*ast.Ident); ok && pkg.Name == "reason" {
						used[s.Sel.Name] = true
					}
				}
				return true
			})
		}
	}
	for _, name := range constants(t) {
		if !used[name] {
			t.Errorf("%s is never given as a reason", name)
		}
	}
}

// constants returns the names of the exported constants of the package.
func constants(t *testing.T) (names []string) {
	parsed, err := parser.ParseFile(token.NewFileSet(), "reason.go", nil, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	for _, decl := range parsed.Decls {
		g, ok := decl.(*ast.GenDecl)
		if !ok || g.Tok != token.CONST {
			continue
		}
		for _, spec := range g.Specs {
			for _, name := range spec.(*ast.ValueSpec).Names {
				if name.IsExported() {
					names = append(names, name.Name)
				}
			}
		}
	}
	return names
}
