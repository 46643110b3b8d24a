package promises

import (
	"slices"
	"strings"
	"testing"

	"golang.org/x/exp/apidiff"
)

func TestExportedNamesStay(t *testing.T) {
	eachRelease(t, func(t *testing.T, release *tree) {
		for _, message := range apiBreaks(t, release, today) {
			t.Error(message)
		}
	})
}

// A module that the older releases lack is compared from the first release that has it.
func TestEachReleasedModuleIsCompared(t *testing.T) {
	for _, module := range []string{"", "/dropin", "/dropin/serf/serf", "/promcollector", "/quictransport", "/view"} {
		found := func(s *source) bool { return s.pkg.Path() == project+module && isPublic(s.pkg) }
		if !slices.ContainsFunc(today.packages(t), found) {
			t.Errorf("the names of %s are not compared", project+module)
		}
	}
}

// apiBreaks returns the changes between two trees that can break a program.
func apiBreaks(t *testing.T, before, after *tree) (breaks []string) {
	old := flatten(before.packages(t))
	if old.Scope().Len() == 0 {
		t.Fatalf("found no exported name in %s", before.name)
	}
	for _, s := range before.packages(t) {
		stays := func(now *source) bool { return now.pkg.Path() == s.pkg.Path() && isPublic(now.pkg) }
		if isPublic(s.pkg) && !slices.ContainsFunc(after.packages(t), stays) {
			breaks = append(breaks, "package "+shortPath(s.pkg)+": removed")
		}
	}
	for _, change := range apidiff.Changes(old, flatten(after.packages(t))).Changes {
		if !change.Compatible {
			breaks = append(breaks, strings.NewReplacer(project+".", "", exported, "").Replace(change.Message))
		}
	}
	return breaks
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
				got := strings.Join(apiBreaks(t, before, after), "\n")
				if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
					t.Errorf("the breaks are %q, want %q", got, c.want)
				}
			}
		})
	}
}
