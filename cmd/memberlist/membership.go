package main

import (
	"flag"
	"math"
	"time"

	"github.com/swimguard/memberlist/cmd/memberlist/internal/agent"
	"github.com/swimguard/memberlist/cmd/memberlist/internal/option"
)

var joinSubcommand = subcommand{
	name: "join", summary: "make the agent join a cluster", args: "ADDRESS...", least: 1, most: math.MaxInt, timeout: time.Minute,
	help: "Makes the agent join the members at host[:port]. It fails if none answers; the\nagent then goes on trying in the background.",
	define: func(*flag.FlagSet) action {
		return func(c *client, args []string) error {
			if err := option.RefuseSecret("ADDRESS", args...); err != nil {
				return usagef("%v", err)
			}
			return c.callAndPrint("POST /v1/agent/join", agent.JoinRequest{Addresses: args})
		}
	},
}

var leaveSubcommand = subcommand{
	name: "leave", summary: "make the agent leave the cluster and exit", timeout: time.Minute,
	help: "Makes the agent leave the cluster and exit, as SIGTERM does.",
	define: func(*flag.FlagSet) action {
		return func(c *client, _ []string) error { return c.callAndPrint("POST /v1/agent/leave", nil) }
	},
}

var forgetSubcommand = subcommand{
	name: "forget", summary: "remove a failed member (also: force-leave)", args: "MEMBER", least: 1, most: 1, timeout: time.Minute,
	help: `Tells all members that a failed member has left. They stop reconnecting to it and
reporting it. It may join again. The exit status is 4 if it still runs.
An agent with -plain tells nobody, so repeat the command on each of them.`,
	define: func(fs *flag.FlagSet) action {
		var r agent.ForgetRequest
		fs.BoolVar(&r.Prune, "prune", false, "remove it from the lists too")
		fs.BoolVar(&r.Force, "force", false, "do not check that it has failed; a member that runs and hears of it stays")
		fs.BoolVar(&r.DryRun, "dry-run", false, "check, and change nothing")
		return func(c *client, args []string) error {
			r.Member = args[0]
			return c.callAndPrint("POST /v1/agent/forget", r)
		}
	},
}

var reloadSubcommand = subcommand{
	name: "reload", summary: "reload the agent's configuration", timeout: time.Minute,
	help: "Does what SIGHUP does, and waits for the result. It names the changed settings that\nneed a restart. If the settings are wrong, nothing changes, and the exit status is 1.",
	define: func(*flag.FlagSet) action {
		return func(c *client, _ []string) error { return c.callAndPrint("POST /v1/agent/reload", nil) }
	},
}
