package promises

import (
	"context"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/constant"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
)

// source is a package whose types have been checked. Only the project's packages have info.
type source struct {
	dir  string
	pkg  *types.Package
	info *types.Info
}

// checked has all packages by their folder and imports, so that the trees share the standard library.
var checked = struct {
	sync.Mutex
	byDir map[string]*source
	files *token.FileSet
}{byDir: map[string]*source{}, files: token.NewFileSet()}

// isUnreleased takes the path of a folder, from the top of a tree.
func isUnreleased(folder string) bool {
	return folder == "test" || slices.Contains([]string{"testdata", "node_modules", ".git"}, filepath.Base(folder))
}

func inProject(path string) bool { return path == project || strings.HasPrefix(path, project+"/") }

// packages returns the packages of all released modules of the tree, without their tests.
func (tr *tree) packages(t *testing.T) []*source {
	t.Helper()
	all, err := tr.source()
	must(t, err)
	if len(all) == 0 {
		t.Fatalf("found no package in %s", tr.name)
	}
	return all
}

// load checks the types from source. Export data would cost a compilation of each module of the release.
func load(root string) (all []*source, err error) {
	checked.Lock()
	defer checked.Unlock()
	err = filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && path != root && isUnreleased(strings.TrimPrefix(path, root+string(filepath.Separator))):
			return fs.SkipDir
		case d.Name() != "go.mod":
			return nil
		}
		own, err := loadModule(filepath.Dir(path))
		all = append(all, own...)
		return err
	})
	return all, err
}

// listed is what go list says about a package.
type listed struct {
	ImportPath, Dir  string
	GoFiles, Imports []string
	ImportMap        map[string]string
	DepOnly          bool
}

type importer func(path string) (*types.Package, error)

func (f importer) Import(path string) (*types.Package, error) { return f(path) }

func loadModule(dir string) (own []*source, err error) {
	out, err := output(command(context.Background(), dir, "go", "list", "-deps", "-json=ImportPath,Dir,GoFiles,Imports,ImportMap,DepOnly", "./..."))
	if err != nil {
		return nil, err
	}
	byPath := map[string]*types.Package{"unsafe": types.Unsafe}
	for list := json.NewDecoder(strings.NewReader(out)); list.More(); { // a package follows its imports
		var p listed
		if err := list.Decode(&p); err != nil {
			return nil, err
		}
		if p.ImportPath == "unsafe" || len(p.GoFiles) == 0 {
			continue
		}
		key := p.Dir // modules may select different versions of what a package imports
		for _, path := range p.Imports {
			key += fmt.Sprintf(" %p", byPath[path])
		}
		s := checked.byDir[key]
		if s == nil {
			s, err = check(p, byPath)
			if err != nil {
				return nil, err
			}
			checked.byDir[key] = s
		}
		byPath[p.ImportPath] = s.pkg
		if !p.DepOnly && inProject(p.ImportPath) {
			own = append(own, s)
		}
	}
	return own, nil
}

func check(p listed, byPath map[string]*types.Package) (s *source, err error) {
	s = &source{dir: p.Dir}
	if inProject(p.ImportPath) {
		s.info = &types.Info{Types: map[ast.Expr]types.TypeAndValue{}, Defs: map[*ast.Ident]types.Object{}}
	}
	var files []*ast.File
	for _, name := range p.GoFiles {
		f, err := parser.ParseFile(checked.files, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		files = append(files, f)
	}
	config := types.Config{IgnoreFuncBodies: s.info == nil, Importer: importer(func(path string) (*types.Package, error) {
		if vendored, ok := p.ImportMap[path]; ok {
			path = vendored
		}
		return byPath[path], nil
	})}
	s.pkg, err = config.Check(p.ImportPath, checked.files, files, s.info)
	return s, err
}

// text returns the value of e, or "" if e is no constant string.
func (s *source) text(e ast.Expr) string {
	if v := s.info.Types[e].Value; v != nil && v.Kind() == constant.String {
		return constant.StringVal(v)
	}
	return ""
}
