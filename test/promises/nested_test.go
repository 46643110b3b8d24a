package promises

import (
	"path/filepath"
	"testing"
)

var nestedModules = []string{"dropin", "dropin/serf", "promcollector", "quictransport", "view"}

// Users update one module at a time, and the nested modules import internal packages of the library.
func TestReleasedModulesCompileWithTodaysLibrary(t *testing.T) {
	release := theRelease(t)
	for _, module := range nestedModules {
		t.Run(module, func(t *testing.T) {
			dir, tmp := filepath.Join(release.dir, module), t.TempDir()
			modfile := writeFile(t, tmp, "go.mod", readFile(t, dir, "go.mod"))
			writeFile(t, tmp, "go.sum", readFile(t, dir, "go.sum")+readFile(t, today.dir, module+"/go.sum"))
			_, err := output(command(t.Context(), dir, "go", "mod", "edit", "-replace", project+"="+today.dir, modfile))
			must(t, err)
			_, err = output(command(t.Context(), dir, "go", "build", "-buildvcs=false", "-mod=mod", "-modfile", modfile, "./..."))
			must(t, err)
		})
	}
}
