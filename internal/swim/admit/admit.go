// Package admit bounds how much a non-member may make a node believe and send. A non-member is a host at which the
// node knows no member. A newcomer is a member whose name is not in the table. A member is unheard while no member
// is known to have had an answer from it, so it may be invented. A question is a packet that the node sends at once
// because of what another node has said about a member.
//
// # What invented members can still do
//
// The limit on newcomers does not apply to a member list that a node fetches from an address given
// to Join, from a lost member while the node is alone, or from the member to which a busy seed
// refers it. That member may be the attacker.
//
// Invented members can take the places of a member's neighbours, and so all its connections for
// crash detection. Probes then notice its crash. A thousand invented members hide a crash for
// minutes, but only if the attacker answers the pings to them.
//
// While invented members fill the gossip, an unheard member gets one ping before it is removed.
// MayAskHost allows one such ping a minute to each of 64 hosts. An attacker who also invents a
// member on a joining node's host, or on 64 others, can remove that node until the next push/pull.
//
// The cluster pings members that are invented at a third party's address until it declares them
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

// Gate holds what one node has allowed lately.
type Gate struct {
	p     *swim.Params
	table *table.Table // its members are only read

	hosts      hosts
	gossiped   newMemberQuota // how many more unknown members gossip may bring
	merged     newMemberQuota // the same for push/pulls
	trusted    newMemberQuota // the same for Trusts
	questions  rate.Window    // see MayAsk
	askedHosts askedHosts
}

// New returns a gate that has allowed nothing yet.
func New(p *swim.Params, members *table.Table) Gate {
	return Gate{p: p, table: members}
}

// AdmitNewMember reports whether one more unknown member may come, and counts it. Gossip and push/pulls are counted
// apart, so forged packets do not keep out the members that push/pulls bring.
func (g *Gate) AdmitNewMember(now time.Time, byPushPull bool) bool {
	most := max(MaxNewMembers, g.table.Len())
	if byPushPull {
		return g.merged.admit(now, most)
	}
	return g.gossiped.admit(now, most)
}

// PushPullBegins makes room for the other node, which comes first in its table.
func (g *Gate) PushPullBegins() { g.merged.left = max(g.merged.left, 1) }

// maxTrusted is how many members count as heard in NewMemberWindow only because their own host has
// announced them. A non-member can invent any number on its own host. Further ones have to answer.
const maxTrusted = 16

// Trusts reports whether one more member may count as heard because its own host has announced it, and counts it.
func (g *Gate) Trusts(now time.Time) bool { return g.trusted.admit(now, maxTrusted) }

// newMemberQuota counts how many more unknown members may come within NewMemberWindow.
type newMemberQuota struct {
	since  time.Time
	left   int32
	earned int32 // see NewMemberAnswered
}

// admit counts one more newcomer. It returns false if there were more than most lately.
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

// NewMemberAnswered makes room for more newcomers, because one of them has answered this node.
func (g *Gate) NewMemberAnswered() {
	if n := &g.gossiped; n.earned < MaxEarned {
		n.earned += EarnedByAnswer
		n.left += EarnedByAnswer
	}
}

const (
	// MaxNewMembers is how many unknown members gossip may bring in NewMemberWindow, and how many
	// push/pulls may bring, or as many as there are members if that is more. So an attacker who
	// invents members makes the table grow slowly. When this node joins, there is no limit.
	// Members that arrive too fast are learned of with later push/pulls.
	MaxNewMembers   = 4096
	NewMemberWindow = time.Minute

	// In a mass start gossip brings more newcomers than that, and they answer pings. So each answer makes room
	// for EarnedByAnswer more, up to MaxEarned in NewMemberWindow. Six answers a second suffice for 10,000 in a minute.
	EarnedByAnswer = 32
	MaxEarned      = 3 * MaxNewMembers
)
