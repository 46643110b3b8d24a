// Package admit limits how much a non-member can make a node accept and send, so that forged
// updates can neither fill the member list nor turn the cluster into a traffic amplifier. It uses
// these terms:
//   - A non-member is a host at which the node knows no member.
//   - A new member is one whose name is not in the member list.
//   - A member is unverified while no member is known to have had an answer from it, so it may be
//     forged.
//   - A question is a packet that the node sends to a member at once, to check what another node
//     has said about that member.
//
// # What forged members can still do
//
// The limit on new members does not apply to a member list that a node fetches from an address
// given to Join, from a lost member while the node is alone, or from the member to which a busy
// seed refers it. That member may be the attacker.
//
// Forged members can replace all of a member's neighbours, and so take all its crash-detection
// connections. Probes then detect its crash. A thousand forged members hide a crash for minutes,
// but only if the attacker answers the pings to them.
//
// While forged members fill the gossip, an unverified member gets one ping before it is removed.
// MayAskHost allows one such ping a minute to each of 64 hosts. An attacker who also forges a
// member on a joining node's host, or on 64 others, can remove that node until the next push/pull.
//
// The cluster pings members that are forged with a third party's address until it declares them
// dead. For each byte of the attacker it sends up to 60 bytes among 30 members, 140 among 150, and
// ten times as much if the attacker compresses its packets. Each member sends about 1 KB a second,
// and ten times as much or more if the names are long. Dead messages that are forged with that
// address as their sender cause further pings.
package admit

import (
	"time"

	"github.com/swimguard/memberlist/internal/rate"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/table"
)

// Gate limits what forged messages can make one node do: how many new members it accepts, and how
// many packets it sends to check claims. It also tracks the addresses that members send from.
type Gate struct {
	p     *swim.Params
	table *table.Table // read-only, except for its cache of host tags

	hosts      hosts
	gossiped   newMemberQuota // for new members from gossip
	merged     newMemberQuota // for new members from push/pulls
	trusted    newMemberQuota // for members accepted without answering a ping
	questions  rate.Window    // packets that MayAsk has allowed in this second
	askedHosts askedHosts
}

// New returns a Gate whose quotas are all unused.
func New(p *swim.Params, members *table.Table) Gate {
	return Gate{p: p, table: members}
}

// AdmitNewMember reports whether the quota allows one more new member, and counts that member.
// Gossip and push/pulls have separate quotas, so forged packets cannot keep out the members that
// push/pulls bring.
func (g *Gate) AdmitNewMember(now time.Time, byPushPull bool) bool {
	most := max(MaxNewMembers, g.table.Len())
	if byPushPull {
		return g.merged.admit(now, most)
	}
	return g.gossiped.admit(now, most)
}

// PushPullBegins makes sure that a push/pull may add at least one new member. So the peer itself,
// which is first in its list, is always accepted.
func (g *Gate) PushPullBegins() { g.merged.left = max(g.merged.left, 1) }

// maxTrusted limits how many members per NewMemberWindow are assumed real only because their alive
// message came from their own host. An attacker can forge any number of such members, so further
// ones have to answer a ping.
const maxTrusted = 16

// Trusts reports whether one more member may be assumed real without a ping, because its alive
// message came from its own host. It counts that member against maxTrusted.
func (g *Gate) Trusts(now time.Time) bool { return g.trusted.admit(now, maxTrusted) }

// newMemberQuota counts how many more new members are admitted in the current NewMemberWindow.
type newMemberQuota struct {
	since  time.Time
	left   int32
	earned int32 // what NewMemberAnswered has added to left in this window
}

// admit counts one new member, or returns false if the quota is used up. The quota is reset to most
// in each NewMemberWindow.
func (n *newMemberQuota) admit(now time.Time, most int) bool {
	if now.Sub(n.since) >= NewMemberWindow {
		*n = newMemberQuota{since: now, left: int32(most)}
	}
	if n.left == 0 {
		return false
	}
	n.left--
	return true
}

// NewMemberAnswered lets gossip add more new members, because one of them has answered this node
// and so is not forged.
func (g *Gate) NewMemberAnswered() {
	if n := &g.gossiped; n.earned < MaxEarned {
		n.earned += EarnedByAnswer
		n.left += EarnedByAnswer
	}
}

const (
	// MaxNewMembers is how many new members gossip may bring per NewMemberWindow. Push/pulls may
	// bring as many again. In a larger cluster, the limit is the number of members. So an attacker
	// who forges members can make the list grow only slowly. When this node joins, there is no
	// limit. Real members beyond the limit arrive with later push/pulls.
	MaxNewMembers   = 4096
	NewMemberWindow = time.Minute

	// When a large cluster starts, gossip brings more than MaxNewMembers real members. Unlike
	// forged ones, they answer pings. So each answer admits EarnedByAnswer more, up to MaxEarned
	// per NewMemberWindow. Six answers a second suffice for 10,000 members in a minute.
	EarnedByAnswer = 32
	MaxEarned      = 3 * MaxNewMembers
)
