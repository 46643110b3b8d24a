package compat

import (
	"testing"
	"time"

	memberlist "github.com/swimguard/memberlist"
)

func TestWatchOfAnUnmodifiedMember(t *testing.T) {
	bubble(t, func(t *testing.T) {
		c := newCluster(t, newMemory(), modes[0], fakePace, proportion{1, 1, ours})
		defer c.close()
		c.start()
		we, they := c.nodes[0].(*ourNode), c.nodes[1].(*theirNode)
		if err := we.join(they.addr()); err != nil {
			t.Fatal(err)
		}
		events := make(chan memberlist.WatchEvent, 100)
		w, err := we.list.Watch(they.conf.Name, memberlist.WatchConfig{Phi: 8, Notify: func(e memberlist.WatchEvent) { events <- e }})
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		if !w.Up() || len(events) != 0 {
			t.Fatal("a healthy member went down")
		}
		they.list.Shutdown()
		time.Sleep(700 * time.Millisecond)
		if w.Up() || len(events) != 1 {
			t.Fatal("not down after 0.7 s")
		}
	})
}
