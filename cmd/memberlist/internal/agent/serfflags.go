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

// serfFlags maps the flags of Serf's agent to ours, where the names differ.
var serfFlags = map[string]string{
	"node": "name", "role": "tag", "encrypt": "key", "keyring-file": "key-file", "log-level": "log", "retry-join": "join",
	"broadcast-timeout": "leave-timeout", "event-handler": "on", "rpc-addr": "serf-rpc", "config-file": "config", "config-dir": "config",
}

// serfKeys maps keys of Serf's configuration files to flags (ours or Serf's), where the key is not
// spelled like the flag.
var serfKeys = map[string]string{
	"node_name": "node", "tags": "tag", "encrypt_key": "encrypt", "start_join": "join", "event_handlers": "event-handler",
	"rpc_auth": "serf-rpc-key", "interface": "iface", "replay_on_join": "replay", "snapshot_path": "snapshot",
	"rejoin_after_leave": "rejoin", "retry_max_attempts": "retry-max", "enable_syslog": "syslog",
}

// serfDefaults are the defaults that differ when the command is invoked as serf.
var serfDefaults = map[string]string{
	"serf-rpc": "127.0.0.1:7373", "log": "info", "leave-on-terminate": "false", "disable-name-resolution": "false", "retry-interval": "30s",
}

var errMDNS = errors.New("this agent has no mDNS; name some members with -retry-join, which also takes a DNS name, srv:NAME or file:PATH")

func asksForMDNS(name string) bool { return name == "discover" || strings.HasPrefix(name, "mdns") }

// dialect says which of Serf's conventions apply to the command line and the files.
type dialect struct {
	invokedAsSerf bool // the command's name is serf
	// merges selects Serf's rules for combining sources: lists from flags and files are combined,
	// and an empty value overrides nothing.
	merges bool
	// role is the -role from the strongest source. With merges, it overrides a tag named role.
	role string

	skipped []string // the directories of -config-dir that have no *.json file
}

// addSerfNames adds Serf's flag names to fs, only so that help, completion and hints know them.
// translate replaces these flags before they are parsed.
func addSerfNames(fs *flag.FlagSet) {
	for name, own := range serfFlags {
		fs.String(name, "", "Serf's name for -"+own)
	}
	fs.Lookup("role").Usage += " role=`text`"
	fs.Lookup("event-handler").Usage += ", with Serf's events and a shell: `[events=]command`"
}

// ownFlag returns our name for a flag that is given by our name or by Serf's.
func (d dialect) ownFlag(name string) string {
	if d.invokedAsSerf && name == "join" {
		return "start-join"
	}
	return cmp.Or(serfFlags[name], name)
}

// ownValue converts a value of the flag name into one for ownFlag(name).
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

// isUnset reports whether Serf's rules treat a value, such as "" or 0, as not given. checkBlanks
// handles an empty key.
func (d dialect) isUnset(name, value string) bool {
	own := d.ownFlag(name)
	span, err := time.ParseDuration(value)
	// An empty address is not "unset": Serf tries to join it, and fails.
	isJoin := d.invokedAsSerf && (own == "start-join" || own == "join")
	emptyCounts := own == "config" || isJoin || slices.Contains(keyFlags, own)
	isNumber := own == "protocol" || own == "retry-max" || strings.HasSuffix(own, "-size-limit")
	noText := value == "" && !emptyCounts
	noTime := err == nil && span == 0 && slices.Contains(serfTimes, own)
	noNumber := value == "0" && isNumber
	isZero := noText || noTime || noNumber
	return d.merges && isZero
}

// translate returns args with our flag names in place of Serf's. It takes the tags out, and sets
// them in fs. It leaves most mistakes for option.Parse to report.
func (d *dialect) translate(fs *flag.FlagSet, args []string) (words []string, err error) {
	d.merges = d.invokedAsSerf || slices.ContainsFunc(args, regexp.MustCompile(`^--?(config-(file|dir)|event-handler|retry-join)(=|$)`).MatchString)
	var tags []string
	hasEnded := false // whether "--" has ended the flags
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

// translateFlag returns a flag and its value as one word, -name=value, with our name. The word is
// empty for a flag that is left out, and for a tag, which is added to tags.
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
	// Skip a directory without settings, because Debian's package of Serf installs one.
	case isSerfsConfig && hasNoConfigFiles(value):
		d.skipped = append(d.skipped, value)
		return ""
	case own == "tag":
		*tags = d.addTag(*tags, cleanTag(text))
		return ""
	}
	return "-" + own + "=" + text
}

// addTag appends a key=value to tags. When the command is invoked as serf, it replaces an earlier
// tag with the same key.
func (d *dialect) addTag(tags []string, tag string) []string {
	if d.invokedAsSerf {
		key, _, _ := strings.Cut(tag, "=")
		tags = slices.DeleteFunc(tags, func(old string) bool { return strings.HasPrefix(old, key+"=") })
	}
	return append(tags, tag)
}

// cleanTag is like usertext.Value, but keeps the spaces at the end of a tag's value.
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
	if errors.Is(err, option.ErrUnknown) { // this error quotes the flag as the user typed it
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

// DescribeFlags adds the agent's flags to fs. They take any value, because only Load knows what a
// value means.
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
