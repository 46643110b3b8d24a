package main

import (
	"flag"
	"fmt"
	"slices"
	"strings"

	"github.com/swimguard/memberlist/cmd/memberlist/internal/option"
)

// flagGroup is a heading in the help, with the names of its flags, separated by spaces.
type flagGroup struct{ title, names string }

// agentFlagGroups lists each of the agent's flags once for the help, the common ones first. A flag
// without a usage text is accepted only for stored settings, and is left out.
var agentFlagGroups = []flagGroup{
	{"Common flags", "name bind advertise join label key-file tag http config print-config"},
	{"Joining and leaving", "iface join-once start-join retry-interval retry-max plain meta leave-timeout leave-on-terminate skip-leave-on-interrupt"},
	{"Tuning failure detection", "profile pause-tolerance restart-tolerance suspicion-mult probe-interval wires keep-lossy-members"},
	{"Restarts and failed members", "snapshot rejoin replay tags-file reclaim reconnect-interval reconnect-timeout tombstone-timeout"},
	{"Encryption and identities", "key seal plaintext lock-keys identity certificate authority require-identity"},
	{"Events, handlers and webhooks", "on on-timeout webhook-key-file stdin user-event-size-limit query-size-limit query-response-size-limit"},
	{"Logging and metrics", "log json hide-payloads syslog syslog-facility statsd-addr statsite-addr events"},
	{"Latency map", "map group history map-rate"},
	{"HTTP API, control socket and RPC", "token-file expect socket socket-group serf-rpc serf-rpc-key-file serf-rpc-key"},
	{"Other settings from Serf", "protocol enable-compression disable-compression disable-coordinates disable-name-resolution validate-node-names " +
		"discover mdns-iface mdns-disable-ipv4 mdns-disable-ipv6"},
	{"Serf's aliases", "broadcast-timeout config-dir config-file encrypt event-handler keyring-file log-level node retry-join role rpc-addr"},
}

// describeFlags returns the help for the flags of fs. Without groups it sorts them by name.
func describeFlags(fs *flag.FlagSet, groups []flagGroup) string {
	if groups == nil {
		groups = []flagGroup{{names: strings.Join(option.Names(fs), " ")}}
	}
	var b strings.Builder
	for _, g := range groups {
		if g.title != "" {
			fmt.Fprintf(&b, "\n%s:\n", g.title)
		} else if g.names != "" {
			b.WriteString("\n")
		}
		for name := range strings.FieldsSeq(g.names) {
			f := fs.Lookup(name)
			kind, text := flag.UnquoteUsage(f)
			if !slices.Contains([]string{"", "false", "0", "0s"}, f.DefValue) {
				text += " (default " + f.DefValue + ")"
			}
			fmt.Fprintf(&b, "  -%s\n        %s\n", strings.TrimSpace(name+" "+kind), strings.ReplaceAll(text, "\n", "\n        "))
		}
	}
	return b.String()
}
