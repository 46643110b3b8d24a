// Package version tells which version of this module a program contains.
package version

import (
	"cmp"
	"runtime/debug"
	"sync"
)

const module = "github.com/swimguard/memberlist"

// stamp is set with the linker flag -X when packages and images are built, because their source may
// lack the git metadata.
var stamp string

// String returns the version, such as v0.2.0.
var String = sync.OnceValue(func() string {
	info, _ := debug.ReadBuildInfo()
	return cmp.Or(stamp, recorded(info), "(unknown version)")
})

// recorded returns this module's version from the build info, or "". info may be nil.
func recorded(info *debug.BuildInfo) string {
	if info == nil {
		return ""
	}
	for _, m := range info.Deps {
		if m.Path == module {
			return cmp.Or(m.Replace, m).Version
		}
	}
	return info.Main.Version
}
