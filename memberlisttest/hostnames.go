package memberlisttest

import (
	"net/netip"
	"testing"

	"github.com/swimguard/memberlist/internal/resolve"
)

func init() {
	if testing.Testing() {
		resolve.PrepareForBubbles()
	}
}

var _ resolve.Network = (*Transport)(nil)

// IPOfNode is for the Memberlist; a test uses [Transport.Addr]. It returns the latest IP address of
// the node with that name, even if the node has stopped. It returns the zero Addr if no node of the
// network has had the name.
//
// A Memberlist looks up its seeds with IPOfNode, so "n1" and "n1:7946" lead to the node n1. For
// other names it reads the hosts file, and asks no name server. If a test sets
// net.DefaultResolver.Dial, that resolver gets all names instead. A wrapped Transport that lacks
// this method gets the usual look-ups.
func (t *Transport) IPOfNode(name string) netip.Addr {
	t.network.mu.Lock()
	defer t.network.mu.Unlock()
	return t.network.last[name].Addr()
}
