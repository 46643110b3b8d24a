package swim

import (
	"net/netip"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/wire"
)

// The address of a member that has crashed may belong to a node of another cluster within
// seconds. Until the members notice the crash, and for some time after it, they gossip to
// that address. So a node believes news of members that it does not know, or of new addresses,
// only if it comes from the host of a member, and with UDP from its port, because clusters can share
// a host. Push/pulls bring the same news with the id of the cluster.
//
// Some networks translate addresses, and some transports do not know them. There a host proves
// nothing, so the node believes all news.

// hosts knows whether the host that sent a message is that of a member.
type hosts struct {
	sender netip.AddrPort // of the message that is being handled; invalid in a push/pull

	// What the pings of members have shown, and when.
	alias           netip.Addr // a member has sent from this host, which is not its own
	aliasSeen       time.Time
	translated      time.Time // there are several such hosts
	portsTranslated time.Time // a member has sent from another port than its own

	// The last answer: whether a member is at last, where port 0 is any port.
	// One packet often brings news of
	// many newcomers, so a yes stays valid while members come.
	last   netip.AddrPort
	member bool

	// Entries of the table that were read since the second began.
	second time.Time
	read   int

	// strangersNews reads no table before askAgain, which is askPause after the last one.
	askAgain time.Time
	askPause time.Duration
}

// maxHostReads bounds the entries that a node reads in a second to find hosts, because
// forged packets can come from a new host each time. It takes 2 to 13 percent of the time of a
// processor, more in a larger table. Beyond that, news that needs a search waits for a
// push/pull.
const maxHostReads = 1 << 23

// noteHost learns from the ping of a member whether addresses are translated. Anybody can forge
// such a ping. So the first other host only counts as that of a member, and it takes a second one
// until hosts prove nothing.
func (c *Core) noteHost(now time.Time, from *Endpoint, m *member) {
	h, known := &c.hosts, m.endpoint().Addr
	switch host := from.Addr.Addr(); {
	case from.Addr == known || !host.IsValid():
	case host == known.Addr():
		h.portsTranslated = now
	default:
		if host != h.alias && c.stillCounts(now, h.aliasSeen) {
			h.translated = now
		}
		h.alias, h.aliasSeen = host, now
	}
}

// stillCounts reports whether a ping from that time still says something about addresses. Each member
// probes this node once in as many intervals as there are members. A ping counts for translatedFor
// such rounds.
func (c *Core) stillCounts(now, pinged time.Time) bool {
	return now.Sub(pinged) < translatedFor*time.Duration(c.table.len())*c.p.ProbeInterval
}

const translatedFor = 3

// sentByMember reports whether the message that is being handled came from a member, or may have.
func (c *Core) sentByMember(now time.Time) bool {
	h, sender := &c.hosts, c.hosts.sender
	if !sender.IsValid() || c.stillCounts(now, h.translated) || sender.Addr() == h.alias && c.stillCounts(now, h.aliasSeen) {
		return true
	}
	anyPort := !c.p.SendsFromOwnPort || c.stillCounts(now, h.portsTranslated)
	if anyPort {
		sender = netip.AddrPortFrom(sender.Addr(), 0)
	}
	if sender == h.last {
		return h.member
	}
	if now.Sub(h.second) >= time.Second {
		h.second, h.read = now, 0
	}
	if h.read += c.table.len(); h.read > maxHostReads {
		return false
	}
	h.last = sender
	h.member = slices.ContainsFunc(c.table.all, func(m *member) bool {
		return (anyPort || m.node.Port == sender.Port()) && m.endpoint().Addr.Addr() == sender.Addr()
	})
	return h.member
}

// strangersNews counts news that is not believed because of the host that it came from.
// That host may be a member too, which this node does not know yet: when many nodes join at
// the same moment, or when this node has lost all others. So this node reads the other table,
// and exchanges tables if it is that of its own cluster. It tells the host nothing before that,
// because the sender of a packet can be forged.
func (c *Core) strangersNews(now time.Time) {
	c.dropped(reason.NotMember)
	h := &c.hosts
	if now.Before(h.askAgain) || c.p.PushPullInterval <= 0 || c.leaving {
		return
	}
	if now.Sub(h.askAgain) >= c.p.PushPullInterval {
		h.askPause = 0
	}
	h.askPause = min(max(2*h.askPause, firstAskPause), c.p.PushPullInterval)
	h.askAgain = now.Add(h.askPause)
	c.dial(now, Dial{Kind: DialPushPull, To: Endpoint{Addr: h.sender}, Look: true}, nil)
}

// firstAskPause is the time between the first two tables that strangersNews reads. Each further
// pause is twice as long, up to PushPullInterval, so strangers can cause only a few. After a
// PushPullInterval without such news the pauses are short again.
const firstAskPause = 100 * time.Millisecond

// handleGossip handles an alive message that came in a packet.
func (c *Core) handleGossip(now time.Time, from *Endpoint, a *wire.Alive) {
	c.hosts.sender = from.Addr
	c.handleAlive(now, a)
	c.hosts.sender = netip.AddrPort{}
}
