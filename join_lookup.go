package memberlist

import (
	"context"
	"net/netip"
	"time"

	"github.com/swimguard/memberlist/internal/resolve"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
)

// LookupSeeds looks up arguments for Join, as Join does, and contacts no node. The result has each address that they
// stand for, in a form that Join takes, and says whether a member is there. That includes this node, and a member that
// has answered a join there, for example through a balancer. An argument that cannot be looked up stands for itself.
//
// Until the next call, these addresses count as seeds for [Status.NoSeed]. Package seeds has the loop that most
// programs want. Errors match ErrLeft, ErrShutdown or the cause of ctx.
func (m *Memberlist) LookupSeeds(ctx context.Context, existing []string) (isMember map[string]bool, err error) {
	if err := m.usable(); err != nil {
		return nil, err
	}
	ctx, cancel := m.bind(ctx)
	defer cancel()
	var args []string
	var addrs []netip.AddrPort
	for _, arg := range existing {
		ip, _ := resolve.IPAddress(arg, uint16(m.config.BindPort))
		var found []swim.Endpoint
		if !ip.IsValid() {
			found, _ = m.resolve(ctx, arg) // Join reports the error
		}
		if len(found) == 0 {
			args, addrs = append(args, arg), append(addrs, ip)
		}
		for _, to := range found {
			text := to.Addr.String()
			if to.Name != "" {
				text = to.Name + "/" + text
			}
			args, addrs = append(args, text), append(addrs, to.Addr)
		}
	}
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	var occupied map[netip.AddrPort]bool
	m.step(func(s *core.Core, _ time.Time) { occupied = s.ListSeeds(addrs) })
	isMember = make(map[string]bool, len(args))
	for i, arg := range args {
		isMember[arg] = occupied[addrs[i]]
	}
	return isMember, nil
}
