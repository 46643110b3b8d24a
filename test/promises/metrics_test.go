package promises

import (
	"fmt"
	"go/ast"
	"go/types"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// listProgram prints the names in the list of metrics of the package %q.
const listProgram = `package main

import (
	"fmt"
	list %q
)

func main() {
	for _, m := range list.All {
		fmt.Println(m.Name)
	}
}
`

// metrics returns the names that the tree reports to go-metrics. They come from the variable All of type []*Metric, in
// whichever package has it, and from keys that are written as []string{"memberlist", "udp", "sent"}.
func (tr *tree) metrics(t *testing.T) []string {
	var names []string
	for _, s := range tr.packages(t) {
		if all, ok := s.pkg.Scope().Lookup("All").(*types.Var); ok && strings.HasSuffix(all.Type().String(), ".Metric") {
			names = append(names, strings.Fields(tr.runProgram(t, s.dir, fmt.Sprintf(listProgram, s.pkg.Path())))...)
		}
		for e, typed := range s.info.Types {
			if literal, ok := e.(*ast.CompositeLit); ok && len(literal.Elts) > 1 && typed.Type.String() == "[]string" {
				var key []string
				for _, part := range literal.Elts {
					key = append(key, s.text(part))
				}
				if (key[0] == "memberlist" || key[0] == "serf") && !slices.Contains(key, "") {
					names = append(names, strings.Join(key, "."))
				}
			}
		}
	}
	if !slices.Contains(names, "memberlist.udp.sent") {
		t.Fatalf("found no list of metrics in %s that has memberlist.udp.sent, only %q", tr.name, names)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

var typeLine = regexp.MustCompile(`(?m)^# TYPE (\S+) (\S+)$`)

// families returns the type of each family on /metrics of a new agent.
func (tr *tree) families(t *testing.T) map[string]string {
	families := map[string]string{}
	for _, m := range typeLine.FindAllStringSubmatch(tr.start(t, "", "a", "-map", "always").call(t, "GET /metrics", ""), -1) {
		families[m[1]] = m[2]
	}
	if len(families) == 0 {
		t.Fatalf("found no family on /metrics of %s", tr.name)
	}
	return families
}

func TestMetricsStay(t *testing.T) {
	now := today.metrics(t)
	release := theRelease(t)
	names := release.metrics(t)
	t.Logf("%d names for go-metrics", len(names))
	for _, name := range names {
		if !slices.Contains(now, name) {
			broken(t, name, "the metric %s is gone", name)
		}
	}
	// A member that is alone has nothing to report, so both agents show the families that begin at 0.
	want, got := release.families(t), today.families(t)
	t.Logf("%d families on /metrics", len(want))
	for _, name := range slices.Sorted(maps.Keys(want)) {
		if got[name] != want[name] {
			broken(t, name, "/metrics has no %s %s", want[name], name)
		}
	}
}
