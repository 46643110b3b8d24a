package api

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"strings"
	"testing"
)

func check(t *testing.T, path, source string) *types.Package {
	t.Helper()
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, "", "package p\n"+source, 0)
	if err != nil {
		t.Fatal(err)
	}
	pkg, err := new(types.Config).Check(path, files, []*ast.File{file}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return pkg
}

const sample = `
const Const = 1
type Kind int
var Var, hidden int
func Func(*Struct) {}
type Interface interface{ Method() }
type inner struct{ Promoted int }
type Struct struct { Field, field int; inner }
func (Struct) Method() {}
`

func TestBreaksAreFoundUnderAnotherImportPath(t *testing.T) {
	original := API{"p": check(t, "github.com/hashicorp/memberlist", sample)}
	for _, c := range []struct{ from, to, want string }{
		{"Field, field", "Field, Added", ""},
		{"Kind int", "Kind int64", "Kind (underlying type): value changed"},
		{"Const = 1", "Const = 2", "Const: value changed"},
		{"Field, field", "field", "Struct.Field: removed"},
		{"Func(*Struct)", "Func(Struct)", "Func: changed"},
		{"{ Method() }", "{ Method(); More() }", "More: added"},
		{"(Struct) Method", "(*Struct) Method", "Struct.Method: removed"},
	} {
		ours := API{"p": check(t, "github.com/swimguard/memberlist", strings.Replace(sample, c.from, c.to, 1))}
		got := strings.Join(Breaks(original, ours), "\n")
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: the breaks are %q, want %q", c.to, got, c.want)
		}
	}
}
