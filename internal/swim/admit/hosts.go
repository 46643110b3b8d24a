package admit

import (
	"net/netip"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/rate"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/table"
)

// This file keeps two clusters from merging by accident. The address of a crashed member may belong
// to a node of another cluster within seconds, and the members keep gossiping to that address until
// some time after they notice the crash. So a node accepts updates about unknown members or new
// addresses only from the host of a member. With UDP the port must match too, because clusters can
// share a host. Push/pulls bring the same updates, and carry the cluster id.
//
// Some networks translate addresses, and some transports do not know them. There the sender's host
// proves nothing, so the node accepts all updates.

// hosts holds the state for deciding whether a message came from a member.
type hosts struct {
	own    netip.Addr     // this node's IP address; invalid if it is not a member
	sender netip.AddrPort // source of the current message; invalid in a push/pull

	// What the source addresses of members' pings have shown about address translation, and when.
	alias           netip.Addr // a ping's source host that its sender does not announce
	aliasSeen       time.Time
	translated      time.Time // when pings last came from two unannounced hosts
	portsTranslated time.Time // when a member last sent from another port than its own
	portsKept       bool      // a member on another host has sent from its own port

	// The cached last result of SentByMember, because one packet often brings updates about many
	// new members. Port 0 means any port.
	lastSender netip.AddrPort
	isMember   bool

	read rate.Window // entries of the member list that were read in this second

	// Fetching a non-member's member list is rate-limited. The next fetch is allowed at askAgain,
	// askInterval after the last one.
	askAgain    time.Time
	askInterval time.Duration
}

// maxHostReads limits the entries of the member list that a node reads per second to look up
// senders, because forged packets can come from a new host each time. That many reads take 2 to 13
// percent of a CPU, more with a longer list. Beyond the limit, updates that need a lookup are
// ignored, and arrive with a push/pull.
const maxHostReads = 1 << 23

// ObserveHost detects address translation (NAT). It compares from, the source of a member's ping,
// with known, the address that this member announces. If the hosts differ, this node also accepts
// updates from that source host. One such ping may be forged, so it takes a second differing host
// before updates are accepted from everywhere.
func (g *Gate) ObserveHost(now time.Time, from *swim.Endpoint, known netip.AddrPort) {
	h := &g.hosts
	switch host := from.Addr.Addr(); {
	case !host.IsValid():
	case from.Addr == known:
		h.portsKept = h.portsKept || host != h.own
	case host == known.Addr():
		h.portsTranslated = now
	default:
		if host != h.alias && g.pingIsRecent(now, h.aliasSeen) {
			h.translated = now
		}
		h.alias, h.aliasSeen = host, now
	}
}

// pingIsRecent reports whether a ping received at pinged is recent enough to rely on its source
// address. It is until each member has had time to probe this node translatedFor times.
func (g *Gate) pingIsRecent(now, pinged time.Time) bool {
	return now.Sub(pinged) < translatedFor*time.Duration(g.table.Len())*g.p.ProbeInterval
}

const translatedFor = 3

// portApplies reports whether a packet from host must also have a member's announced port to count
// as that member's. For other hosts than this node's, that needs a ping which has shown that the
// network does not change ports.
func (g *Gate) portApplies(now time.Time, host netip.Addr) bool {
	if !g.p.SendsFromOwnPort || g.pingIsRecent(now, g.hosts.portsTranslated) {
		return false
	}
	return g.hosts.portsKept || host == g.hosts.own
}

// SetOwnHost sets the IP address of this node.
func (g *Gate) SetOwnHost(host netip.Addr) { g.hosts.own = host }

// SetSender sets the source address of the message that is being handled. It is invalid in a
// push/pull.
func (g *Gate) SetSender(sender netip.AddrPort) { g.hosts.sender = sender }

// Sender returns the address from the last SetSender.
func (g *Gate) Sender() netip.AddrPort { return g.hosts.sender }

// AddressAdded is called when a member has a new address. It clears SentByMember's cache if that
// says that the last sender was not a member.
func (g *Gate) AddressAdded() {
	if !g.hosts.isMember {
		g.hosts.lastSender = netip.AddrPort{}
	}
}

// MemberRemoved clears SentByMember's cache, because the last sender may no longer be a member.
func (g *Gate) MemberRemoved() { g.hosts.lastSender = netip.AddrPort{} }

// SentByMember reports whether the message that is being handled came from a member, or may have.
func (g *Gate) SentByMember(now time.Time) bool {
	h := &g.hosts
	sender := h.sender
	cannotTell := !sender.IsValid() || g.pingIsRecent(now, h.translated)
	if cannotTell {
		return true
	}
	// Accept the host that a member is known to send from, although it announces another one.
	if sender.Addr() == h.alias && g.pingIsRecent(now, h.aliasSeen) {
		return true
	}
	anyPort := !g.portApplies(now, sender.Addr())
	if anyPort {
		sender = netip.AddrPortFrom(sender.Addr(), 0)
	}
	if sender == h.lastSender {
		return h.isMember
	}
	h.read.Renew(now, time.Second)
	isSender := func(m *table.Member) bool {
		return (anyPort || m.Record().Port == sender.Port()) && m.Addr().Addr() == sender.Addr()
	}
	if h.read.Count < maxHostReads {
		found, read := g.table.FindByTag(sender.Addr(), isSender)
		h.read.Count += read
		if found {
			h.lastSender, h.isMember = sender, true
			return true
		}
	}
	h.read.Count += g.table.Len()
	if h.read.Count > maxHostReads {
		return false
	}
	h.lastSender = sender
	h.isMember = slices.ContainsFunc(g.table.All(), isSender)
	if h.isMember {
		g.table.RenewTags()
	}
	return h.isMember
}

// MayReadNonMember reports whether this node may fetch the member list of a non-member now.
func (g *Gate) MayReadNonMember(now time.Time) bool {
	return !now.Before(g.hosts.askAgain) && g.p.PushPullInterval > 0
}

// ReadsNonMember records that this node fetches a non-member's list, and delays the next fetch.
func (g *Gate) ReadsNonMember(now time.Time) {
	h := &g.hosts
	if now.Sub(h.askAgain) >= g.p.PushPullInterval {
		h.askInterval = 0
	}
	h.askInterval = min(max(2*h.askInterval, firstAskInterval), g.p.PushPullInterval)
	h.askAgain = now.Add(h.askInterval)
}

// firstAskInterval is the time between the first two fetches of a non-member's list. Each further
// interval is twice as long, up to PushPullInterval, so non-members can cause only a few fetches.
// After a PushPullInterval without any, the intervals are short again.
const firstAskInterval = 100 * time.Millisecond
