package version

import (
	"runtime/debug"
	"testing"
)

func TestVersionIsThatOfTheLibraryAlsoInAnotherProgram(t *testing.T) {
	program, other := debug.Module{Path: "example.org/program", Version: "v9.0.0"}, &debug.Module{Path: "example.org/other", Version: "v8.0.0"}
	for want, info := range map[string]*debug.BuildInfo{
		"":       nil,
		"v0.2.0": {Main: debug.Module{Path: module, Version: "v0.2.0"}, Deps: []*debug.Module{other}},
		"v0.3.0": {Main: program, Deps: []*debug.Module{other, {Path: module, Version: "v0.3.0"}}},
		"v0.4.0": {Main: program, Deps: []*debug.Module{{Path: module, Version: "v0.3.0", Replace: &debug.Module{Version: "v0.4.0"}}}},
	} {
		if got := recorded(info); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
