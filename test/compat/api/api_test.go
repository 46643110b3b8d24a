// Package api compares this library's API with that of the real hashicorp/memberlist and hashicorp/serf.
// internal/test/apicheck in the root module has what types cannot show: defaults, texts and JSON.
package api

import (
	"maps"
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
