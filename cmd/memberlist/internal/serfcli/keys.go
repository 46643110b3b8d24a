package serfcli

import (
	"crypto/rand"
	"encoding/base64"
	"flag"
	"fmt"
	"slices"
)

// keyReply is the agent's reply to the RPC commands that list or change keys.
type keyReply struct {
	Messages map[string]string // by member
	Keys     map[string]int    // how many members have each key
	NumNodes int
}

// keyStep describes one flag of "serf keys": its name, its help, and the messages that it prints.
type keyStep struct{ flag, help, before, after, ifFailed string }

var (
	keyChanges = []keyStep{
		{"install", "let every member accept this `key`", "Installing key on all members...", "Successfully installed key!", "Error installing key"},
		{"use", "let every member encrypt with this installed `key`", "Changing primary key on all members...", "Successfully changed primary key!", "Error changing primary key"},
		{"remove", "let every member forget this `key`, which none may use", "Removing key on all members...", "Successfully removed key!", "Error removing key"},
	}
	keyListing = keyStep{"list", "print each key, and how many members have it", "Asking all members for installed keys...", "Keys gathered, listing cluster keys...", "Failed to gather member keys"}
)

var keysSubcommand = subcommand{
	name: "keys", args: "[options]...", summary: "List or change the encryption keys of all members",
	define: func(fs *flag.FlagSet) action {
		keys := map[keyStep]*string{}
		for _, step := range keyChanges {
			keys[step] = fs.String(step.flag, "", step.help)
		}
		list := fs.Bool(keyListing.flag, false, keyListing.help)
		return func(s *session, _ []string) error {
			chosen := slices.DeleteFunc(slices.Clone(keyChanges), func(step keyStep) bool { return *keys[step] == "" })
			switch {
			case len(chosen) == 0 && *list:
				return s.listKeys()
			case len(chosen) == 0:
				return misuse("")
			case len(chosen) > 1 || *list:
				return refusal("Only one of -install, -use, -remove, or -list allowed")
			}
			return s.changeKey(chosen[0], *keys[chosen[0]])
		}
	},
}

func (s *session) askForKeys(step keyStep, command string, body fields) (reply keyReply, err error) {
	if err := s.connect(); err != nil {
		return reply, err
	}
	s.say("==> %s", step.before)
	err = s.call(command, body, &reply, step.ifFailed)
	if err != nil {
		s.sayMessages("failed:", reply)
		s.say("")
	}
	return reply, s.sayIfDone(err, "==> %s", step.after)
}

func (s *session) sayMessages(prefix string, reply keyReply) {
	if rows := byKey(reply.Messages, func(name, text string) []string { return []string{prefix, name, text} }); len(rows) > 0 {
		s.say("%s", columns(rows))
	}
}

func (s *session) changeKey(step keyStep, key string) error {
	reply, err := s.askForKeys(step, step.flag+"-key", fields{"Key": key})
	if err == nil {
		s.sayMessages("warning:", reply)
	}
	return err
}

func (s *session) listKeys() error {
	reply, err := s.askForKeys(keyListing, "list-keys", nil)
	if err == nil {
		s.sayMessages("warning:", reply) // a list may be truncated
	}
	rows := byKey(reply.Keys, func(key string, n int) []string { return []string{key, fmt.Sprintf("[%d/%d]", n, reply.NumNodes)} })
	return s.sayIfDone(err, "\n%s", columns(rows))
}

var keygenSubcommand = subcommand{
	name: "keygen", summary: "Print a new encryption key", local: true,
	act: func(s *session, _ []string) error {
		key := make([]byte, 32)
		rand.Read(key)
		s.say("%s", base64.StdEncoding.EncodeToString(key))
		return nil
	},
}
