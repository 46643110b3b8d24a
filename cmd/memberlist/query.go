package main

import (
	"cmp"
	"context"
	"flag"
	"strings"
	"time"

	"github.com/swimguard/memberlist/cmd/memberlist/internal/agent"
	"github.com/swimguard/memberlist/cmd/memberlist/internal/option"
	"github.com/swimguard/memberlist/internal/human"
)

var querySubcommand = subcommand{
	name: "query", summary: "ask all members, or some, and print their answers", args: "NAME [PAYLOAD|-]", least: 1, most: 2, timeout: defaultTimeout,
	help: `Asks the members, whose handlers answer on their standard output. Every agent
answers the query uptime by itself. The query ends when all have answered, or
after -timeout. The exit status is 4 if an answer is missing or nobody was asked.`,
	define: func(fs *flag.FlagSet) action {
		var m agent.Message
		fs.Var(&m.Tags, "tag", "ask only members with this `key=value`; may be repeated")
		fs.Var((*option.Repeated)(&m.Members), "member", "ask only the member with this `name`; may be repeated")
		return func(c *client, args []string) error {
			if err := c.readMessage(&m, args); err != nil {
				return err
			}
			m.Timeout = c.timeout
			// This deadline is only a fallback: the agent ends the query after m.Timeout.
			ctx, cancel := context.WithTimeout(context.Background(), c.timeout+5*time.Second)
			defer cancel()
			answers, outcome := 0, error(nil)
			err := follow(ctx, c, "POST /v1/agent/query", m, m.Timeout, func(l agent.Line) bool {
				if !c.printedJSON(l) {
					c.printAnswer(l)
				}
				if l.Event.Event == "result" {
					outcome = noIf(answers == 0 || len(l.Missing) > 0)
					return false
				}
				answers++
				return true
			})
			if ctx.Err() != nil {
				return c.noAnswer(errTimeout)
			}
			return cmp.Or(err, outcome)
		}
	},
}

// printAnswer prints the query's result, or an answer with the member's name before each line.
func (c *client) printAnswer(l agent.Line) {
	switch {
	case l.Event.Event == "result":
		c.printResult(l)
	case l.PayloadBase64 != "":
		c.say("%s  base64:%s", human.Name(l.Name), l.PayloadBase64)
	default:
		for line := range strings.SplitSeq(strings.TrimRight(l.Payload, "\r\n"), "\n") {
			c.say("%s  %s", human.Name(l.Name), line)
		}
	}
}

func (c *client) printResult(l agent.Line) {
	if silent := l.Silent(); len(silent) > 0 {
		l.Text += "; missing: " + human.Names(silent)
	}
	c.say("%s", l.Text)
	if len(l.Acked) > 0 {
		c.say("%s got the query, but no answer came. Either no handler answers it, or the log there says that one failed, was late, or exceeded -query-response-size-limit.", human.Names(l.Acked))
	}
}
