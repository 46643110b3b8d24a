//go:build unix

package serfvs

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

const receiverOutage = 500 * time.Millisecond

// cutReceiver cuts off a random member other than the sender, once for each message. The outages
// begin at even steps from first to last after their message. A negative time is before it.
func (c *cluster) cutReceiver(l load, first, last time.Duration) prelude {
	return func(i int, from *member) {
		others := slices.DeleteFunc(c.running(), func(m *member) bool { return m == from })
		cut := func() {
			c.network.Partition([]string{others[rand.N(len(others))].name})
			time.AfterFunc(receiverOutage, c.network.Heal)
		}
		begins := first + (last-first)*time.Duration(i)/time.Duration(l.count)
		if begins > 0 {
			time.AfterFunc(begins, cut)
			return
		}
		cut()
		time.Sleep(-begins)
	}
}

// withCutReceiver returns measureEvents and measureQueries with the outages of cutReceiver.
func withCutReceiver(first, last time.Duration) (events, queries method) {
	events = func(c *cluster, l load, kinds ...*kind) figures {
		return c.timeEvents(l, spread, kinds, c.cutReceiver(l, first, last))
	}
	queries = func(c *cluster, l load, kinds ...*kind) figures {
		return c.timeQueries(l, kinds, c.cutReceiver(l, first, last))
	}
	return events, queries
}

// The outage begins with the message, so only the last transmissions can reach the member. About
// one message in six misses it. If the transmissions are used up sooner, all do.
func TestGossipOutlastsAReceiversOutage(t *testing.T) {
	l := load{12, 30, apart, 0}
	events, queries := withCutReceiver(0, 0)
	for what, m := range map[string]method{"events": events, "queries": queries} {
		if missed := measure(t, m, l, ours).missed; missed > l.count*2/3 {
			t.Errorf("%d of %d %s were missed", missed, l.count, what)
		}
	}
}

// Each message is sent between 1 s before the outage and its end.
func TestFiguresReceiverOutage(t *testing.T) {
	if !*full {
		t.Skip("TestGossipOutlastsAReceiversOutage is the small form")
	}
	l := load{33, 200, apart, 0}
	row := func(what string, m method) {
		what += " among 33, one is cut off for 0.5 s"
		printRow(t, what, l, measure(t, m, l, ours), measure(t, m, l, theirs))
	}
	events, queries := withCutReceiver(-receiverOutage, time.Second)
	fmt.Fprintln(t.Output(), header)
	row("one event", events)
	row("the answers to a query", queries)
}
