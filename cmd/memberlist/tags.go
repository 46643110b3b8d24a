package main

import (
	"cmp"
	"flag"
	"time"

	"github.com/swimguard/memberlist/cmd/memberlist/internal/agent"
	"github.com/swimguard/memberlist/cmd/memberlist/internal/option"
)

var tagsSubcommand = subcommand{
	name: "tags", summary: "show or change the agent's tags", timeout: time.Minute,
	help:         "Changes the agent's tags and prints them. A change stays until the configuration\nchanges that tag. Without -tags-file, a restart undoes it too.",
	extraArgHint: "; use -set KEY=VALUE or -delete KEY",
	define: func(fs *flag.FlagSet) action {
		var r agent.TagsRequest
		fs.Var(&r.Set, "set", "add or change a tag: `key=value`; may be repeated")
		fs.Var((*option.Repeated)(&r.Delete), "delete", "delete the tag with this `key`; may be repeated")
		return func(c *client, _ []string) error {
			tags, err := call[agent.Tags](c, "POST /v1/agent/tags", r)
			if err == nil && !c.printedJSON(tags) {
				c.say("%s", cmp.Or(tags.String(), "no tags"))
			}
			return err
		}
	},
}
