package admit

import (
	"net/netip"
	"slices"
	"time"
)

// A leave message, or an accusation in a push/pull, makes this node send the member a packet at once: a
// question. One compressed message can hold thousands of them. So this node sends MaxQuestions in
// a second, and only the first MaxUnverifiedQuestions may go to unheard members. A member that is heard
// is asked later in any case.
const (
	MaxQuestions           = 1024
	MaxUnverifiedQuestions = 4
)

// askedHosts holds the hosts that MayAskHost has allowed in this period of NewMemberWindow.
type askedHosts struct {
	since time.Time
	hosts []netip.Addr
}

// maxAskedHosts keeps these pings to about one a second.
const maxAskedHosts = 64

// MayAskHost reports whether an unheard member on that host may get a last ping, and counts it. Each host gets one in
// NewMemberWindow, however many members it has. If the ping is not needed, the answer is no.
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

// MayAsk reports whether a member may get a question now, and counts it.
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
