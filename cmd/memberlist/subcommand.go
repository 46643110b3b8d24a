package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/swimguard/memberlist/cmd/memberlist/internal/display"
	"github.com/swimguard/memberlist/cmd/memberlist/internal/option"
	"github.com/swimguard/memberlist/internal/human"
)

// subcommand describes one subcommand: its help, its arguments and its flags.
type subcommand struct {
	name, summary string
	args, help    string        // for "memberlist help"
	least, most   int           // limits for the number of arguments
	extraArgHint  string        // appended to the error for an unexpected argument
	timeout       time.Duration // the default of -timeout; 0 if no agent is contacted
	noJSON        bool          // omit the shared -json flag; define may add its own
	groups        []flagGroup   // the order of the flags in the help; nil: by name

	// define adds the subcommand's own flags to fs, and returns the function that runs the
	// subcommand once they are parsed.
	define func(fs *flag.FlagSet) action
}

type action func(c *client, args []string) error

// defaultTimeout is the -timeout of subcommands that the agent answers without waiting for other
// members.
const defaultTimeout = 5 * time.Second

func (v subcommand) flags(c *client) (*flag.FlagSet, action) {
	fs := new(flag.FlagSet)
	if v.timeout > 0 {
		fs.Func("agent", "`name`, socket or URL of the agent (default: $MEMBERLIST_AGENT, or the only one here);\nthe token for a URL is $MEMBERLIST_TOKEN", func(text string) error {
			c.agent = text
			// Refuse "", or -agent "$UNSET" in a script would silently select the default agent.
			if text == "" {
				return errors.New("must not be empty")
			}
			return nil
		})
		option.Time(fs, &c.timeout, "timeout", v.timeout, time.Millisecond, option.Ever, "`time` to wait for an answer")
	}
	if !v.noJSON {
		fs.BoolVar(&c.json, "json", false, "print JSON, one object a line")
	}
	return fs, v.define(fs)
}

func (v subcommand) run(words []string, std streams) error {
	c := &client{streams: std, words: words}
	fs, act := v.flags(c)
	switch args, err := option.Parse(fs, words); {
	case errors.Is(err, flag.ErrHelp):
		v.usage(std.out)
		return nil
	case err != nil:
		return usagef("%v", err)
	case len(args) > v.most:
		return usagef("unexpected argument %q%s", args[v.most], v.extraArgHint)
	case len(args) < v.least:
		return usagef("an argument is missing: memberlist %s %s", v.name, v.args)
	default:
		return act(c, args)
	}
}

func (v subcommand) usage(w io.Writer) {
	fs, _ := v.flags(new(client))
	line := strings.TrimSpace(v.name + " " + v.args)
	flags := describeFlags(fs, v.groups)
	if flags != "" {
		line += " [flags]"
	}
	fmt.Fprintf(w, "Usage: memberlist %s\n\n%s\n%s", line, v.help, flags)
}

// printedJSON prints value as JSON if -json is given, and reports whether it did.
func (c *client) printedJSON(value any) bool {
	if c.json {
		display.JSON(c.out, value)
	}
	return c.json
}

// say prints a line. It escapes control characters, because the arguments may come from the
// network.
func (c *client) say(format string, args ...any) {
	fmt.Fprintln(c.out, human.Text(fmt.Sprintf(format, args...)))
}

// printValue prints text alone, or with -json as the only field of an object.
func (c *client) printValue(field, text string) {
	if !c.printedJSON(map[string]string{field: text}) {
		c.say("%s", text)
	}
}

// argOrInput returns arg, or standard input if arg is "-". It reads at most 10,000 bytes. That is
// far more than the agent accepts, so the agent always refuses a truncated input.
func (c *client) argOrInput(arg string) ([]byte, error) {
	if arg != "-" {
		return []byte(arg), nil
	}
	return io.ReadAll(io.LimitReader(c.in, 10_000))
}
