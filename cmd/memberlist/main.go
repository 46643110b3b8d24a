// Command memberlist runs a member of a cluster, and tells what is broken in the network.
//
//	memberlist demo     run a cluster on loopback and watch joins, an event, a query and a crash
//	memberlist agent    run one member: it prints events and leaves on SIGTERM
//	memberlist members  ask the agent on this host; so do rtt, map, explain, watch and others
//	memberlist help     list all subcommands
//
// The exit status is 0 on success, 1 if something failed, 2 if the command line is wrong, 3 if
// no agent answers, and 4 if the answer is "no". The [command reference] has examples.
//
// Called by the name serf, through a link, the command has the [subcommands of Serf] instead.
//
// [command reference]: https://github.com/swimguard/memberlist/blob/main/docs/command.md
// [subcommands of Serf]: https://github.com/swimguard/memberlist/blob/main/docs/serf.md
package main

import (
	"cmp"
	"flag"
	"fmt"
	"io"
	"math"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/swimguard/memberlist/cmd/memberlist/internal/display"
	"github.com/swimguard/memberlist/cmd/memberlist/internal/serfcli"
)

// streams are the standard streams of the process or of a test.
type streams struct {
	in        io.Reader
	out, err  io.Writer
	transport http.RoundTripper // for requests to the agent; nil means the real network
}

// subcommands is a function because help and completion use it, which would make a variable's
// initialization cyclic.
func subcommands() []subcommand {
	return []subcommand{
		demoSubcommand, agentSubcommand, membersSubcommand, rttSubcommand, mapSubcommand, explainSubcommand, watchSubcommand, infoSubcommand, viewSubcommand,
		eventSubcommand, querySubcommand, tagsSubcommand, joinSubcommand, leaveSubcommand, reloadSubcommand, forgetSubcommand, keysSubcommand, keygenSubcommand, identitySubcommand, authoritySubcommand,
		debugSubcommand, adviseSubcommand, simulateSubcommand, completionSubcommand(), versionSubcommand,
		{name: "help", summary: "explain a subcommand: memberlist help SUBCOMMAND", args: "[SUBCOMMAND]", help: "Lists the subcommands, or explains one.", most: math.MaxInt, noJSON: true,
			define: func(*flag.FlagSet) action { return help }},
	}
}

func main() {
	std := streams{in: os.Stdin, out: os.Stdout, err: os.Stderr}
	if isSerf(os.Args[0]) {
		os.Exit(serfcli.Run(os.Args[1:], std.out, std.err, func(args []string) int { return serfAgent(args, std) }))
	}
	os.Exit(run(os.Args[1:], std))
}

// isSerf reports whether the command was invoked under the name serf. It ignores case, as Windows
// does in file names.
func isSerf(path string) bool {
	return strings.TrimSuffix(strings.ToLower(filepath.Base(path)), ".exe") == "serf"
}

// run runs the command line and returns the exit status.
func run(args []string, std streams) int {
	if len(args) == 0 {
		usage(std.err)
		return exitUsage
	}
	v, err := findSubcommand(args[0])
	if err != nil {
		return report("", err, std)
	}
	out := &checkedWriter{Writer: std.out}
	if v.name != "agent" { // an agent must not fail because its output cannot be written
		std.out = out
	}
	err = v.run(args[1:], std)
	return report(v.name, cmp.Or(err, out.err), std)
}

var subcommandAliases = map[string]string{
	"-h": "help", "-help": "help", "--help": "help", "-version": "version", "--version": "version", "force-leave": "forget",
}

// subcommandsMeant maps other tools' subcommands to ours, where the nearest spelling would be a
// wrong hint.
var subcommandsMeant = map[string]string{"status": "info", "list": "members", "ping": "rtt", "monitor": "watch", "start": "agent", "stop": "leave"}

func findSubcommand(name string) (subcommand, error) {
	if i := slices.Index(subcommandNames(), cmp.Or(subcommandAliases[name], name)); i >= 0 {
		return subcommands()[i], nil
	} else if strings.HasPrefix(name, "-") {
		return subcommand{}, usagef("unknown subcommand %q; flags go after the subcommand", name)
	}
	return subcommand{}, usagef("unknown subcommand %q%s", name, display.Hint("%q", cmp.Or(subcommandsMeant[name], name), subcommandNames()))
}

func subcommandNames() (names []string) {
	for _, v := range subcommands() {
		names = append(names, v.name)
	}
	return names
}

func usage(w io.Writer) {
	fmt.Fprint(w, "Usage: memberlist SUBCOMMAND [flags]\n\n")
	for _, v := range subcommands() {
		fmt.Fprintf(w, "  %-11s %s\n", v.name, v.summary)
	}
	fmt.Fprint(w, "\nStart with: memberlist demo\n")
}

func help(c *client, args []string) error {
	if len(args) == 0 {
		usage(c.out)
		return nil
	}
	v, err := findSubcommand(args[0])
	if err == nil {
		v.usage(c.out)
	}
	return err
}
