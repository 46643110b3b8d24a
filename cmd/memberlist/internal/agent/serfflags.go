package agent

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/swimguard/memberlist/cmd/memberlist/internal/hooks"
	"github.com/swimguard/memberlist/cmd/memberlist/internal/option"
	"github.com/swimguard/memberlist/internal/usertext"
)

// serfFlags has our flag for each flag of Serf's agent that has another name.
var serfFlags = map[string]string{
	"node": "name", "role": "tag", "encrypt": "key", "keyring-file": "key-file", "log-level": "log", "retry-join": "join",
	"broadcast-timeout": "leave-timeout", "event-handler": "on", "rpc-addr": "serf-rpc", "config-file": "config", "config-dir": "config",
}

// serfKeys has the flag, ours or Serf's, for each key of Serf's files that is not spelled like one.
var serfKeys = map[string]string{
	"node_name": "node", "tags": "tag", "encrypt_key": "encrypt", "start_join": "join", "event_handlers": "event-handler",
	"rpc_auth": "serf-rpc-key", "interface": "iface", "replay_on_join": "replay", "snapshot_path": "snapshot",
	"rejoin_after_leave": "rejoin", "retry_max_attempts": "retry-max", "enable_syslog": "syslog",
}

// serfDefaults are the defaults that differ under the name serf.
var serfDefaults = map[string]string{
	"serf-rpc": "127.0.0.1:7373", "log": "info", "leave-on-terminate": "false", "disable-name-resolution": "false", "retry-interval": "30s",
}

var errMDNS = errors.New("this agent has no mDNS; name some members with -retry-join, which also takes a DNS name, srv:NAME or file:PATH")

func asksForMDNS(name string) bool { return name == "discover" || strings.HasPrefix(name, "mdns") }

// dialect says how far the command line is that of Serf.
type dialect struct {
	invokedAsSerf bool   // the command is called serf
	merges        bool   // lists of flags and files add up, and an empty value replaces no other one
	role          string // the strongest -role, which with merges wins over any tag of that name

	skipped []string // the directories of -config-dir that have no settings
}

// addSerfNames is for help, completion and hints. translate replaces these flags before they are parsed.
func addSerfNames(fs *flag.FlagSet) {
	for name, own := range serfFlags {
		fs.String(name, "", "Serf's name for -"+own)
	}
	fs.Lookup("role").Usage += " role=`text`"
	fs.Lookup("event-handler").Usage += ", with Serf's events and a shell: `[events=]command`"
}

// ownFlag returns our flag for a flag of either kind.
func (d dialect) ownFlag(name string) string {
	if d.invokedAsSerf && name == "join" {
		return "start-join"
	}
	return cmp.Or(serfFlags[name], name)
}

// ownValue returns what the ownFlag of name gets for value.
func (d *dialect) ownValue(name, value string) string {
	switch name {
	case "role":
		d.role = cmp.Or(d.role, value)
		return "role=" + value
	case "event-handler":
		return hooks.OfSerf(value)
	}
	return value
}

var serfTimes = []string{"leave-timeout", "retry-interval", "reconnect-interval", "reconnect-timeout", "tombstone-timeout"}

// isUnset reports whether Serf takes a value for none. An empty key is left to checkBlanks.
func (d dialect) isUnset(name, value string) bool {
	own := d.ownFlag(name)
	span, err := time.ParseDuration(value)
	isJoin := d.invokedAsSerf && (own == "start-join" || own == "join") // Serf fails to join the empty address
	emptyCounts := own == "config" || isJoin || slices.Contains(keyFlags, own)
	isNumber := own == "protocol" || own == "retry-max" || strings.HasSuffix(own, "-size-limit")
	noText := value == "" && !emptyCounts
	noTime := err == nil && span == 0 && slices.Contains(serfTimes, own)
	noNumber := value == "0" && isNumber
	isZero := noText || noTime || noNumber
	return d.merges && isZero
}

