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

// newConfig returns the Config that the program under test would have in production: the defaults
// of the module that it imports, and the crash-detection connections that real sockets have by
// default.
func newConfig() *memberlist.Config {
	conf := memberlist.DefaultLANConfig()
	conf.Wires = swim.DefaultWires
	if usesDropIn() {
		conf.UseDropInDefaults()
	}
	return conf
}

// packageDir is the folder of the package under test. It is read at startup, because a test may
// change the working directory later.
var packageDir, _ = os.Getwd()

// usesDropIn reports whether the package under test gets its Config from a drop-in module. It is
// not enough that a drop-in module is linked: the package may import this library directly, while
// only a dependency uses the drop-in.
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

// hasChangedImports reports whether the package in dir imports this library directly, and neither
// through HashiCorp's import paths nor through a drop-in module.
func hasChangedImports(dir string, tags ...string) bool {
	source := build.Default
	source.BuildTags = tags
	pkg, _ := source.ImportDir(dir, 0) // if the source is missing, pkg has no imports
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

// logDefaults logs which defaults the members get, if a drop-in module is linked and so there are
// two possible sets.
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
