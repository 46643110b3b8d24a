package layout

import (
	"go/ast"
	"go/parser"
	"go/token"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// What the core may import. Nothing here can read a clock, open a socket,
// start a goroutine or log. The seeds of maphash are random, but they only decide in which slot a name lies.
var coreImports = []string{
	"bytes", "cmp", "errors", "fmt", "hash/maphash", "iter", "maps", "math", "math/rand/v2", "net/netip", "slices", "sort", "strconv", "time",
	"net", "unsafe", // with limits, see impurities
	module + "/internal/deadline", module + "/internal/human", module + "/internal/probelog", module + "/internal/rate", module + "/internal/reason", module + "/internal/sketch", module + "/internal/transmit", module + "/internal/wire",
	module + "/serf/internal/message", // for the core of serf
}

// unsafeFiles convert between types whose fields are equal.
var unsafeFiles = []string{"node.go", "roster.go"}

// Functions of permitted packages that are not pure.
var impure = map[string]func(name string) bool{
	"time": func(name string) bool {
		return slices.Contains([]string{"Now", "Since", "Until", "After", "AfterFunc", "NewTimer", "NewTicker", "Tick", "Sleep"}, name)
	},
	// Package-level functions draw from the process-wide generator.
	"rand": func(name string) bool { return name != "Rand" && name != "New" && name != "NewPCG" && name != "Source" },
	"fmt":  func(name string) bool { return strings.HasPrefix(name, "Print") || strings.HasPrefix(name, "Scan") },
	"iter": func(name string) bool { return strings.HasPrefix(name, "Pull") }, // starts a goroutine
	// For the types and texts of addresses.
	"net": func(name string) bool { return name != "IP" && name != "IPv4len" && name != "JoinHostPort" },
}

// The functional core: what internal/swim and the packages below it hold is a pure function of inputs, time and
// a seed. The simulator, the scripts and every claim about detection depend on it. The core of package
// serf keeps the same rule.
func TestCoreIsPure(t *testing.T) {
	checked := 0
	for dir, p := range checkout(t).packages {
		if !within(dir, "internal/swim") && dir != "serf/internal/core" {
			continue
		}
		checked++
		for _, file := range p.source {
			for _, found := range impurities(fileName(file), file) {
				t.Errorf("%v: %s", positions.Position(found.pos), found.what)
			}
		}
	}
	if checked < 2 {
		t.Errorf("found %d pure packages", checked)
	}
}

type impurity struct {
	pos  token.Pos
	what string
}

func impurities(name string, file *ast.File) (found []impurity) {
	report := func(n ast.Node, what string) { found = append(found, impurity{n.Pos(), what}) }
	for _, spec := range file.Imports {
		path, _ := strconv.Unquote(spec.Path.Value)
		if !slices.Contains(coreImports, path) && !within(path, module+"/internal/swim") || path == "unsafe" && !slices.Contains(unsafeFiles, name) {
			report(spec, "the core may not import "+path)
		}
	}
	for _, decl := range file.Decls {
		if d, ok := decl.(*ast.GenDecl); ok && d.Tok == token.VAR {
			report(d, "a package-level variable is state outside swim")
		}
	}
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.GoStmt:
			report(n, "go statement")
		case *ast.SelectStmt:
			report(n, "select statement")
		case *ast.SendStmt:
			report(n, "channel send")
		case *ast.ChanType:
			report(n, "channel type")
		case *ast.SelectorExpr:
			if pkg, ok := n.X.(*ast.Ident); ok {
				if bad := impure[pkg.Name]; bad != nil && bad(n.Sel.Name) {
					report(n, pkg.Name+"."+n.Sel.Name)
				}
			}
		}
		return true
	})
	return found
}

// TestImpuritiesAreFound shows that TestCoreIsPure can fail.
func TestImpuritiesAreFound(t *testing.T) {
	const src = `package p
import ("os"; "time"; "math/rand/v2"; "unsafe")
var state int
func f(c chan int) { go f(nil); select {}; c <- rand.IntN(3); _ = time.Now() }`
	file, err := parser.ParseFile(token.NewFileSet(), "p.go", src, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, f := range impurities("p.go", file) {
		got = append(got, f.what)
	}
	want := []string{
		"the core may not import os", "the core may not import unsafe", "a package-level variable is state outside swim", "channel type",
		"go statement", "select statement", "channel send", "rand.IntN", "time.Now",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q\nwant %q", got, want)
	}
}
