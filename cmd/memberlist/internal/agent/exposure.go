package agent

import (
	"net"
	"slices"
	"strings"

	"github.com/swimguard/memberlist/internal/problem"
)

// checkExposure raises a problem while any host can make this agent act.
func (a *Agent) checkExposure() {
	const source = "exposure"
	problems := problem.Of(a.list)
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

// holdsSecret reports whether the values of a flag are secret. Of handlers, only the address of a webhook with TLS is.
func holdsSecret(flag string, values []string) bool {
	return slices.Contains(secretFlags, flag) && slices.ContainsFunc(values, func(v string) bool {
		return v != "" && (flag != "on" || strings.Contains(v, "https://"))
	})
}
