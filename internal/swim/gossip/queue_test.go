package gossip

import (
	"net/netip"
	"testing"

	"github.com/swimguard/memberlist/internal/swim/table"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

// push queues an update about m.
func push(m *table.Member, q *Queue, size int) {
	m.Update = q.Push(nil, m.Update, table.Update{About: m}, size, 0)
}

// drop removes the update about m.
func drop(m *table.Member, q *Queue) {
	q.Of(Suspicion).Remove(m.Update)
	q.Free(nil, m.Update)
	m.Update = nil
}

// A node without members to send to keeps only the latest update about each member. The empty queue takes no memory.
func TestGossipQueueWithoutPeersIsBounded(t *testing.T) {
	var q Queue
	members := make([]table.Member, updateBlock+1)
	for i := range 10_000 {
		push(&members[i%len(members)], &q, 20+i%50)
	}
	if q.Len() != len(members) || q.made != 2*updateBlock {
		t.Errorf("%d messages queued, %d entries made, want %d, %d", q.Len(), q.made, len(members), 2*updateBlock)
	}
	testkit.CheckQueue(&q.queue)
	for i := range members {
		drop(&members[i], &q)
	}
	if q.Len() != 0 || q.made != 0 || q.free != nil {
		t.Errorf("%d messages queued, %d entries kept", q.Len(), q.made)
	}
	testkit.CheckQueue(&q.queue)
}

func TestOffersRememberedAreBounded(t *testing.T) {
	var o Offers
	m := new(table.Member)
	for number := range uint32(2 * maxOffers) {
		o.Add(&table.Update{About: m}, "b", "me")
		o.Append(nil, number, "me", m, netip.AddrPort{})
	}
	forgotten, _, _ := o.Take(maxOffers - 1)
	if oldest, _, _ := o.Take(maxOffers); len(o.sent) != maxOffers || forgotten != nil || oldest != m {
		t.Errorf("%d offers; the last one forgotten went to %p, the oldest one kept to %p", len(o.sent), forgotten, oldest)
	}
}
