package main

import (
	"flag"
	"runtime"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/version"
)

var versionSubcommand = subcommand{
	name: "version", summary: "print version information", help: "Prints the versions of this program, of Go and of the protocol.",
	define: func(*flag.FlagSet) action {
		return func(c *client, _ []string) error {
			platform := runtime.GOOS + "/" + runtime.GOARCH
			oldest := memberlist.ProtocolVersionMin
			newest := memberlist.ProtocolVersionMax
			if !c.printedJSON(map[string]any{"version": version.String(), "go": runtime.Version(), "platform": platform, "protocol_min": oldest, "protocol_max": newest}) {
				c.say("memberlist %s (%s, %s)", version.String(), runtime.Version(), platform)
				c.say("protocol versions %d to %d", oldest, newest)
			}
			return nil
		}
	},
}
