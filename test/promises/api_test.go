package promises

import (
	"go/types"
	"slices"
	"strings"
	"testing"

	"github.com/swimguard/memberlist/test/internal/api"
)

func TestExportedNamesStay(t *testing.T) {
	release := theRelease(t)
	for _, message := range api.Breaks(release.api(t), today.api(t)) {
		broken(t, changedName(message), "%s", message)
	}
}

// changedName returns what a message of api.Breaks is about, as in Memberlist.Join or ring.New.
func changedName(message string) string {
	name, _, _ := strings.Cut(strings.NewReplacer("(", "", ")", "", "*", "").Replace(message), ":")
	parts := strings.Split(name[strings.LastIndex(name, "/")+1:], ".")
	return strings.Join(parts[max(0, len(parts)-2):], ".")
}

func TestEachReleasedModuleIsCompared(t *testing.T) {
	for _, module := range []string{"", "/dropin", "/dropin/serf/serf", "/promcollector", "/quictransport", "/view"} {
		found := func(s *source) bool { return s.pkg.Path() == project+module && isPublic(s.pkg) }
		if !slices.ContainsFunc(today.packages(t), found) {
			t.Errorf("the names of %s are not compared", project+module)
		}
	}
}

// isPublic reports whether other modules can import the package.
func isPublic(pkg *types.Package) bool {
	return pkg.Name() != "main" && !slices.Contains(strings.Split(pkg.Path(), "/"), "internal")
}

// shortPath is the path of a package of the project, from "memberlist" on.
func shortPath(pkg *types.Package) string {
	return "memberlist" + strings.TrimPrefix(pkg.Path(), project)
}

// api returns the public packages of the tree.
func (tr *tree) api(t *testing.T) api.API {
	public := api.API{}
	for _, s := range tr.packages(t) {
		if isPublic(s.pkg) {
			public[shortPath(s.pkg)] = s.pkg
		}
	}
	if len(public) == 0 {
		t.Fatalf("found no public package in %s", tr.name)
	}
	return public
}

func TestAliasIsNoBreakAndHidesNone(t *testing.T) {
	const (
		node    = "type Node struct{ Name string; n int }\nfunc (*Node) Addr() string { return \"\" }\n"
		uses    = "func Local() *Node { return nil }\nfunc All() iter.Seq[Node] { return nil }\n"
		defined = "package memberlist\nimport \"iter\"\n" + node + uses
		aliased = "package memberlist\nimport (\"iter\"; \"" + project + "/internal/table\")\ntype Node = table.Node\n" + uses
		table   = "package table\n" + node
		dropin  = "package dropin\nimport \"" + project + "\"\ntype Node = memberlist.Node\nvar Local = memberlist.Local\n"
	)
	sample := func(t *testing.T, root, table, dropin string) *tree {
		dir := t.TempDir()
		writeFile(t, dir, "go.mod", "module "+project+"\ngo 1.26\n")
		writeFile(t, dir, "root.go", root)
		writeFile(t, dir, "internal/table/table.go", table)
		if dropin != "" {
			writeFile(t, dir, "dropin/dropin.go", dropin)
		}
		return newTree("sample", dir)
	}
	change := func(text, from, to string) string { return strings.Replace(text, from, to, 1) }
	befores := []*tree{sample(t, defined, "package table", dropin), sample(t, aliased, table, dropin)}
	for _, c := range []struct{ name, root, table, dropin, want string }{
		{"moved", aliased, table, dropin, ""},
		{"moved back", defined, "package table", dropin, ""},
		{"moved and renamed", change(aliased, "table.Node", "table.Row"), strings.ReplaceAll(table, "Node", "Row"), dropin, ""},
		{"field added", aliased, change(table, "n int", "Port int"), dropin, ""},
		{"field removed", aliased, change(table, "Name string;", ""), dropin, "Node.Name: removed"},
		{"method removed", aliased, change(table, "Addr", "addr"), dropin, "Node).Addr: removed"},
		{"not comparable", aliased, change(table, "n int", "n []int"), dropin, "old is comparable, new is not"},
		{"type argument", change(aliased, "Seq[Node]", "Seq[*Node]"), table, dropin, "memberlist.All: changed"},
		{"alias of another type", aliased, table, change(dropin, "Node = ", "Node "), "dropin.Node: changed"},
		{"package removed", aliased, table, "", "package memberlist/dropin: removed"},
	} {
		t.Run(c.name, func(t *testing.T) {
			after := sample(t, c.root, c.table, c.dropin)
			for _, before := range befores {
				got := strings.Join(api.Breaks(before.api(t), after.api(t)), "\n")
				if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
					t.Errorf("the breaks are %q, want %q", got, c.want)
				}
			}
		})
	}
}
