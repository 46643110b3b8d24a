// Package api compares this library's API with that of the real hashicorp/memberlist and hashicorp/serf.
// internal/test/apicheck in the root module has what types cannot show: defaults, texts and JSON.
package api

import (
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/go/packages"

	"github.com/swimguard/memberlist/test/internal/api"

	// With these imports a change of the API ends the caching of the result.
	_ "github.com/swimguard/memberlist"
	_ "github.com/swimguard/memberlist/serf"
)

const (
	top  = "../../.."
	ours = "github.com/swimguard/memberlist"
)

// load takes the folder of a module, and the import paths of memberlist, serf and coordinate there.
func load(t *testing.T, module string, paths ...string) api.API {
	t.Helper()
	loaded, err := packages.Load(&packages.Config{Mode: packages.NeedName | packages.NeedTypes, Dir: module}, paths...)
	if err != nil || packages.PrintErrors(loaded) > 0 || len(loaded) != len(paths) {
		t.Fatalf("cannot load %v: %v", paths, err)
	}
	all := api.API{}
	for _, p := range loaded {
		all[p.Name] = p.Types
	}
	return all
}

func originals(t *testing.T) api.API {
	return load(t, ".", "github.com/hashicorp/memberlist", "github.com/hashicorp/serf/serf", "github.com/hashicorp/serf/coordinate")
}

func library(t *testing.T) api.API { return load(t, top, ours, ours+"/serf", ours+"/serf/coordinate") }

func TestEveryNameOfTheOriginalsKeepsItsType(t *testing.T) {
	dropin := load(t, top+"/dropin", ours+"/dropin")
	maps.Copy(dropin, load(t, top+"/dropin/serf", ours+"/dropin/serf/serf", ours+"/dropin/serf/coordinate"))
	want := originals(t)
	for way, got := range map[string]api.API{"new import paths": library(t), "replaced modules": dropin} {
		for _, message := range api.Breaks(want, got) {
			t.Errorf("with %s: %s", way, message)
		}
	}
}

// The files in testdata list every addition with its reason. Nothing may be exported by accident, because it could not
// be removed later.
func TestAdditionsToTheAPIAreReviewed(t *testing.T) {
	theirs, ours := originals(t), library(t)
	for pkg, list := range map[string]string{
		"memberlist": "testdata/additions.txt",
		"serf":       "testdata/additions_serf.txt",
		"coordinate": "testdata/additions_coordinate.txt",
	} {
		reviewed, original := readReviewed(t, list), api.Names(theirs[pkg])
		for _, name := range api.Names(ours[pkg]) {
			if slices.Contains(original, name) {
				continue
			}
			if !reviewed[name] {
				t.Errorf("%s is exported and not in %s", name, list)
			}
			delete(reviewed, name)
		}
		for _, name := range slices.Sorted(maps.Keys(reviewed)) {
			t.Errorf("%s is in %s, and is no addition", name, list)
		}
	}
}

func readReviewed(t *testing.T, list string) map[string]bool {
	t.Helper()
	text, err := os.ReadFile(list)
	if err != nil {
		t.Fatal(err)
	}
	reviewed := map[string]bool{}
	for line := range strings.Lines(string(text)) {
		name, _, hasReason := strings.Cut(strings.TrimSpace(line), " ")
		switch {
		case name == "" || name == "#":
		case !hasReason:
			t.Errorf("%s: no reason given", name)
		case reviewed[name]:
			t.Errorf("%s: listed twice", name)
		default:
			reviewed[name] = true
		}
	}
	return reviewed
}
