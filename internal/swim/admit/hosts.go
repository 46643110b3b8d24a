package admit

import (
	"net/netip"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/rate"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/table"
)

// The address of a member that has crashed may belong to a node of another cluster within
// seconds. Until the members notice the crash, and for some time after it, they gossip to
// that address. So a node believes updates about members that it does not know, or about new addresses,
// only if they come from the host of a member, and with UDP from its port, because clusters can share
// a host. Push/pulls bring the same updates with the id of the cluster.
//
// Some networks translate addresses, and some transports do not know them. There a host proves
// nothing, so the node believes all updates.

// hosts knows whether a message came from a member.
type hosts struct {
	own    netip.Addr     // of this node; invalid if it is no member
	sender netip.AddrPort // of the message that is being handled; invalid in a push/pull

	// What the pings of members have shown, and when.
	alias           netip.Addr // a member has sent from this host, which is not its own
	aliasSeen       time.Time
	translated      time.Time // there are several such hosts
	portsTranslated time.Time // a member has sent from another port than its own
	portsKept       bool      // a member on another host has sent from its own port

	// The last result of SentByMember, because one packet often brings updates about many newcomers. Port 0
	// means any port.
	lastSender netip.AddrPort
	isMember   bool

	read rate.Window // entries of the table that were read in this second

	// No non-member's table is read before askAgain, which is askInterval after the last one.
	askAgain    time.Time
	askInterval time.Duration
}

// maxHostReads bounds the entries that a node reads in a second to find hosts, because
// forged packets can come from a new host each time. It takes 2 to 13 percent of the time of a
// processor, more in a larger table. Beyond that, updates that need a search wait for a
// push/pull.
const maxHostReads = 1 << 23

// ObserveHost learns from the ping of the member at known whether addresses are translated. Anybody can forge
// such a ping. So one other host is only accepted as a member's. After a second one, this node
// accepts updates from all hosts.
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

// pingIsRecent reports whether a ping from that time still says something about addresses. Each member
// probes this node once in as many intervals as there are members. A ping counts for translatedFor
// such rounds.
func (g *Gate) pingIsRecent(now, pinged time.Time) bool {
	return now.Sub(pinged) < translatedFor*time.Duration(g.table.Len())*g.p.ProbeInterval
}

const translatedFor = 3

// portApplies reports whether a member on that host would send from the port that it announces. Between
// hosts, ports may be mapped until a ping has shown that they are not.
func (g *Gate) portApplies(now time.Time, host netip.Addr) bool {
	if !g.p.SendsFromOwnPort || g.pingIsRecent(now, g.hosts.portsTranslated) {
		return false
	}
	return g.hosts.portsKept || host == g.hosts.own
}

// SetOwnHost says on which host this node is.
func (g *Gate) SetOwnHost(host netip.Addr) { g.hosts.own = host }

// SetSender says where the message that is being handled came from. That is invalid in a push/pull.
func (g *Gate) SetSender(sender netip.AddrPort) { g.hosts.sender = sender }

// Sender returns what SetSender was told.
func (g *Gate) Sender() netip.AddrPort { return g.hosts.sender }

// AddressAdded says that a member has a new address, so a non-member may be a member now.
func (g *Gate) AddressAdded() {
	if !g.hosts.isMember {
		g.hosts.lastSender = netip.AddrPort{}
	}
}

// MemberRemoved says that a member has left the table.
func (g *Gate) MemberRemoved() { g.hosts.lastSender = netip.AddrPort{} }

// SentByMember reports whether the message that is being handled came from a member, or may have.
func (g *Gate) SentByMember(now time.Time) bool {
	h := &g.hosts
	sender := h.sender
	cannotTell := !sender.IsValid() || g.pingIsRecent(now, h.translated)
	if cannotTell {
		return true
	}
	if sender.Addr() == h.alias && g.pingIsRecent(now, h.aliasSeen) { // a member sends from a host that it does not announce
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

// MayReadNonMember reports whether this node may read the table of a non-member now.
func (g *Gate) MayReadNonMember(now time.Time) bool {
	return !now.Before(g.hosts.askAgain) && g.p.PushPullInterval > 0
}

// ReadsNonMember notes that it does.
func (g *Gate) ReadsNonMember(now time.Time) {
	h := &g.hosts
	if now.Sub(h.askAgain) >= g.p.PushPullInterval {
		h.askInterval = 0
	}
	h.askInterval = min(max(2*h.askInterval, firstAskInterval), g.p.PushPullInterval)
	h.askAgain = now.Add(h.askInterval)
}

// firstAskInterval is the time between the first two tables of non-members that a node reads. Each further
// pause is twice as long, up to PushPullInterval, so non-members can cause only a few. After a
// PushPullInterval without such updates the pauses are short again.
const firstAskInterval = 100 * time.Millisecond
