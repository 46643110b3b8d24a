package main

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/swimguard/memberlist/cmd/memberlist/internal/agent"
	"github.com/swimguard/memberlist/cmd/memberlist/internal/hooks"
	"github.com/swimguard/memberlist/internal/human"
)

// Not every platform has names for these signals.
const (
	hangUp     = syscall.Signal(1)
	brokenPipe = syscall.Signal(13) // would end the member together with the program that reads its output
)

var agentVerb = verb{
	name: "agent", summary: "run one member until it is told to stop", noJSON: true,
	help: `Runs one member and prints what happens in the cluster. The other verbs talk to
it through its socket. SIGINT or SIGTERM makes it leave and exit with status 0;
a second signal ends it at once. SIGHUP reads keys, -seal, tags, handlers and
the log level anew.

  memberlist agent -name a -bind 127.0.0.1:7946 -http 127.0.0.1:7980
  memberlist agent -name b -bind 127.0.0.1:7947 -join 127.0.0.1:7946

A flag such as -key-file can also be the variable MEMBERLIST_KEY_FILE, or a key
in the JSON of -config. Flags win over variables, and these over files.

With -stdin, type:

` + agent.StdinUsage,
	define: func(fs *flag.FlagSet) action {
		new(agent.Options).AddFlags(fs) // for help, completion and CheckVariables; agent.Load parses the words again, as it does on SIGHUP
		return func(c *client, _ []string) error { return runAgent(c, fs) }
	},
}

func runAgent(c *client, fs *flag.FlagSet) error {
	o, err := agent.Load(c.words, os.LookupEnv)
	if err = cmp.Or(agent.CheckVariables(fs, os.Environ()), err); err != nil {
		return usagef("%v", err)
	}
	if o.PrintConfig {
		for _, warning := range o.HandlerWarnings() {
			fmt.Fprintln(c.err, "warning:", human.Text(warning))
		}
		rows := [][]string{{"SETTING", "VALUE", "FROM"}}
		for _, s := range o.Settings {
			rows = append(rows, []string{s.Name, cmp.Or(s.Value, noValue), s.Source})
		}
		if c.json = o.JSON; !c.printedJSON(map[string]any{"config": o.Settings}) {
			human.Table(c.out, rows)
		}
		return nil
	}
	// stop has room for two signals, because a second one ends the leaving.
	stop, reload := make(chan os.Signal, 2), make(chan os.Signal, 1)
	signal.Notify(stop, os.Interrupt, syscall.SIGTERM)
	defer signal.Stop(stop)
	signal.Notify(reload, hangUp)
	defer signal.Stop(reload)
	signal.Notify(make(chan os.Signal, 1), brokenPipe) // handlers would inherit signal.Ignore
	a, err := agent.Start(o, agent.Process{In: c.in, Out: c.out, Err: c.err, Stop: stop, Reload: reload, Version: buildVersion()})
	if err != nil {
		return err
	}
	return a.Wait()
}

// serfAgent runs "serf agent ARGS", and returns the exit status.
func serfAgent(args []string, std streams) int {
	words := []string{"agent", "-serf-rpc", "127.0.0.1:7373"}
	for i := 0; i < len(args); i++ {
		name, value, hasValue := strings.Cut(strings.TrimLeft(args[i], "-"), "=")
		own := map[string]string{"node": "-name", "rpc-addr": "-serf-rpc", "event-handler": "-on"}[name]
		if own == "" || !hasValue && i+1 == len(args) {
			words = append(words, args[i])
			continue
		} else if !hasValue {
			i++
			value = args[i]
		}
		if own == "-on" {
			value = hooks.OfSerf(value)
		}
		words = append(words, own, value)
	}
	return min(run(words, std), exitFailed)
}
