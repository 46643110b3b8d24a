package manual

import (
	"bufio"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/script"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

const register = "testdata/regressions.txt"

func TestMain(m *testing.M) { testkit.RunWithoutLeaks(m) }

// goToTop begins each test. In TestMain it would hide the documents from Go's test cache, which would then keep a result
// after they have changed.
func goToTop(t *testing.T) { t.Chdir("../../..") }

func TestClaimsNameTheirTests(t *testing.T) {
	goToTop(t)
	testkit.NeedsCheckout(t, ".")
	exists := testNames(t)
	name := regexp.MustCompile("`((Test|Fuzz)[A-Z][A-Za-z0-9]*(/[a-z_]+)?)`")
	for doc, text := range docsAndRegister(t) {
		for _, m := range name.FindAllStringSubmatch(text, -1) {
			if !exists[m[1]] {
				t.Errorf("%s: there is no test %s", doc, m[1])
			}
		}
	}
}

// testNames returns the names of all functions in test files of this repository and of all
// scripts of TestProtocol.
func testNames(t *testing.T) map[string]bool {
	names := map[string]bool{}
	protocolScript := regexp.MustCompile(`^internal/swim/(?:.+/)?testdata/protocol/([^/]+)\.txt$`)
	err := filepath.WalkDir(".", func(path string, d fs.DirEntry, err error) error {
		if m := protocolScript.FindStringSubmatch(filepath.ToSlash(path)); m != nil {
			names["TestProtocol/"+m[1]] = true
		}
		if err != nil || !strings.HasSuffix(path, "_test.go") {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for _, decl := range file.Decls {
			if f, ok := decl.(*ast.FuncDecl); ok && f.Recv == nil {
				names[f.Name.Name] = true
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return names
}

// docs returns the Markdown pages of the root folder and of docs/, by path.
func docs(t *testing.T) map[string]string {
	pages := map[string]string{}
	for _, pattern := range []string{"*.md", "docs/*.md", "docs/*/*.md"} {
		paths, err := filepath.Glob(pattern)
		if err != nil {
			t.Fatal(err)
		}
		for _, path := range paths {
			text, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			pages[filepath.ToSlash(path)] = string(text)
		}
	}
	return pages
}

// docsAndRegister returns docs and the register, by path.
func docsAndRegister(t *testing.T) map[string]string {
	text, err := os.ReadFile(register)
	if err != nil {
		t.Fatal(err)
	}
	pages := docs(t)
	pages[register] = string(text)
	return pages
}

// Every file, folder and heading that a page links to or names exists. A page may name a
// file without its folder if it names the folder elsewhere.
func TestDocsPointAtWhatExists(t *testing.T) {
	goToTop(t)
	testkit.NeedsCheckout(t, ".")
	pages := docsAndRegister(t)
	link := regexp.MustCompile(`\]\(([^):\s]*)\)`)
	folder := regexp.MustCompile("`((cmd|docs|dropin|internal|test|memberlisttest|testdata)/[\\w/.]+)`")
	file := regexp.MustCompile("`(\\w+\\.go)`")
	for page, text := range pages {
		for _, m := range link.FindAllStringSubmatch(text, -1) {
			target, anchor, _ := strings.Cut(m[1], "#")
			if target == "" {
				target = page
			} else {
				target = filepath.ToSlash(filepath.Join(filepath.Dir(page), target))
			}
			if !exists(target) {
				t.Errorf("%s links to %s, which does not exist", page, m[1])
			} else if anchor != "" && !anchors(pages[target])[anchor] {
				t.Errorf("%s links to %s: %s has no such heading", page, m[1], target)
			}
		}
		folders := []string{"."}
		for _, m := range folder.FindAllStringSubmatch(text, -1) {
			if !exists(m[1]) {
				t.Errorf("%s names %s, which does not exist", page, m[1])
			}
			folders = append(folders, m[1])
		}
		for _, m := range file.FindAllStringSubmatch(text, -1) {
			if !slices.ContainsFunc(folders, func(dir string) bool { return exists(filepath.Join(dir, m[1])) }) {
				t.Errorf("%s names %s, which does not exist", page, m[1])
			}
		}
	}
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// anchors are the names by which a link reaches the headings of a page.
func anchors(page string) map[string]bool {
	names := map[string]bool{}
	for _, m := range regexp.MustCompile(`(?m)^#+ (.*)$`).FindAllStringSubmatch(page, -1) {
		kept := regexp.MustCompile(`[^\w\- ]`).ReplaceAllString(strings.ToLower(m[1]), "")
		names[strings.ReplaceAll(kept, " ", "-")] = true
	}
	return names
}

// docs/configuration.md has a row for each field of Config, with its defaults.
func TestConfigurationPageIsComplete(t *testing.T) {
	goToTop(t)
	page, err := os.ReadFile("docs/configuration.md")
	if err != nil {
		t.Fatal(err)
	}
	rows := map[string]string{}
	for _, m := range regexp.MustCompile("(?m)^\\| `(\\w+)` \\| ([^|]*) \\| .*\\|$").FindAllStringSubmatch(string(page), -1) {
		rows[m[1]] = regexp.MustCompile(` \(\w+\)`).ReplaceAllString(m[2], "") // without what a zero stands for
	}
	lan, wan, local := memberlist.DefaultLANConfig(), memberlist.DefaultWANConfig(), memberlist.DefaultLocalConfig()
	for _, field := range reflect.VisibleFields(reflect.TypeFor[memberlist.Config]()) {
		if field.Anonymous || !field.IsExported() {
			continue
		}
		var defaults []string
		for _, conf := range []*memberlist.Config{lan, wan, local} {
			defaults = append(defaults, printedDefault(field.Name, reflect.ValueOf(conf).Elem().FieldByIndex(field.Index)))
		}
		want := strings.Join(defaults, ", ")
		if len(slices.Compact(defaults)) == 1 {
			want = defaults[0]
		}
		if rows[field.Name] != want {
			t.Errorf("%s: the defaults are\n%s, the page says\n%s", field.Name, want, rows[field.Name])
		}
		delete(rows, field.Name)
	}
	for name := range rows {
		t.Errorf("there is no setting %s", name)
	}
}

// X41: documentation tools leave out the fields of an embedded struct, unless its type is exported.
func TestConfigDocumentationListsAllAdditions(t *testing.T) {
	goToTop(t)
	for _, f := range reflect.VisibleFields(reflect.TypeFor[memberlist.Config]()) {
		if f.Anonymous && !token.IsExported(f.Type.Name()) {
			t.Errorf("the fields of %v are not in the documentation", f.Type)
		}
	}
}

func printedDefault(name string, v reflect.Value) string {
	switch {
	case name == "Name":
		return "host name"
	case name == "Transport":
		return "UDP and TCP"
	case v.Kind() == reflect.String && v.Len() == 0:
		return `""`
	case v.Kind() != reflect.String && v.Kind() != reflect.Int64 && v.IsZero() && v.Kind() >= reflect.Array:
		return "none"
	}
	return fmt.Sprint(v.Interface())
}

// The program in the README does what the README says. Two of its processes find each other.
// When one process gets Ctrl-C, the other prints that the member has left.
func TestReadmeProgram(t *testing.T) {
	goToTop(t)
	testkit.Heavy(t) // the program is built without the race detector
	if runtime.GOOS == "windows" {
		t.Skip("a test cannot press Ctrl-C for another process on Windows")
	}
	_, program, _ := strings.Cut(docs(t)["README.md"], "```go\n")
	program, _, _ = strings.Cut(program, "```")
	dir := t.TempDir()
	source, binary := filepath.Join(dir, "main.go"), filepath.Join(dir, "program")
	if err := os.WriteFile(source, []byte(program), 0o600); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("go", "build", "-o", binary, source).CombinedOutput(); err != nil {
		t.Fatalf("it does not build: %v\n%s", err, out)
	}

	first, firstSays := launch(t, binary)
	address := firstSays("to add a member, run this again with ")
	second, secondSays := launch(t, binary, address)
	name := fmt.Sprint("member-", second.Process.Pid)
	firstSays("join " + name)
	secondSays("join member-" + fmt.Sprint(first.Process.Pid))
	for _, p := range []*exec.Cmd{second, first} {
		if err := p.Process.Signal(os.Interrupt); err != nil {
			t.Fatal(err)
		}
		if p == second {
			firstSays("leave " + name)
		}
		if err := p.Wait(); err != nil {
			t.Errorf("after Ctrl-C: %v", err)
		}
	}
}

// launch runs a program. The function returned waits for a line that begins with
// prefix, and returns the rest of it.
func launch(t *testing.T, binary string, args ...string) (program *exec.Cmd, says func(prefix string) string) {
	t.Helper()
	program = exec.Command(binary, args...)
	program.Stderr = t.Output()
	stdout, err := program.StdoutPipe()
	if err == nil {
		err = program.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	killer := time.AfterFunc(time.Minute, func() { program.Process.Kill() })
	t.Cleanup(func() { killer.Stop(); program.Process.Kill() })
	lines := bufio.NewScanner(stdout)
	return program, func(prefix string) string {
		t.Helper()
		for lines.Scan() {
			if rest, ok := strings.CutPrefix(lines.Text(), prefix); ok {
				return rest
			}
		}
		t.Fatalf("it ended without saying %q", prefix)
		return ""
	}
}

// The snippet of docs/scale.md is part of an example that runs.
func TestScalePageQuotesExamples(t *testing.T) {
	goToTop(t)
	source, err := os.ReadFile("example_zones_test.go")
	if err != nil {
		t.Fatal(err)
	}
	code := regexp.MustCompile(`(?m)^\t+conf\.Meta = .*\n\t+conf\.Zone = .*\n`).FindString(string(source))
	code = regexp.MustCompile(`(?m)^\t+`).ReplaceAllString(code, "")
	script.Section(t, "docs/scale.md", "zone", "```go\n"+code+"```\n")
}
