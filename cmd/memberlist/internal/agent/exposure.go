package agent

import (
	"errors"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/swimguard/memberlist/cmd/memberlist/internal/hooks"
	"github.com/swimguard/memberlist/internal/layer"
	"github.com/swimguard/memberlist/internal/problem"
	"github.com/swimguard/memberlist/internal/usertext"
)

// RequireKey refuses an agent that other hosts could join without a key, unless -plaintext send
// allows that or the command is invoked as serf. It is not part of Load, so that its error can come
// after those of DryRun too, and hides no other mistake.
func (o *Options) RequireKey() error {
	if !o.isOpen() || o.plaintext == "send" || o.serf.invokedAsSerf {
		return nil
	}
	return errors.New(`-key-file is missing, so any host could join and run this agent's handlers. For a new cluster, make one with "memberlist keygen > keys"; to join or upgrade a cluster without a key, give -plaintext send`)
}

// isOpen reports whether the agent has no key, and other hosts may reach its port. An advertised
// address counts too, because a proxy forwards it to the port.
func (o *Options) isOpen() bool {
	c := o.Config
	isLocal := isLoopback(c.BindAddr) && (c.AdvertiseAddr == "" || isLoopback(c.AdvertiseAddr))
	return !c.EncryptionEnabled() && !isLocal
}

func isLoopback(host string) bool {
	ip, _ := netip.ParseAddr(host)
	return ip.IsLoopback()
}

// checkExposure raises a problem while any host can control this agent or trigger its handlers.
func (a *Agent) checkExposure() {
	const source = "exposure"
	problems := layer.Of(a.list).Problems
	switch {
	case a.o.rpc.open:
		problems.Raise(source, problem.WeakProtection, "its RPC port has no rpc_auth, so any host that reaches it controls this agent", 0)
	case a.o.isOpen() && len(a.current.Load().on.Handlers) > 0:
		problems.Raise(source, problem.WeakProtection, "it has no key, so any host that reaches its port can trigger its event handlers", 0)
	default:
		problems.Clear(source)
	}
}

// holdsSecret reports whether the values of a flag contain a secret. Among the handlers of -on,
// only an https URL is treated as one.
func holdsSecret(flag string, values []string) bool {
	return slices.Contains(secretFlags, flag) && slices.ContainsFunc(values, func(v string) bool {
		return v != "" && (flag != "on" || strings.Contains(v, "https://"))
	})
}

var secretField = regexp.MustCompile(`(?i)(key|token|secret|password)" *: *"[^"{]`)

// secretTemplates returns the webhook templates that contain a literal secret, such as PagerDuty's
// routing_key.
func (o *Options) secretTemplates() (paths []string) {
	for _, handler := range o.on.texts {
		if path := hooks.TemplateFile(handler); path != "" {
			if text, _ := usertext.ReadFile(path); secretField.MatchString(text) {
				paths = append(paths, path)
			}
		}
	}
	return paths
}
