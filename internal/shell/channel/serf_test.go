package channel_test

import (
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/serf"
)

func TestBesideSerf(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network, events := memberlisttest.New(memberlisttest.Options{}), make(chan serf.Event, 100)
		t.Cleanup(network.Close)
		start := func(name string) *node {
			c := serf.DefaultConfig()
			c.NodeName, c.EventCh, c.LogOutput = name, events, io.Discard
			c.MemberlistConfig.Transport, c.MemberlistConfig.LogOutput = network.Transport(name), io.Discard
			s, err := serf.Create(c)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { s.Shutdown() })
			return &node{Memberlist: s.Memberlist(), t: t}
		}
		a := start("a").open()
		b := start("b").join(a)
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
