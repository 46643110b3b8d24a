// Command typecheck checks the types of a module and of its tests for other platforms. It finds what keeps Go code
// from compiling there: a system call or a file that is missing, a constant that overflows an int of 32 bits. It
// generates no code, and therefore takes a tenth of the time of go build with an empty cache.
//
//	go run ./typecheck FOLDER windows/amd64 linux/arm
package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/tools/go/packages"
)

func main() {
	if len(os.Args) < 3 {
		fmt.Fprintln(os.Stderr, "usage: typecheck FOLDER OS/ARCH...")
		os.Exit(2)
	}
	status := 0
	for _, platform := range os.Args[2:] {
		for _, err := range check(os.Args[1], platform) {
			fmt.Fprintf(os.Stderr, "%s: %v\n", platform, err)
			status = 1
		}
	}
	os.Exit(status)
}

// check returns the errors of the module in folder, and those of the declarations that it imports.
func check(folder, platform string) (errs []error) {
	folder, err := filepath.Abs(folder)
	if err == nil {
		folder, err = filepath.EvalSymlinks(folder)
	}
	if err != nil {
		return []error{err}
	}
	goos, goarch, _ := strings.Cut(platform, "/")
	own := func(path string) bool { return strings.HasPrefix(path, folder+string(filepath.Separator)) }
	roots, err := packages.Load(&packages.Config{
		Mode:  packages.LoadAllSyntax,
		Dir:   folder,
		Env:   append(os.Environ(), "GOOS="+goos, "GOARCH="+goarch, "CGO_ENABLED=0"),
		Tests: true,
		ParseFile: func(fset *token.FileSet, path string, text []byte) (*ast.File, error) {
			file, err := parser.ParseFile(fset, path, text, parser.SkipObjectResolution)
			if err == nil && !own(path) {
				dropBodies(file)
			}
			return file, err
		},
	}, "./...")
	if err != nil {
		return []error{err}
	}
	if len(roots) == 0 {
		return []error{fmt.Errorf("%s has no package", folder)}
	}
	for p := range packages.Postorder(roots) {
		for _, e := range p.Errors {
			if e.Kind != packages.TypeError {
				errs = append(errs, e)
			}
		}
		for _, e := range p.TypeErrors {
			if !e.Soft || own(e.Fset.Position(e.Pos).Filename) { // without bodies, imports are unused
				errs = append(errs, e)
			}
		}
	}
	return errs
}

// dropBodies removes the statements of all functions. Those of other modules would take most of the time.
func dropBodies(file *ast.File) {
	for _, decl := range file.Decls {
		if f, ok := decl.(*ast.FuncDecl); ok {
			f.Body = nil
		}
	}
}
