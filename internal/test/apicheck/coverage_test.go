package apicheck

import (
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	// Without these imports the go command would not run these tests again when the
	// packages change, because they only inspect their export data.
	_ "github.com/swimguard/memberlist"
	_ "github.com/swimguard/memberlist/serf"
)

// The files in testdata list every addition to the APIs of memberlist v0.7.0 and serf v0.11.0
// with its reason. Nothing may be exported by accident, because it could not be removed later.
func TestAdditionsToTheAPIAreReviewed(t *testing.T) {
	const module = "github.com/swimguard/memberlist"
	checkReviewed(t, module, "testdata/additions.txt", "conformance/main.go", "grafana/main.go")
	checkReviewed(t, module+"/serf", "testdata/additions_serf.txt", "serf/main.go")
	checkReviewed(t, module+"/serf/coordinate", "testdata/additions_coordinate.txt", "serf/main.go")
}

// checkReviewed checks that the file list names exactly what pkg exports and no program uses.
func checkReviewed(t *testing.T, pkg, list string, programs ...string) {
	t.Helper()
	got, err := Additions(pkg, programs...)
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(list)
	if err != nil {
		t.Fatal(err)
	}
	reviewed := make(map[string]string)
	for line := range strings.Lines(string(text)) {
		name, reason, ok := strings.Cut(strings.TrimSpace(line), " ")
		reason = strings.TrimSpace(reason)
		switch {
		case name == "" || name == "#":
		case !ok || reason == "":
			t.Errorf("%s: no reason given", name)
		case reviewed[name] != "":
			t.Errorf("%s: listed twice", name)
		default:
			reviewed[name] = reason
		}
	}
	for _, name := range got {
		if reviewed[name] == "" {
			t.Errorf("%s is exported and not in %s", name, list)
		}
		delete(reviewed, name)
	}
	for _, name := range slices.Sorted(maps.Keys(reviewed)) {
		t.Errorf("%s is in %s and not exported", name, list)
	}
}

func TestAdditionsOfEveryKindAreFound(t *testing.T) {
	got, err := Additions("github.com/swimguard/memberlist/internal/test/apicheck/testdata/sample", "testdata/sample/program/main.go")
	if err != nil {
		t.Fatal(err)
	}
	want := []string{
		"Const", "Func", "Interface", "Interface.Method", "Struct.Field", "Struct.Method", "Struct.Promoted", "Value", "Var",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
