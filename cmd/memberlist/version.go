package main

import (
	"flag"
	"runtime"
	"runtime/debug"

	"github.com/swimguard/memberlist"
)

var versionVerb = verb{
	name: "version", summary: "print version information", help: "Prints the versions of this program, of Go and of the protocol.",
	define: func(*flag.FlagSet) action {
		return func(c *client, _ []string) error {
			platform, oldest, newest := runtime.GOOS+"/"+runtime.GOARCH, memberlist.ProtocolVersionMin, memberlist.ProtocolVersionMax
			if !c.printedJSON(map[string]any{"version": buildVersion(), "go": runtime.Version(), "platform": platform, "protocol_min": oldest, "protocol_max": newest}) {
				c.say("memberlist %s (%s, %s)", buildVersion(), runtime.Version(), platform)
				c.say("protocol versions %d to %d", oldest, newest)
			}
			return nil
		}
	},
}

// buildVersion returns the version of the module from which this binary was built. Builds
// without version control information have none.
func buildVersion() string {
	info, ok := debug.ReadBuildInfo()
	if !ok || info.Main.Version == "" {
		return "(unknown version)"
	}
	return info.Main.Version
}
