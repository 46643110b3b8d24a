package main

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/swimguard/memberlist/cmd/memberlist/internal/agent"
	"github.com/swimguard/memberlist/cmd/memberlist/internal/option"
	"github.com/swimguard/memberlist/internal/httpapi"
	"github.com/swimguard/memberlist/internal/human"
	"github.com/swimguard/memberlist/status"
)

var watchSubcommand = subcommand{
	name: "watch", summary: "follow the events of the cluster, or ping one member continuously", args: "[MEMBER]", most: 1, timeout: defaultTimeout,
	help: `Without a member, prints the events of the cluster as they happen.

With a member, the agent pings it and shows how long it has been silent, and phi:
at phi 8 the chance that an answer still comes is 1 in 10^8. A watch alone makes
no member fail. With -for, the exit status is 4 if the member is down at the end.`,
	define: func(fs *flag.FlagSet) action {
		var every time.Duration
		var level string
		option.Time(fs, &every, "every", 0, time.Millisecond, option.Ever, "`time` between two pings of MEMBER (default: 100ms, or 1ms for each member)")
		var phi int
		option.Number(fs, &phi, "phi", 8, 1, option.Any, "MEMBER is down at this `level`, or after ten unanswered pings")
		option.Choice(fs, &level, "log", "with the events, print the agent's log from this level", "off", "debug", "info", "warn", "error")
		past := fs.Bool("past", false, "begin with the last 4,096 events")
		limited := forFlag(fs)
		return func(c *client, args []string) error {
			ctx, cancel := limited()
			defer cancel()
			switch {
			case len(args) == 0 && (every != 0 || phi != 8):
				return usagef("-every and -phi need a MEMBER")
			case len(args) == 0:
				return c.watchEvents(ctx, level, *past)
			case level != "off" || *past:
				return usagef("-log and -past are for a watch without a MEMBER")
			}
			return c.watchMember(ctx, url.Values{"member": args, "every": {every.String()}, "phi": {fmt.Sprint(phi)}})
		}
	},
}

// forFlag adds the flag -for. The returned function makes a context that ends after that time.
func forFlag(fs *flag.FlagSet) func() (context.Context, context.CancelFunc) {
	var limit time.Duration
	option.Time(fs, &limit, "for", 0, 0, option.Ever, "stop after this `time` (default: with Ctrl-C)")
	return func() (context.Context, context.CancelFunc) {
		if limit == 0 {
			return context.WithCancel(context.Background())
		}
		return context.WithTimeout(context.Background(), limit)
	}
}

func (c *client) watchEvents(ctx context.Context, level string, past bool) error {
	requests := []string{"GET /v1/events"}
	if past {
		requests[0] += "?after=0"
	}
	if level != "off" {
		requests = append(requests, "POST /v1/agent/log?level="+level)
	}
	if err := c.connect(); err != nil { // before the goroutines below share c
		return err
	}
	var mu sync.Mutex // guards the output
	show := func(l agent.Line) bool {
		mu.Lock()
		defer mu.Unlock()
		if !c.printedJSON(l) {
			c.say("%s", l.Format(clockTime))
		}
		return true
	}
	var readers sync.WaitGroup // when one reader ends, the other is cancelled
	defer readers.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	ended := make(chan error, len(requests))
	for _, request := range requests {
		readers.Go(func() { ended <- follow(ctx, c, request, nil, httpapi.KeepAliveEvery, show) })
	}
	return <-ended
}

// watchMember prints continuous pings of one member. It keeps each line that shows a state change
// or a rising phi. Other lines overwrite each other on a terminal; a pipe gets one a second.
func (c *client) watchMember(ctx context.Context, params url.Values) error {
	var shown time.Time
	repaints := isTerminal(c.out)
	erase := ""
	up := true
	err := follow(ctx, c, "POST /v1/watch?"+params.Encode(), nil, 100*time.Millisecond, func(w status.Watched) bool {
		phiGrows := w.Up && w.Phi >= 0.05
		kept := w.By != "" || phiGrows
		up = w.Up
		tooSoonForPipe := !kept && !repaints && w.Time.Sub(shown) < time.Second
		if c.printedJSON(w) || tooSoonForPipe {
			return true
		}
		fmt.Fprint(c.out, erase)
		c.say("%s", watchLine(w))
		shown, erase = w.Time, ""
		if repaints && !kept {
			erase = clearLine
		}
		return true
	})
	return cmp.Or(err, noIf(!up))
}

func watchLine(w status.Watched) string {
	state := "up"
	end := fmt.Sprintf("P50 %s  P99 %s", measured(w.P50), measured(w.P99))
	if !w.Up {
		state, end = "DOWN", ""
	}
	if w.By != "" {
		end = "by " + w.By
	}
	return strings.TrimSpace(fmt.Sprintf("%s  %s  %-4s  silent %-6s  phi %-5.1f  %s", w.Time.Format(clockTime), human.Name(w.Name), state, human.Duration(w.Silent), w.Phi, end))
}
