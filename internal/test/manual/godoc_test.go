package manual

import (
	"go/ast"
	"go/doc"
	"go/doc/comment"
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/swimguard/memberlist/internal/test/testkit"
)

const (
	module    = "github.com/swimguard/memberlist"
	manualURL = "https://" + module + "/blob/main/"
)

func TestReferenceNamesNoFileOfTheRepository(t *testing.T) {
	goToTop(t)
	url := regexp.MustCompile(`https://\S+`)
	repositoryPath := regexp.MustCompile(`\binternal/\w+|\w+\.(md|go)\b`)
	for _, pkg := range publicPackages(t) {
		for position, text := range pkg.comments {
			for _, name := range repositoryPath.FindAllString(url.ReplaceAllString(text, ""), -1) {
				t.Errorf("%s: a reader of pkg.go.dev cannot open %s; link to the manual", position, name)
			}
		}
	}
}

func TestReferenceLinksResolve(t *testing.T) {
	goToTop(t)
	packages, pages := publicPackages(t), docs(t)
	bracketed := regexp.MustCompile(`\B\[\*?[A-Z]*[a-z][\w./\s]*\]\B`) // not the [LEVEL] of a log line
	for _, pkg := range packages {
		for position, text := range pkg.comments {
			for _, span := range spans(pkg.Parser().Parse(text).Content) {
				switch span := span.(type) {
				case comment.Plain:
					for _, name := range bracketed.FindAllString(string(span), -1) {
						t.Errorf("%s: %s does not become a link", position, name)
					}
				case *comment.DocLink:
					if !strings.HasPrefix(span.ImportPath, module) {
						continue // the parser has checked a name of the same package
					}
					target := packages[span.ImportPath]
					if target == nil || span.Name != "" && !target.Parser().LookupSym(span.Recv, span.Name) {
						t.Errorf("%s: %s is not in the public API", position, span.Text)
					}
				case *comment.Link:
					target, ours := strings.CutPrefix(span.URL, manualURL)
					page, anchor, _ := strings.Cut(target, "#")
					if ours && (!exists(page) || anchor != "" && !anchors(pages[page])[anchor]) {
						t.Errorf("%s: the manual has no %s", position, target)
					}
				}
			}
		}
	}
}

// spans returns the text and the links of paragraphs and lists.
func spans(blocks []comment.Block) (all []comment.Text) {
	for _, block := range blocks {
		switch block := block.(type) {
		case *comment.Paragraph:
			all = append(all, block.Text...)
		case *comment.List:
			for _, item := range block.Items {
				all = append(all, spans(item.Content)...)
			}
		}
	}
	return all
}

type publicPackage struct {
	*doc.Package
	comments map[token.Position]string // those that go doc -all shows
}

// publicPackages returns the packages of the released modules, without examples, by import path.
func publicPackages(t *testing.T) map[string]*publicPackage {
	testkit.NeedsCheckout(t, ".")
	skipped := []string{".git", "internal", "test", "testdata", "example", "examples", "web"}
	fset, files := token.NewFileSet(), map[string][]*ast.File{}
	err := filepath.WalkDir(".", func(name string, d fs.DirEntry, err error) error {
		if err == nil && d.IsDir() && slices.Contains(skipped, d.Name()) {
			return fs.SkipDir
		}
		if err != nil || !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") {
			return err
		}
		file, err := parser.ParseFile(fset, name, nil, parser.ParseComments)
		importPath := path.Join(module, filepath.ToSlash(filepath.Dir(name)))
		files[importPath] = append(files[importPath], file)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	packages := map[string]*publicPackage{}
	for importPath, files := range files {
		pkg := &publicPackage{comments: map[token.Position]string{}}
		pkg.Package, err = doc.NewFromFiles(fset, files, importPath, doc.PreserveAST) // removes what is not exported
		if err != nil {
			t.Fatal(err)
		}
		for _, file := range files {
			ast.Inspect(file, func(n ast.Node) bool {
				if group, ok := n.(*ast.CommentGroup); ok {
					pkg.comments[fset.Position(group.Pos())] = group.Text()
				}
				return isShown(n)
			})
		}
		packages[importPath] = pkg
	}
	return packages
}

// isShown is false for function bodies and for the methods of private types.
func isShown(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.BlockStmt:
		return false
	case *ast.FuncDecl:
		if n.Recv != nil {
			for part := range ast.Preorder(n.Recv.List[0].Type) {
				if name, ok := part.(*ast.Ident); ok {
					return name.IsExported()
				}
			}
		}
	}
	return true
}
