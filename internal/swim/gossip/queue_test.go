package gossip

import (
	"net/netip"
	"testing"

	"github.com/swimguard/memberlist/internal/transmit"
)

// member keeps its entry, as a member of the core does.
type member struct{ news *transmit.Entry[News[member]] }

// push queues news about m.
func (m *member) push(q *Queue[member], size int) {
	m.news = q.Push(nil, m.news, News[member]{About: m}, size, 0)
}

// drop removes the news about m.
func (m *member) drop(q *Queue[member]) {
	q.Of(Accusation).Remove(m.news)
	q.Free(nil, m.news)
	m.news = nil
}

// A node without members to send to keeps only the latest news about each member. The empty queue takes no memory.
func TestGossipQueueWithoutPeersIsBounded(t *testing.T) {
	var q Queue[member]
	members := make([]member, newsBlock+1)
	for i := range 10_000 {
		members[i%len(members)].push(&q, 20+i%50)
	}
	if q.Len() != len(members) || q.made != 2*newsBlock {
		t.Errorf("%d messages queued, %d entries made, want %d, %d", q.Len(), q.made, len(members), 2*newsBlock)
	}
	q.queue.Check()
	for i := range members {
		members[i].drop(&q)
	}
	if q.Len() != 0 || q.made != 0 || q.free != nil {
		t.Errorf("%d messages queued, %d entries kept", q.Len(), q.made)
	}
	q.queue.Check()
}

func TestOffersRememberedAreBounded(t *testing.T) {
	var o Offers[member]
	m := new(member)
	for number := range uint32(2 * maxOffers) {
		o.Add(&News[member]{About: m}, "b", "me")
		o.Append(nil, number, "me", m, netip.AddrPort{})
	}
	forgotten, _, _ := o.Take(maxOffers - 1)
	if oldest, _, _ := o.Take(maxOffers); len(o.sent) != maxOffers || forgotten != nil || oldest != m {
		t.Errorf("%d offers; the last one forgotten went to %p, the oldest one kept to %p", len(o.sent), forgotten, oldest)
	}
}
