package admit

import (
	"net/netip"
	"slices"
	"time"
)

// When a leave message or a push/pull says that a member has left or failed, this node sends that
// member a packet at once to check: a question. One compressed message could cause thousands, so
// the limit is MaxQuestions per second. Only the first MaxUnverifiedQuestions may go to unverified
// members, which have never answered anybody. Other members are asked later in any case.
const (
	MaxQuestions           = 1024
	MaxUnverifiedQuestions = 4
)

// askedHosts holds the hosts that MayAskHost has allowed in the current NewMemberWindow.
type askedHosts struct {
	since time.Time
	hosts []netip.Addr
}

// maxAskedHosts limits the pings that MayAskHost allows to about one a second.
const maxAskedHosts = 64

// MayAskHost reports whether an unverified member on host may get a ping before it is removed, and
// counts the ping. Each host gets one ping per NewMemberWindow, however many members it has. The
// result is false if needed is false.
func (g *Gate) MayAskHost(now time.Time, host netip.Addr, needed bool) bool {
	a := &g.askedHosts
	if now.Sub(a.since) >= NewMemberWindow {
		*a = askedHosts{since: now}
	}
	if !needed || len(a.hosts) == maxAskedHosts || slices.Contains(a.hosts, host) {
		return false
	}
	a.hosts = append(a.hosts, host)
	return true
}

// MayAsk reports whether the rate limit allows one more packet that checks whether a member has
// really left or failed. If so, it counts the packet.
func (g *Gate) MayAsk(now time.Time, verified bool) bool {
	q := &g.questions
	q.Renew(now, time.Second)
	restIsForVerified := q.Count >= MaxUnverifiedQuestions
	if q.Count >= MaxQuestions || (restIsForVerified && !verified) {
		return false
	}
	q.Count++
	return true
}
