package clustertest

import (
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/ring"
	"github.com/swimguard/memberlist/status"
)

func TestOnlyTheProgramsReadMakesARefutationAnEvent(t *testing.T) {
	for reader, read := range map[string]func(*memberlist.Memberlist, *status.Server){
		"program": func(list *memberlist.Memberlist, _ *status.Server) { list.Members() },
		"ring":    func(list *memberlist.Memberlist, _ *status.Server) { ring.New(list, ring.Options{}) },
		"status":  func(_ *memberlist.Memberlist, server *status.Server) { server.Members() },
	} {
		inSite(t, 4, func(s *site) {
			var events memberlisttest.Events
			s.restart(1, time.Second, func(c *memberlist.Config) { c.Events = &events })
			list := s.lists[1]
			server := status.New(list, status.Options{})
			defer server.Close()
			time.Sleep(time.Minute)
			events.Reset()
			s.network.Pause("m0")
			for why, _ := list.Explain("m0"); why.State == memberlist.StateAlive; why, _ = list.Explain("m0") {
				time.Sleep(100 * time.Millisecond)
			}
			time.Sleep(100 * time.Millisecond)
			s.must(s.lists[2].Leave(time.Minute)) // only a read that follows an event counts
			time.Sleep(100 * time.Millisecond)
			read(list, server)
			s.network.Resume("m0")
			time.Sleep(5 * time.Second)
			if got := events.About("m0"); (len(got) > 0) != (reader == "program") {
				s.Errorf("after a read by %s: %v", reader, got)
			}
		})
	}
}
