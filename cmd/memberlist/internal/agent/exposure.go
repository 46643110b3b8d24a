package agent

import (
	"net"
	"regexp"
	"slices"
	"strings"

	"github.com/swimguard/memberlist/cmd/memberlist/internal/hooks"
	"github.com/swimguard/memberlist/internal/layer"
	"github.com/swimguard/memberlist/internal/problem"
	"github.com/swimguard/memberlist/internal/usertext"
)

// checkExposure raises a problem while any host can control this agent or trigger its handlers.
func (a *Agent) checkExposure() {
	const source = "exposure"
	problems := layer.Of(a.list).Problems
	open := !a.o.Config.EncryptionEnabled() && !net.ParseIP(a.o.Config.BindAddr).IsLoopback()
	switch {
	case a.o.rpc.open:
		problems.Raise(source, problem.WeakProtection, "its RPC port has no rpc_auth, so any host that reaches it controls this agent", 0)
	case open && len(a.current.Load().on.Handlers) > 0:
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
