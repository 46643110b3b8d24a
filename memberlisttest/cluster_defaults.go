package memberlisttest

import (
	"go/build"
	"os"
	"runtime/debug"
	"slices"
	"strings"
	"sync"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/testprocess"
)

const module = "github.com/swimguard/memberlist"

// newConfig returns the settings that the program under test gets from its own DefaultLANConfig,
// and from real sockets.
func newConfig() *memberlist.Config {
	conf := memberlist.DefaultLANConfig()
	conf.Wires = swim.DefaultWires
	if usesDropIn() {
		conf.UseDropInDefaults()
	}
	return conf
}

// packageDir is where go test starts the program. A test may change the directory later.
var packageDir, _ = os.Getwd()

// usesDropIn reports whether the package under test gets its Config from a drop-in module. A
// program that has changed its own imports can contain one too, for the sake of a dependency.
var usesDropIn = sync.OnceValue(func() bool {
	info, _ := debug.ReadBuildInfo()
	return testprocess.DropInLinked.Load() && !hasChangedImports(packageDir, buildTags(info)...)
})

// buildTags returns the values of the flag -tags in info, which may be nil.
func buildTags(info *debug.BuildInfo) []string {
	if info == nil {
		return nil
	}
	for _, setting := range info.Settings {
		if setting.Key == "-tags" {
			return strings.Split(setting.Value, ",")
		}
	}
	return nil
}

// hasChangedImports reports whether the package in dir imports this library only by its own paths.
func hasChangedImports(dir string, tags ...string) bool {
	source := build.Default
	source.BuildTags = tags
	pkg, _ := source.ImportDir(dir, 0) // without its source, a package has no imports
	changed := false
	for _, path := range slices.Concat(pkg.Imports, pkg.TestImports, pkg.XTestImports) {
		switch path {
		case "github.com/hashicorp/memberlist", "github.com/hashicorp/serf/serf":
			return false
		case module + "/dropin", module + "/dropin/serf/serf":
			return false
		case module, module + "/serf":
			changed = true
		}
	}
	return changed
}

// logDefaults says which defaults the members get, in a program that has two sets.
func (c *Cluster[M]) logDefaults() {
	c.t.Helper()
	switch {
	case usesDropIn():
		c.t.Logf("memberlisttest: the members have the defaults of the drop-in modules")
	case testprocess.DropInLinked.Load():
		c.t.Logf("memberlisttest: the members have the defaults of %s, which this package imports; "+
			"for those of the drop-in modules, import HashiCorp's path", module)
	}
}
