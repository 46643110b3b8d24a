package main

import (
	"cmp"
	"flag"
	"fmt"
	"net/url"
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/swimguard/memberlist/cmd/memberlist/internal/display"
	"github.com/swimguard/memberlist/cmd/memberlist/internal/option"
	"github.com/swimguard/memberlist/internal/wait"
)

// maxColumns is the largest number of columns (groups or members) of a map that is printed as text.
const maxColumns = 48

// Up to fittingMembers members get a row each by default, if they have no tags or share one group.
const fittingMembers = 16

var mapSubcommand = subcommand{
	name: "map", summary: "show latency or loss between all groups, and name what is broken", timeout: 10 * time.Second,
	help: `Shows what the probes of all members have measured: a row for each source and
a column for each target. The exit status is 4 if a fault is found. The agent
collects the probes while a client looks, so a first answer waits a few seconds
for 40 minutes of history. With many members raise -timeout.
Up to 16 members without tags, or in one group, get a row each, unless -by, -open,
-depth or -json is given.`,
	define: func(fs *flag.FlagSet) action {
		var open option.Repeated
		var by, show string
		var depth int
		var since, every time.Duration
		option.Choice(fs, &by, "by", "what a row stands for", "group", "member")
		option.Choice(fs, &show, "show", "the value in the cells", "p50", "p90", "p99", "loss")
		fs.Var(&open, "open", "give the members of this `group` their own rows; may be repeated")
		option.Number(fs, &depth, "depth", 0, 0, option.Any, "use only this `number` of the tags that make a group: 1 shows zones")
		option.Time(fs, &since, "since", 10*time.Minute, time.Second, option.Day, "look back for this `time`")
		option.Time(fs, &every, "every", 0, time.Second, option.Ever, "show the map again after each `time`")
		picture := fs.String("png", "", "write the map as a picture to this `file`")
		limited := forFlag(fs)
		return func(c *client, _ []string) error {
			if err := option.RefuseSecret("-png", *picture); err != nil {
				return usagef("%v", err)
			}
			ctx, cancel := limited()
			defer cancel()
			if _, ends := ctx.Deadline(); ends && every == 0 {
				return usagef("-for needs -every; to look further back, use -since")
			}
			fit := fittingMembers
			fs.Visit(func(given *flag.Flag) {
				if slices.Contains([]string{"by", "open", "depth", "json"}, given.Name) {
					fit = 0
				}
			})
			request := "GET /v1/map?" + url.Values{
				"by": {by}, "show": {show}, "open": open, "depth": {strconv.Itoa(depth)}, "since": {since.String()},
				"fit": {strconv.Itoa(fit)}, "cells": {"yes"}, "wait": {min(c.timeout*2/3, time.Minute).String()},
			}.Encode()
			for {
				m, err := call[mapView](c, request, nil)
				if err != nil {
					return err
				}
				// With -every, a missing group is no error, because groups may appear and
				// disappear.
				if err := m.checkOpen(open); err != nil && every == 0 {
					return err
				}
				if every > 0 && !c.json && isTerminal(c.out) {
					fmt.Fprint(c.out, clearScreen)
				}
				if err := c.printMap(&m, *picture); err != nil || every == 0 {
					return cmp.Or(err, noIf(len(m.Findings) > 0))
				}
				if !wait.Sleep(ctx, every) {
					return noIf(len(m.Findings) > 0)
				}
			}
		}
	},
}

func (c *client) printMap(m *mapView, picture string) error {
	n := len(m.Places)
	if len(m.Values) != n*n || len(m.Marks) != n*n || len(m.Probes) != n*n {
		return c.notAnAgent("the map is not square")
	}
	if picture != "" {
		if err := os.WriteFile(picture, m.picture().PNG(), 0o666); err != nil {
			return err
		}
	}
	switch {
	case c.printedJSON(m):
		return nil
	case picture != "":
		c.say("wrote %s: %s", picture, m.title())
	case n > maxColumns:
		c.say("%d columns are too many for a terminal; use -png FILE, -depth 1, or -open GROUP in place of -by member", n)
	default:
		c.say("%s", m.title())
		display.Table(c.out, m.table())
		if legend := m.legend(); legend != "" {
			c.say("%s", legend)
		}
	}
	for _, line := range m.summary() {
		c.say("%s", line)
	}
	return nil
}
