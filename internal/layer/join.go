package layer

import (
	"context"
	"time"

	"github.com/swimguard/memberlist/internal/shell/driver"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
)

// JoinIf joins through an address that may belong to another cluster by now, such as one from a
// file. It reads the members of the node there, and joins only if ours returns true for them.
// Otherwise neither side learns of the other, and the error is ErrMergeRejected. Unlike Join,
// JoinIf does not make this node try the address again later.
func (n *Node) JoinIf(ctx context.Context, addr, name string, ours func(members []*swim.Node) bool) error {
	if err := n.settings.Usable(); err != nil {
		return err
	}
	return n.Joiner.JoinIf(ctx, driver.ParseEndpoint(addr, name), ours)
}

// LookupSeeds looks up arguments for Join, as Join does, and contacts no node. The result has each
// address that they stand for, in a form that Join takes, and says whether a member is there. That
// includes this node, and a member that has answered a join there, for example through a balancer.
// An argument that cannot be looked up stands for itself.
//
// Until the next call, these addresses count as seeds for Status.NoSeed, and one that stays outside
// the cluster is among Status.Problems, for ten minutes after the last call at most. Errors match
// ErrLeft, ErrShutdown or the cause of ctx.
func (n *Node) LookupSeeds(ctx context.Context, existing []string) (isMember map[string]bool, err error) {
	if err := n.settings.Usable(); err != nil {
		return nil, err
	}
	return n.Joiner.LookupSeeds(ctx, existing)
}

// ForgetMember is like Memberlist.Forget, but this node keeps trying its seeds, the addresses that
// were given to Join. Use it for a name that comes from the network: an attacker could invent a
// member with a seed's name or address, so that Forget would drop the seed.
func (n *Node) ForgetMember(name string) {
	n.driver.Step(func(c *core.Core, _ time.Time) {
		c.MarkForgotten(name)
		c.Search().Found(name)
	})
}
