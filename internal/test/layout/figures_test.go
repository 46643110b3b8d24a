package layout

import (
	"go/ast"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// figure is one measured number. If it is the largest of several, where names its owner.
type figure struct {
	n     int
	where string
}

// figures are named as in the files of limits.
type figures map[string]figure

func (f figures) add(name string, n int) { f[name] = figure{n: f[name].n + n} }

func (f figures) count(name string, counts bool) {
	if f.add(name, 0); counts {
		f.add(name, 1)
	}
}

func (f figures) most(name string, n int, where string) {
	if n >= f[name].n {
		f[name] = figure{n, where}
	}
}

func measure(t *testing.T) figures {
	tr, f := checkout(t), figures{}
	library := tr.reach(".")
	var core *pkg
	for _, p := range library {
		if p.structs()["Core"] != nil {
			core = p
		}
	}
	if core == nil {
		t.Fatal("no package of the library declares Core")
	}
	f.ofRoot(tr.packages["."])
	f.ofCore(core)
	for _, p := range library {
		f.ofLibrary(p, p == core || p.dir == ".")
	}
	f.ofStruct("serf.", "Serf", tr.packages["serf"])
	f.ofStruct("agent.", "Agent", tr.packages["cmd/memberlist/internal/agent"])
	f.ofStruct("status.", "Server", tr.packages["status"])
	f.ofFolders(tr)
	f.ofManual(t)
	return f
}

func (f figures) ofStruct(prefix, name string, p *pkg) {
	f.add(prefix+name+": fields", len(p.structs()[name]))
	f.add(prefix+name+": methods", len(p.methods()[name]))
}

func (f figures) ofRoot(p *pkg) {
	f.add("root: source files", len(p.source))
	f.add("root: source lines", p.lines())
	f.add("root: go statements", len(nodes[*ast.GoStmt](p)))
	f.add("root: test files", len(p.tests))
	for _, file := range p.tests {
		f.count("root: test files that see private names", file.Name.Name == "memberlist")
	}
	f.ofStruct("", "Memberlist", p)
}

func (f figures) ofCore(p *pkg) {
	f.add("core: source files", len(p.source))
	f.add("core: source lines", p.lines())
	for _, file := range p.source {
		f.count("core: files named sim_*", strings.HasPrefix(fileName(file), "sim_"))
	}
	f.ofStruct("", "Core", p)

	// Such a use is c.part.field, where c is the receiver and the type of part is a struct of this package.
	structs := p.structs()
	for _, method := range p.methods()["Core"] {
		receiver := method.Recv.List[0].Names
		for n := range ast.Preorder(method) {
			if e, ok := n.(*ast.SelectorExpr); ok && receiver != nil && !e.Sel.IsExported() {
				part, ok := strings.CutPrefix(typeName(e.X), receiver[0].Name+".")
				_, isField := structs[structs["Core"][part]][e.Sel.Name]
				f.count("Core: uses of its parts' private fields", ok && isField)
			}
		}
	}
}

// settings are lists of values, not owners of state.
var settings = []string{"Config", "ConfigAdditions", "Params", "Settings"}

// ofLibrary counts one package of the library. The central ones are the root and that of Core.
func (f figures) ofLibrary(p *pkg, central bool) {
	f.add("library: lines", p.lines())
	if !central {
		f.most("library: lines of any other package", p.lines(), p.dir)
	}
	isCentre := func(name string) bool { return central && (name == "Memberlist" || name == "Core") }
	methods := p.methods()
	for name, fields := range p.structs() {
		if isCentre(name) || slices.Contains(settings, name) {
			continue
		}
		holds := false
		for _, of := range fields {
			holds = holds || isCentre(of) && name != "checker" // that only reads, in simulations
		}
		f.count("library: structs that hold a Memberlist or a Core of their own package", holds)
		f.most("library: fields of any other struct", len(fields), p.dir+": "+name)
		f.most("library: methods of any other struct", len(methods[name]), p.dir+": "+name)
	}
	for _, spec := range nodes[*ast.TypeSpec](p) {
		if i, ok := spec.Type.(*ast.InterfaceType); ok && (p.dir != "." || !spec.Name.IsExported()) {
			f.most("library: methods of an internal interface", len(i.Methods.List), p.dir+": "+spec.Name.Name)
		}
	}
}

func (f figures) ofFolders(tr *tree) {
	f.add("go.mod files", len(tr.modules))
	var products []string
	folders := map[string]bool{}
	for dir := range tr.packages {
		if below, ok := strings.CutPrefix(dir, "internal/"); ok {
			folders[strings.Split(below, "/")[0]] = true
		} else {
			products = append(products, dir)
		}
	}
	f.add("internal: folders", len(folders))
	shipped := tr.reach(products...)
	for dir := range tr.packages {
		f.count("internal: packages that nothing ships, outside test and tools", shipped[dir] == nil && !within(dir, "internal/test") && !within(dir, "internal/tools"))
	}
}

var (
	generated = regexp.MustCompile(`(?s)<!-- [^\n]*: made by make .*?<!-- end of [^\n]*-->`)
	testName  = regexp.MustCompile(`\b(Test|Fuzz|Benchmark)[A-Z]\w*`)
)

func (f figures) ofManual(t *testing.T) {
	pages, _ := filepath.Glob(root + "/docs/*.md")
	f.add("docs: pages", len(pages))
	for _, page := range pages {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		byHand := generated.ReplaceAllString(string(text), "")
		f.add("docs: words", len(strings.Fields(string(text))))
		f.add("docs: words by hand", len(strings.Fields(byHand)))
		f.most("docs: words by hand in one page", len(strings.Fields(byHand)), filepath.Base(page))
		f.add("docs: names of tests, by hand", len(testName.FindAllString(byHand, -1)))
	}
}
