package main

import (
	"flag"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/cmd/memberlist/internal/display"
	"github.com/swimguard/memberlist/cmd/memberlist/internal/option"
	"github.com/swimguard/memberlist/internal/human"
	"github.com/swimguard/memberlist/linkmap"
	"github.com/swimguard/memberlist/status"
)

var rttSubcommand = subcommand{
	name: "rtt", summary: "measure the round-trip time between any two members", args: "[[FROM] TO]", most: 2,
	// Lost pings take up to four times ProbeTimeout, which is 3 s in the WAN profile.
	timeout: 15 * time.Second,
	help: `Asks FROM to ping TO now, and shows what their own probes have measured before.
FROM is the agent unless it is given. The exit status is 4 if no ping is answered.
Without members it shows the agent's best and worst round trips.`,
	define: func(fs *flag.FlagSet) action {
		var rounds int
		var since time.Duration
		option.Number(fs, &rounds, "rounds", 1, 1, 100, "`number` of rounds of ten pings")
		option.Time(fs, &since, "since", 6*time.Hour, time.Second, option.Day, "look back for this `time`; more than about 150 probes are downsampled")
		return func(c *client, args []string) error {
			if len(args) == 0 {
				return c.ownRoundTrips()
			}
			last := len(args) - 1
			ends := url.Values{"from": args[:last], "to": args[last:]}.Encode()
			now, err := c.measure(ends, rounds)
			if err != nil {
				return err
			}
			past, err := call[status.Pair](c, "GET /v1/pair?"+ends+"&since="+since.String(), nil)
			if err != nil {
				return err
			}
			if !c.printedJSON(map[string]any{"now": now, "there": past.There, "back": past.Back}) {
				c.say("%s", pathLine(now))
				display.Table(c.out, [][]string{
					{"FROM", "TO", "LAST", "P50", "P90", "LOSS", "USUAL", "SAMPLES IN " + human.Duration(since)},
					pastRow(now.From, now.To, past.There), pastRow(now.To, now.From, past.Back),
				})
			}
			return noIf(now.Answered == 0)
		}
	},
}

// measure runs several rounds of pings between two members, and combines their results. It stops if
// the first round gets no answer.
func (c *client) measure(ends string, rounds int) (status.Path, error) {
	sum, err := call[status.Path](c, "GET /v1/between?"+ends, nil)
	for ; err == nil && sum.Answered > 0 && rounds > 1; rounds-- {
		var p status.Path
		p, err = call[status.Path](c, "GET /v1/between?"+ends, nil)
		if p.Answered > 0 {
			sum.RTT = min(sum.RTT, p.RTT)
			sum.Spread = max(sum.Spread, p.Spread)
		}
		sum.Sent += p.Sent
		sum.Answered += p.Answered
		sum.Lost += p.Lost
		sum.Text = memberlist.Path{From: sum.From, To: sum.To, Sent: sum.Sent, Answered: sum.Answered, RTT: sum.RTT}.String()
	}
	return sum, err
}

func pathLine(p status.Path) string {
	if p.Spread >= 5*time.Microsecond {
		p.Text += "; the median took " + human.Duration(p.Spread) + " longer"
	}
	return p.Text
}

func pastRow(from, to string, c *linkmap.Cell) []string {
	row := []string{human.Name(from), human.Name(to)}
	switch {
	case c == nil:
		return append(row, "the probe log of "+human.Name(from)+" cannot be read")
	case c.Samples+c.Lost+c.Unanswered == 0:
		return append(row, noValue, noValue, noValue, noValue, noValue, "0")
	}
	usual := noValue
	samples := strconv.Itoa(c.Samples)
	if c.Usual.High > 0 {
		usual = c.Usual.String()
	}
	loss := human.Percent(c.Loss())
	if c.Unanswered > 0 && c.Lost == 0 { // 0 % would make a link that was down look perfect
		loss = noValue
	}
	if c.Unanswered > 0 {
		samples += fmt.Sprintf(", and %d unanswered", c.Unanswered)
	}
	return append(row, measured(c.Last), measured(c.P50), measured(c.P90), loss, usual, samples)
}

func (c *client) ownRoundTrips() error {
	members, err := call[[]status.Member](c, "GET /v1/members", nil)
	if err != nil {
		return err
	}
	members = slices.DeleteFunc(members, func(m status.Member) bool { return m.RTT == 0 })
	n := len(members)
	if n == 0 {
		return exitError{exitNo, "the agent has measured no other member yet; to measure one now: memberlist rtt MEMBER"}
	}
	slices.SortStableFunc(members, memberOrders["rtt"])
	best := members[n-1]
	median := members[n/2]
	worst := members[0]
	if !c.printedJSON(map[string]any{"best": best, "median": median, "worst": worst, "members": n}) {
		row := func(rank string, m status.Member) []string {
			return []string{rank, human.Name(m.Name), measured(m.RTT), age(m.Measured) + " ago"}
		}
		display.Table(c.out, [][]string{{"RANK", "NAME", "RTT", "MEASURED"}, row("best", best), row("median", median), row("worst", worst)})
		c.say("%s measured", display.Count(n, "member"))
	}
	return nil
}
