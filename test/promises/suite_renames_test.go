package promises

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/swimguard/memberlist/test/internal/api"
)

// No program can use a private or internal name, so renaming one breaks no promise. But a released
// test file that uses it no longer compiles. Today's file then takes its place.

// buildAfterRenames compiles the released tests of a folder. It returns the files that it had to
// take from today's tree.
func (s suite) buildAfterRenames(t *testing.T, folder string) (binary string, taken []string, err error) {
	binary, err = s.build(t, folder)
	if err == nil {
		return binary, nil, nil
	}
	// If the public API is whole, the cause is a private or internal name.
	if breaks := api.Breaks(s.release.api(t), s.code.api(t)); len(breaks) > 0 {
		return "", nil, fmt.Errorf("%w\nThe public API has changed:\n%s", err, strings.Join(breaks, "\n"))
	}
	s.exceptions = slices.Clone(s.exceptions)
	for err != nil {
		files := s.failingFiles(t, err.Error())
		if len(files) == 0 {
			files = s.missingHelpers(t, folder, err.Error())
		}
		if len(files) == 0 {
			return "", taken, err
		}
		for _, file := range files {
			s.exceptions = append(s.exceptions, exception{verb: "today", path: file})
		}
		taken = append(taken, files...)
		binary, err = s.build(t, folder)
	}
	// A test may have been renamed too, so only their numbers can be compared.
	if before, now := s.release.countTests(t, taken), s.code.countTests(t, taken); now < before {
		return "", taken, fmt.Errorf("today's files have only %d of the %d released tests in %v", now, before, taken)
	}
	return binary, taken, nil
}

// isReplaced reports whether the release's version of a file is left out already.
func (s suite) isReplaced(file string) bool {
	return slices.ContainsFunc(s.exceptions, func(e exception) bool { return e.verb != "test" && e.path == file })
}

// failingFiles returns the released files that the compiler's output names, and the new name of each
// that has been renamed. One that is simply gone needs an exception.
func (s suite) failingFiles(t *testing.T, output string) (files []string) {
	for _, file := range s.release.testCode(t) {
		if s.isReplaced(file) || !strings.Contains(output, filepath.Join(filepath.Base(s.release.dir), file)+":") {
			continue
		}
		if s.code.has(file) {
			files = append(files, file)
		} else if renamed := s.newName(t, file); renamed != "" {
			files = append(files, file, renamed)
		}
	}
	return files
}

// newName returns the new file of the same folder that has over half of a released file's lines, or "".
func (s suite) newName(t *testing.T, released string) string {
	lines := strings.FieldsFunc(readFile(t, s.release.dir, released), func(r rune) bool { return r == '\n' })
	slices.Sort(lines)
	lines = slices.Compact(lines)
	for _, file := range s.code.testCode(t) {
		if path.Dir(file) != path.Dir(released) || s.release.has(file) {
			continue
		}
		now := strings.Split(readFile(t, s.code.dir, file), "\n")
		lost := slices.DeleteFunc(slices.Clone(lines), func(line string) bool { return slices.Contains(now, line) })
		if 2*len(lost) < len(lines) {
			return file
		}
	}
	return ""
}

var testFunction = regexp.MustCompile(`(?m)^func (Test|Example|Fuzz)`)

// countTests returns how many tests those of the files have that are in the tree.
func (tr *tree) countTests(t *testing.T, files []string) (n int) {
	for _, file := range files {
		if tr.has(file) {
			n += len(testFunction.FindAllString(readFile(t, tr.dir, file), -1))
		}
	}
	return n
}

var missingName = regexp.MustCompile(`(?:undefined:|no field or method|unknown field|in call to) (?:\S+\.)?(\w+)`)

// missingHelpers returns today's files that declare what the files taken so far lack.
func (s suite) missingHelpers(t *testing.T, folder, output string) (files []string) {
	var missing []string
	for _, m := range missingName.FindAllStringSubmatch(output, -1) {
		missing = append(missing, m[1])
	}
	for _, file := range s.code.testCode(t) {
		isInReach := path.Dir(file) == folder || !strings.HasSuffix(file, "_test.go")
		if !isInReach || s.isReplaced(file) {
			continue
		}
		text := readFile(t, s.code.dir, file)
		isUnchanged := s.release.has(file) && text == readFile(t, s.release.dir, file)
		if !isUnchanged && declaresAny(t, text, missing) {
			files = append(files, file)
		}
	}
	return files
}

// declaresAny reports whether Go source declares one of the names outside its functions.
func declaresAny(t *testing.T, source string, names []string) bool {
	file, err := parser.ParseFile(token.NewFileSet(), "", source, parser.SkipObjectResolution)
	must(t, err)
	var declared []*ast.Ident
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncDecl:
			declared = append(declared, n.Name)
			return false
		case *ast.ValueSpec:
			declared = append(declared, n.Names...)
			return false
		case *ast.TypeSpec:
			declared = append(declared, n.Name)
		case *ast.Field:
			declared = append(declared, n.Names...)
		}
		return true
	})
	return slices.ContainsFunc(declared, func(id *ast.Ident) bool { return slices.Contains(names, id.Name) })
}
