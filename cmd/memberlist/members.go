package main

import (
	"cmp"
	"flag"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/swimguard/memberlist/cmd/memberlist/internal/agent"
	"github.com/swimguard/memberlist/cmd/memberlist/internal/display"
	"github.com/swimguard/memberlist/cmd/memberlist/internal/option"
	"github.com/swimguard/memberlist/cmd/memberlist/internal/serfcli"
	"github.com/swimguard/memberlist/internal/human"
	"github.com/swimguard/memberlist/status"
)

var memberStates = []string{"alive", "suspect", "failed", "left"}

// memberOrders implements -sort, with the worst or newest member first. The agent already sorts by
// name.
var memberOrders = map[string]func(a, b status.Member) int{
	"name":  func(a, b status.Member) int { return 0 },
	"rtt":   func(a, b status.Member) int { return cmp.Compare(b.RTT, a.RTT) },
	"loss":  func(a, b status.Member) int { return cmp.Compare(b.Loss, a.Loss) },
	"since": func(a, b status.Member) int { return b.Since.Compare(a.Since) },
}

var membersSubcommand = subcommand{
	name: "members", summary: "list the members with state, round trip, loss and tags", timeout: defaultTimeout,
	help:         "Lists the members, also those that have failed or left in the last 24 hours.\nRTT and LOSS come from the agent's own last probes of each member.",
	extraArgHint: "; filter with -name, -state or -tag",
	define: func(fs *flag.FlagSet) action {
		var filter memberFilter
		filter.addFlags(fs)
		var order, format string
		var expect int
		option.Choice(fs, &format, "format", "json prints one object for all members, as Serf does", "text", "json")
		option.Choice(fs, &order, "sort", "the order, with the worst or newest first", "name", "rtt", "loss", "since")
		option.Number(fs, &expect, "expect", 0, 0, option.Any, "exit with status 4 unless this `number` of the listed members is alive")
		onlyNames := fs.Bool("names", false, "print only the names")
		return func(c *client, _ []string) error {
			if c.json && *onlyNames {
				return usagef("-names and -json exclude each other")
			} else if format == "json" && (c.json || *onlyNames) {
				return usagef("-format=json excludes -names and -json")
			}
			members, err := call[[]status.Member](c, "GET /v1/members", nil)
			if err != nil {
				return err
			}
			members = filter.apply(members, c.err)
			slices.SortStableFunc(members, memberOrders[order])
			states := map[string]int{}
			for _, m := range members {
				states[m.State]++
				if !c.printedJSON(m) && *onlyNames {
					c.say("%s", asArgument(m.Name))
				}
			}
			if format == "json" {
				serfcli.PrintMembers(c.out, asSerfMembers(members))
			} else if !c.json && !*onlyNames {
				c.printMembers(members, states)
			}
			if states["alive"] < expect {
				return exitError{exitNo, fmt.Sprintf("%d of %d expected members are alive", states["alive"], expect)}
			}
			return nil
		}
	},
}

// asArgument quotes a member name so that it is one command-line word and cannot look like a flag.
func asArgument(name string) string {
	if strings.HasPrefix(name, "-") {
		name = strconv.Quote(name)
	} else {
		name = human.Name(name)
	}
	return strings.ReplaceAll(name, " ", `\x20`)
}

func asSerfMembers(members []status.Member) (all []serfcli.Member) {
	for _, m := range members {
		addr, _ := netip.ParseAddrPort(m.Addr)
		all = append(all, serfcli.Member{Name: m.Name, Addr: m.Addr, Port: addr.Port(), Tags: m.Tags, Status: serfStatus(m)})
	}
	return all
}

func (c *client) printMembers(members []status.Member, states map[string]int) {
	if len(members) == 0 {
		c.say("no member matches")
		return
	}
	rows := [][]string{{"NAME", "ADDRESS", "STATE", "SINCE", "RTT", "LOSS", "TAGS"}}
	for _, m := range members {
		rtt := measured(m.RTT)
		loss := noValue
		tags := agent.Tags(m.Tags).String()
		if m.Self {
			rtt = "(self)"
		} else if m.Probes > 0 {
			loss = fmt.Sprintf("%s of %d", human.Percent(m.Loss), m.Probes)
		} else if m.Loss > 0 {
			loss = human.Percent(m.Loss)
		}
		if m.Meta != "" {
			tags = "meta " + strconv.Quote(m.Meta)
		}
		rows = append(rows, []string{human.Name(m.Name), m.Addr, m.State, age(m.Since), rtt, loss, tags})
	}
	display.Table(c.out, rows)
	var counts []string
	for _, state := range memberStates {
		if states[state] > 0 {
			counts = append(counts, fmt.Sprintf("%d %s", states[state], state))
		}
	}
	c.say("%s: %s", display.Count(len(members), "member"), strings.Join(counts, ", "))
}
