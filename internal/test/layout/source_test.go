package layout

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/swimguard/memberlist/internal/test/testkit"
)

const (
	module = "github.com/swimguard/memberlist"
	root   = "../../.."
)

var positions = token.NewFileSet()

// tree is the checkout. All paths count from its root, with slashes.
type tree struct {
	packages map[string]*pkg // of the root module, by folder
	modules  []string        // the folders with a go.mod
	files    []*ast.File     // of all modules, without tests
}

// pkg is the Go files of one folder, for all systems.
type pkg struct {
	dir    string
	source []*ast.File
}

func checkout(t *testing.T) *tree {
	t.Helper()
	testkit.NeedsCheckout(t, root)
	tr, err := readTree()
	if err != nil {
		t.Fatal(err)
	}
	return tr
}

var readTree = sync.OnceValues(func() (*tree, error) {
	tr := &tree{packages: map[string]*pkg{}}
	err := filepath.WalkDir(root, func(file string, entry fs.DirEntry, err error) error {
		if err != nil || file == root {
			return err
		}
		name, dir := entry.Name(), path.Dir(strings.TrimPrefix(filepath.ToSlash(file), root+"/"))
		switch {
		case entry.IsDir() && (name[0] == '.' || name == "testdata" || name == "node_modules"):
			return filepath.SkipDir
		case name == "go.mod":
			tr.modules = append(tr.modules, dir)
		case strings.HasSuffix(name, ".go") && !strings.HasSuffix(name, "_test.go"):
			return tr.add(dir, file)
		}
		return nil
	})
	for dir := range tr.packages {
		for _, nested := range tr.modules {
			if nested != "." && within(dir, nested) {
				delete(tr.packages, dir)
			}
		}
	}
	return tr, err
})

func (tr *tree) add(dir, file string) error {
	f, err := parser.ParseFile(positions, file, nil, parser.SkipObjectResolution|parser.ParseComments)
	if err != nil {
		return err
	}
	tr.files = append(tr.files, f)
	if tr.packages[dir] == nil {
		tr.packages[dir] = &pkg{dir: dir}
	}
	tr.packages[dir].source = append(tr.packages[dir].source, f)
	return nil
}

func within(dir, parent string) bool { return dir == parent || strings.HasPrefix(dir, parent+"/") }

func fileName(f *ast.File) string { return filepath.Base(positions.File(f.Pos()).Name()) }

// reach returns these packages, and all of this module that they import.
func (tr *tree) reach(dirs ...string) map[string]*pkg {
	found := map[string]*pkg{}
	for i := 0; i < len(dirs); i++ {
		if p := tr.packages[dirs[i]]; p != nil && found[p.dir] == nil {
			found[p.dir] = p
			dirs = append(dirs, p.imports()...)
		}
	}
	return found
}

// imports returns the folders of this module that the source imports, some of them more than once.
func (p *pkg) imports() (dirs []string) {
	for _, f := range p.source {
		for _, spec := range f.Imports {
			if imported, _ := strconv.Unquote(spec.Path.Value); within(imported, module) {
				dirs = append(dirs, path.Join(".", strings.TrimPrefix(imported, module)))
			}
		}
	}
	return dirs
}

// nodes returns all nodes of one type in the source.
func nodes[N ast.Node](p *pkg) (all []N) {
	for _, f := range p.source {
		for n := range ast.Preorder(f) {
			if n, ok := n.(N); ok {
				all = append(all, n)
			}
		}
	}
	return all
}

// structs returns the struct types of the source by name. Each maps the names of its fields to those of their types.
func (p *pkg) structs() map[string]map[string]string {
	all := map[string]map[string]string{}
	for _, spec := range nodes[*ast.TypeSpec](p) {
		s, ok := spec.Type.(*ast.StructType)
		if !ok {
			continue
		}
		fields := map[string]string{}
		for _, field := range s.Fields.List {
			for _, name := range field.Names {
				fields[name.Name] = typeName(field.Type)
			}
			if field.Names == nil {
				fields[typeName(field.Type)] = typeName(field.Type)
			}
		}
		all[spec.Name.Name] = fields
	}
	return all
}

// typeName returns T for T, *T and T[X], p.T for a type of another package, and "" for a type without a name.
func typeName(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return e.Name
	case *ast.SelectorExpr:
		return typeName(e.X) + "." + e.Sel.Name
	case *ast.StarExpr:
		return typeName(e.X)
	case *ast.IndexExpr:
		return typeName(e.X)
	case *ast.IndexListExpr:
		return typeName(e.X)
	}
	return ""
}
