package channel_test

import (
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/serf"
)

func TestBesideSerf(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		events := make(chan serf.Event, 100)
		cluster := memberlisttest.NewClusterOf(t, 0, func(list *memberlist.Config) (*serf.Serf, error) {
			list.Wires = 0
			c := serf.DefaultConfig()
			c.NodeName, c.EventCh, c.LogOutput, c.MemberlistConfig = list.Name, events, io.Discard, list
			return serf.Create(c)
		})
		start := func(name string) *node { return &node{Memberlist: cluster.Add(name).Memberlist(), t: t} }
		a := start("a").open()
		b := start("b")
		time.Sleep(time.Second)
		before := len(events)
		b.open()
		time.Sleep(time.Second)
		a.delivers(b, 40, 60_000)
		b.delivers(a, 40, 60_000)
		if len(events) != before {
			t.Errorf("the channel has caused %d events", len(events)-before)
		}
	})
}
