package main

import (
	"flag"
	"strings"

	"github.com/swimguard/memberlist/cmd/memberlist/internal/agent"
	"github.com/swimguard/memberlist/internal/httpapi"
)

var eventSubcommand = subcommand{
	name: "event", summary: "send an event to all members", args: "NAME [PAYLOAD|-]", least: 1, most: 2, timeout: defaultTimeout,
	help: "Sends an event to all members, whose handlers then run. Name and payload have\nabout 480 bytes at most. With - the payload is read from standard input.",
	define: func(*flag.FlagSet) action {
		return func(c *client, args []string) error {
			var m agent.Message
			if err := c.readMessage(&m, args); err != nil {
				return err
			}
			return c.callAndPrint("POST /v1/agent/event", m)
		}
	},
}

// readMessage fills m from the arguments NAME [PAYLOAD|-].
func (c *client) readMessage(m *agent.Message, args []string) error {
	payload, err := c.argOrInput(strings.Join(args[1:], ""))
	m.Topic = args[0]
	m.Payload, m.PayloadBase64 = httpapi.TextOrBase64(payload)
	return err
}