// translate returns args with our names in place of Serf's, and sets the tags. It leaves most mistakes to option.Parse.
func (d *dialect) translate(fs *flag.FlagSet, args []string) (words []string, err error) {
	d.merges = d.invokedAsSerf || slices.ContainsFunc(args, regexp.MustCompile(`^--?(config-(file|dir)|event-handler|retry-join)(=|$)`).MatchString)
	var tags []string
	hasEnded := false // by --
	for i := 0; i < len(args); i++ {
		name, value, hasValue := strings.Cut(strings.TrimLeft(args[i], "-"), "=")
		hasEnded = hasEnded || args[i] == "--"
		isFlag := !hasEnded && strings.HasPrefix(args[i], "-")
		f := fs.Lookup(name)
		if !isFlag {
			if err := checkStray(i+1, args[i]); err != nil {
				return nil, err
			}
		}
		if isFlag && asksForMDNS(name) {
			if hasValue && (value == "" || value == "false") {
				continue
			}
			return nil, fmt.Errorf("-%s: %w", name, errMDNS)
		}
		takesValue := isFlag && f != nil && !option.IsSwitch(f)
		lacksValue := !hasValue && i+1 == len(args)
		if !takesValue || lacksValue {
			words = append(words, args[i])
			continue
		} else if !hasValue {
			i++
			value = args[i]
		}
		if err := checkValue(name, d.ownFlag(name), value, hasValue); err != nil {
			return nil, err
		}
		if word := d.translateFlag(name, value, &tags); word != "" {
			words = append(words, word)
		}
	}
	for _, tag := range tags {
		err = cmp.Or(err, option.Set(fs, "tag", tag))
	}
	return words, err
}

// translateFlag returns a flag and its value as one word with our name. The word is empty for a
// flag that is left out, and for a tag, which is added to tags.
func (d *dialect) translateFlag(name, value string, tags *[]string) (word string) {
	if name == "role" && value != "" {
		d.role = "" // the last flag wins
	}
	own := d.ownFlag(name)
	text := d.ownValue(name, value)
	isSerfsConfig := d.invokedAsSerf && own == "config" && name != own
	switch {
	case d.isUnset(name, value):
		return ""
	case isSerfsConfig && hasNoConfigFiles(value): // as Debian's package of Serf installs it
		d.skipped = append(d.skipped, value)
		return ""
	case own == "tag":
		*tags = d.addTag(*tags, cleanTag(text))
		return ""
	}
	return "-" + own + "=" + text
}

// addTag appends a key=value. Under Serf the last value of a tag wins.
func (d *dialect) addTag(tags []string, tag string) []string {
	if d.invokedAsSerf {
		key, _, _ := strings.Cut(tag, "=")
		tags = slices.DeleteFunc(tags, func(old string) bool { return strings.HasPrefix(old, key+"=") })
	}
	return append(tags, tag)
}

// cleanTag is usertext.Value, but keeps the spaces at the end of a tag's value.
func cleanTag(text string) string {
	text = strings.TrimRight(text, "\r\n")
	if clean := usertext.Value(text); clean != usertext.Trim(text) {
		return clean
	}
	return usertext.Trim(text) + text[len(strings.TrimRight(text, " \t")):]
}

var flagInText = regexp.MustCompile(`(^|\s)-[a-z-]+`)

// InSerfsWords returns the text of an error in one line, with Serf's names for the flags in it.
func InSerfsWords(err error) string {
	text := strings.Join(strings.Fields(err.Error()), " ")
	if errors.Is(err, option.ErrUnknown) { // it quotes the flag as the user has typed it
		return text
	}
	return withSerfsFlags(text)
}

func withSerfsFlags(text string) string {
	names := map[string]string{"start-join": "join"}
	for name, own := range serfFlags {
		names[own] = name
	}
	names["tag"], names["config"] = "tag", "config-file"
	return flagInText.ReplaceAllStringFunc(text, func(word string) string {
		space, name, _ := strings.Cut(word, "-")
		return space + "-" + cmp.Or(names[name], name)
	})
}

// DescribeFlags adds the agent's flags to fs. They take any value, because only Load knows what a value means.
func DescribeFlags(fs *flag.FlagSet) {
	new(Options).AddFlags(fs)
	fs.String("discover", "", "refused, as are Serf's other flags for mDNS")
	fs.String("mdns-iface", "", "see -discover")
	fs.Bool("mdns-disable-ipv4", false, "see -discover")
	fs.Bool("mdns-disable-ipv6", false, "see -discover")
	fs.VisitAll(func(f *flag.Flag) {
		if !option.IsSwitch(f) {
			f.Value = new(option.Repeated)
		}
	})
}
