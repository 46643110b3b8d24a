package logs

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"log/slog"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/swimguard/memberlist/internal/test/script"
)

func TestWarningsAreWhatOperatorsActOn(t *testing.T) {
	messages := map[string]*Line{}
	for _, l := range All {
		if l.Level > slog.LevelDebug && (l.Meaning == "" || l.Advice == "") {
			t.Errorf("%q has no meaning or advice", l.Text)
		}
		// X37: an operator who reads only warnings sees every line that needs an action, and no other line.
		if urgent, idle := l.Level >= slog.LevelWarn, strings.HasPrefix(l.Advice, "Nothing"); urgent == idle && l.Advice != "" {
			t.Errorf("%v %q: what to do is %q", l.Level, l.Text, l.Advice)
		}
		if other := messages[l.Message]; l.Message == "" || other != nil && other.Text != l.Text {
			t.Errorf("%q has no message of its own: %q", l.Text, l.Message)
		}
		messages[l.Message] = l
	}
}

func TestNoAttributeHasAKeyOfSlog(t *testing.T) {
	for _, l := range All {
		for _, key := range []string{slog.TimeKey, slog.LevelKey, slog.MessageKey, slog.SourceKey} {
			if strings.Contains(l.Text, "{"+key+"}") {
				t.Errorf("a record of %q has the key %q twice", l.Message, key)
			}
		}
	}
}

func TestDocumentedLines(t *testing.T) {
	var b strings.Builder
	for _, level := range []slog.Level{slog.LevelError, slog.LevelWarn, slog.LevelInfo} {
		fmt.Fprintf(&b, "\n## %v\n\n", level)
		for _, l := range All {
			if l.Level == level && l.Advice != "Nothing." {
				b.WriteString(entry(l))
			}
		}
	}
	b.WriteString("\n")
	script.Section(t, "../../docs/logs.md", "lines", b.String())
}

// entry returns the item of docs/logs.md for l. It quotes only the line's first sentence, which is enough
// for a search. It leaves out advice that only points to the line, and advice for a line that gives its own.
func entry(l *Line) string {
	start := regexp.MustCompile(`[.;] [^{].*`).ReplaceAllString(l.Text, " …")
	text := "- `" + strings.NewReplacer("{", "‹", "}", "›").Replace(start) + "`"
	if !strings.Contains(strings.ToLower(start), strings.ToLower(l.Message)) {
		text += " (`" + l.Message + "`)"
	}
	advice := regexp.MustCompile(`^(Look at the error|As the line says|Follow the advice in the line)\. ?`).ReplaceAllString(l.Advice, "")
	if rest, idle := strings.CutPrefix(advice, "Nothing"); idle {
		advice = "Harmless" + rest // there is no heading "what to do" for "Nothing" to answer
	}
	if regexp.MustCompile(`(?i)[.;] (check|give|let|open|raise|repair|replace|restart|run|send|set|start|update|use) `).MatchString(l.Text) {
		advice = ""
	}
	return text + "\\\n  " + strings.TrimSpace(l.Meaning+" "+advice) + "\n"
}

// TestEveryLineIsWritten finds the calls of Write in the packages that log, and counts their
// values.
func TestEveryLineIsWritten(t *testing.T) {
	lines := map[string]*Line{"suppressed": suppressed}
	for i, name := range variables(t) {
		lines[name] = All[i]
	}
	written := map[string]bool{"suppressed": true}
	var files []string
	for _, folder := range []string{"../..", "../shell/*", "../seal", "../../serf", "../../broadcast", "../../tlstransport", "../hub", "../keyfile", "../sockets"} {
		found, _ := filepath.Glob(folder + "/*.go")
		files = append(files, found...)
	}
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		fset := token.NewFileSet()
		parsed, err := parser.ParseFile(fset, file, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(parsed, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.SelectorExpr:
				if pkg, ok := n.X.(*ast.Ident); ok && pkg.Name == "logs" {
					written[n.Sel.Name] = true
				}
			case *ast.CallExpr:
				f, ok := n.Fun.(*ast.SelectorExpr)
				if !ok || f.Sel.Name != "Write" || len(n.Args) == 0 {
					break
				}
				line, ok := n.Args[0].(*ast.SelectorExpr)
				if !ok || lines[line.Sel.Name] == nil {
					break
				}
				if l := lines[line.Sel.Name]; len(n.Args)-1 != len(l.attrs) {
					t.Errorf("%v: %d values for %q", fset.Position(n.Pos()), len(n.Args)-1, l.attrs)
				}
			}
			return true
		})
	}
	for name := range lines {
		if !written[name] {
			t.Errorf("%s is never written", name)
		}
	}
}

// variables returns the names of the variables that hold the lines of All, in
// the same order.
func variables(t *testing.T) (names []string) {
	var decls []ast.Decl
	for _, file := range []string{"lines.go", "own_address.go", "package_broadcast.go", "problems.go", "serf.go"} {
		parsed, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		decls = append(decls, parsed.Decls...)
	}
	for _, decl := range decls {
		if g, ok := decl.(*ast.GenDecl); ok && g.Tok == token.VAR {
			for _, spec := range g.Specs {
				if v := spec.(*ast.ValueSpec); len(v.Values) == 1 {
					names = append(names, v.Names[0].Name)
				}
			}
		}
	}
	if len(names) != len(All) {
		t.Fatalf("%d variables for %d lines", len(names), len(All))
	}
	return names
}
