package main

import (
	"cmp"
	"flag"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/swimguard/memberlist/cmd/memberlist/internal/display"
	"github.com/swimguard/memberlist/internal/human"
	"github.com/swimguard/memberlist/status"
	"github.com/swimguard/memberlist/status/viewstatus"
)

var viewSubcommand = subcommand{
	name: "view", summary: "show the agreed view, leader and voters of a program's group", args: "[owner KEY | found]",
	most: 2, timeout: 30 * time.Second, // "view found" waits for other members
	help: `Shows what a member knows about its group of the module view. An agent runs no group,
so -agent must be the URL of a program that sets status.Options.View.

  owner KEY  prints the owner of a key; the empty key is the leadership
  found      bootstraps a new epoch when the quorum is lost for good; needs the HTTP token

The exit status is 4 if the member has no lease, for owner if the key has none, and
for found if nothing was bootstrapped.`,
	define: func(fs *flag.FlagSet) action {
		yes := fs.Bool("yes", false, "for found: the missing voters are down, and not only cut off")
		return func(c *client, args []string) error {
			show := c.showView
			switch {
			case slices.Equal(args, []string{"found"}):
				show = func() error { return c.foundEpoch(*yes) }
			case *yes:
				return usagef("-yes is only for found")
			case len(args) == 2 && args[0] == "owner":
				show = func() error { return c.showOwner(args[1]) }
			case len(args) > 0:
				return usagef("give no argument, or owner with one KEY, or found")
			}
			// Replace connect's error, because its advice to start an agent would not help here.
			if err := c.connect(); err != nil {
				return exitError{exitNoAgent, "an agent runs no group; give -agent the URL of a program that sets status.Options.View, such as http://127.0.0.1:8080/memberlist/"}
			}
			return show()
		}
	},
}

func (c *client) showView() error {
	s, err := call[viewstatus.Status](c, "GET /v1/view", nil)
	if err == nil && !c.printedJSON(s) {
		c.printView(s)
		c.printChanges(s)
	}
	return cmp.Or(err, noIf(s.LeaseLeft <= 0))
}

func (c *client) printView(group viewstatus.Status) {
	view := "none yet"
	lease := "none: " + group.NoLease
	voters := "none known"
	if group.Number > 0 {
		view = fmt.Sprintf("%d of epoch %d, %s, %s", group.Number, group.Epoch, display.Count(group.Members, "member"), leaderText(group.Leader))
	} else if group.Epoch > 0 {
		view += fmt.Sprintf(" in epoch %d", group.Epoch)
	}
	if group.LeaseLeft > 0 {
		lease = human.Duration(group.LeaseLeft) + " of " + human.Duration(group.Lease) + " left"
	}
	if reached := count(len(group.Voters)-len(missingVoters(group)), len(group.Voters)); group.Spare < 0 {
		voters = reached + " in reach, which is no majority"
	} else if len(group.Voters) > 0 {
		voters = fmt.Sprintf("%s in reach, %d more may fail", reached, group.Spare)
	}
	if group.Standby {
		group.Role += ", on standby"
	}
	rows := [][]string{{"member", fmt.Sprintf("%s (%s)", human.Name(group.Name), group.Role)}, {"view", view}, {"lease", lease}, {"voters", voters}}
	for _, v := range group.Voters {
		zone := noValue
		state := isOrNot(v.InReach, "in reach")
		if v.Zone != "" {
			zone = "zone " + human.Name(v.Zone)
		}
		if v.Coordinator {
			state += ", coordinator"
		}
		rows = append(rows, []string{"", human.Name(v.Name), zone, state})
	}
	display.Table(c.out, rows)
	if group.LeaseLeft > 0 && group.Leader == "" {
		c.say("warning: all members are on standby, so no job runs")
	}
	if group.Exposed != "" {
		c.say("warning: two leaders are possible: %s", group.Exposed)
	}
	if group.StoreError != "" {
		c.say("warning: this member cannot write its state, and does not vote: %s", group.StoreError)
	}
	if group.RosterError != "" {
		c.say("warning: the group cannot recover from a lost quorum: %s", group.RosterError)
	}
	if group.Idle > 0 {
		c.say("warning: no member runs the jobs of %s, because Own or Lead has returned here: %q", display.Count(group.Idle, "key"), group.IdleKeys)
	}
	if group.Overdue > 0 {
		c.say("warning: %s outlasted Drain, and may run twice: %q", display.Count(group.Overdue, "cancelled job"), group.OverdueKeys)
	} else if group.Draining > 0 {
		c.say("draining: %s", display.Count(group.Draining, "cancelled job"))
	}
}

func leaderText(name string) string {
	if name == "" {
		return "no leader"
	}
	return "leader " + human.Name(name)
}

func (c *client) printChanges(s viewstatus.Status) {
	for _, change := range s.Changes {
		text := fmt.Sprint("view ", change.Number)
		if change.Epoch != s.Epoch {
			text += " of an earlier epoch"
		}
		text += ", " + leaderText(change.Leader)
		add := func(reason string, names []string) {
			if len(names) > 0 {
				text += "; " + human.Names(names) + " " + reason
			}
		}
		add("failed", change.Failed)
		add("left", change.Left)
		add("joined", change.Joined)
		add("on standby", change.Standby)
		add("active", change.Active)
		c.say("%s  %s", change.Time.Format(time.DateTime), text)
	}
}

// missingVoters returns the names of the unreachable voters, quoted for printing.
func missingVoters(s viewstatus.Status) (names []string) {
	for _, v := range s.Voters {
		if !v.InReach {
			names = append(names, human.Name(v.Name))
		}
	}
	return names
}

func (c *client) showOwner(key string) error {
	o, err := call[status.KeyOwners](c, "GET /v1/view/owners?key="+url.QueryEscape(key), nil)
	if err != nil {
		return err
	}
	if !c.printedJSON(o) && len(o.Owners) > 0 {
		c.say("%s", human.Name(o.Owners[0]))
	}
	if len(o.Owners) == 0 && o.NoLease == "" {
		return exitError{exitNo, "no member owns keys, because all are on standby"}
	} else if len(o.Owners) == 0 {
		return exitError{exitNo, "this member has no view: " + o.NoLease}
	} else if o.NoLease != "" {
		return exitError{exitNo, "the owner may have changed, because this member has no lease: " + o.NoLease}
	}
	return nil
}

func (c *client) foundEpoch(yes bool) error {
	s, err := call[viewstatus.Status](c, "GET /v1/view", nil)
	if err != nil {
		return err
	} else if s.LeaseLeft > 0 {
		return exitError{exitNo, human.Name(s.Name) + " has a lease, so its group works and needs no new epoch"}
	}
	if !c.json { // print every name, because the operator must check that each voter is down
		c.say("missing voters: %s", cmp.Or(strings.Join(missingVoters(s), ", "), "none that this member knows"))
	}
	if !yes {
		c.printedJSON(s)
		return exitError{exitNo, "if voters still run behind a partition, a new epoch makes two leaders; make sure that they are down and never start with their old Dir, then add -yes"}
	}
	s, err = call[viewstatus.Status](c, "POST /v1/view/found", nil)
	if err == nil && !c.printedJSON(s) {
		c.say(`%s has founded a new epoch; "memberlist view" shows when it has a lease`, human.Name(s.Name))
	}
	return err
}
