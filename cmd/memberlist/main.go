// Command memberlist runs a member of a cluster, and tells what is broken in the network.
//
//	memberlist demo     run a cluster on loopback and watch joins, an event, a query and a crash
//	memberlist agent    run one member: it prints events and leaves on SIGTERM
//	memberlist members  ask the agent on this host; so do rtt, map, explain, watch and others
//	memberlist help     list all verbs
//
// The exit status is 0 on success, 1 if something failed, 2 if the command line is wrong, 3 if
// no agent answers, and 4 if the answer is "no". docs/command.md has an example of each verb.
package main

import (
	"cmp"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"

	"github.com/swimguard/memberlist/cmd/memberlist/internal/agent"
	"github.com/swimguard/memberlist/internal/human"
)

// streams are the standard streams of the process or of a test.
type streams struct {
	in        io.Reader
	out, err  io.Writer
	transport http.RoundTripper // to the agent; nil: the network
}

// verb is a subcommand.
type verb struct {
	name, summary string
	run           func(args []string, std streams) int // returns the exit status
	usage         func(w io.Writer)                    // nil: help prints only the summary
	flags         func() *flag.FlagSet                 // for completion; nil: it has none
}

// verbs is a function because the help verb lists itself.
func verbs() []verb {
	return []verb{
		{"demo", "run a real cluster on loopback and watch it work", demoCommand, demoUsage, new(demoOptions).flags},
		{"agent", "run one member until it is told to stop", agentCommand, agentUsage, new(agent.Options).Flags},
		membersVerb.verb(),
		rttVerb.verb(),
		mapVerb.verb(),
		explainVerb.verb(),
		watchVerb.verb(),
		infoVerb.verb(),
		eventVerb.verb(),
		queryVerb.verb(),
		tagsVerb.verb(),
		joinVerb.verb(),
		leaveVerb.verb(),
		forgetVerb.verb(),
		keysVerb.verb(),
		{"keygen", "print a new encryption key", keygenCommand, nil, keygenFlags},
		{"identity", "print the public key of a member or an authority", identityCommand, identityUsage, nil},
		{"authority", "sign the certificate of a member", authorityCommand, authorityUsage, new(authorityOptions).flags},
		debugVerb.verb(),
		adviseVerb.verb(),
		simulateVerb.verb(),
		{"completion", "print the completion script for bash, zsh or fish", completionCommand, completionUsage, nil},
		{"version", "print version information", versionCommand, nil, nil},
		{"help", "explain a verb: memberlist help VERB", helpCommand, nil, nil},
	}
}

func main() {
	os.Exit(run(os.Args[1:], streams{in: os.Stdin, out: os.Stdout, err: os.Stderr}))
}

// run runs the command line and returns the exit status.
func run(args []string, std streams) int {
	if len(args) == 0 {
		usage(std.err)
		return exitUsage
	}
	v, ok := findVerb(args[0])
	if !ok {
		return unknownVerb(args[0], std)
	}
	if v.name == "agent" { // a member does not depend on its output
		return v.run(args[1:], std)
	}
	out := &checkedWriter{Writer: std.out}
	std.out = out
	if status := v.run(args[1:], std); status != exitOK {
		return status
	}
	return report(v.name, out.err, std)
}

var verbAliases = map[string]string{
	"-h": "help", "-help": "help", "--help": "help", "-version": "version", "--version": "version", "force-leave": "forget",
}

func findVerb(name string) (verb, bool) {
	if i := slices.Index(verbNames(), cmp.Or(verbAliases[name], name)); i >= 0 {
		return verbs()[i], true
	}
	return verb{}, false
}

func verbNames() (names []string) {
	for _, v := range verbs() {
		names = append(names, v.name)
	}
	return names
}

// verbsMeant has words of other tools, for which the nearest spelling would be a wrong hint.
var verbsMeant = map[string]string{"status": "info", "list": "members", "ping": "rtt", "monitor": "watch", "start": "agent", "stop": "leave"}

func unknownVerb(name string, std streams) int {
	hint := fmt.Sprintf("the nearest is %q", cmp.Or(verbsMeant[name], human.Nearest(name, verbNames())))
	if strings.HasPrefix(name, "-") {
		hint = "flags stand behind the verb"
	}
	fmt.Fprintf(std.err, "memberlist: unknown verb %q; %s\nSee: memberlist help\n", name, hint)
	return exitUsage
}

func usage(w io.Writer) {
	fmt.Fprintln(w, "Usage: memberlist VERB [flags]")
	fmt.Fprintln(w)
	for _, v := range verbs() {
		fmt.Fprintf(w, "  %-11s %s\n", v.name, v.summary)
	}
	fmt.Fprintln(w)
	fmt.Fprintln(w, "Start with: memberlist demo")
}

func helpCommand(args []string, std streams) int {
	if len(args) == 0 {
		usage(std.out)
		return exitOK
	}
	switch v, ok := findVerb(args[0]); {
	case !ok:
		return unknownVerb(args[0], std)
	case v.usage == nil:
		fmt.Fprintf(std.out, "memberlist %s: %s\n", v.name, v.summary)
	default:
		v.usage(std.out)
	}
	return exitOK
}
