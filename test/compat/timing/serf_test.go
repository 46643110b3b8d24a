package timing

import (
	"fmt"
	"io"
	"math/rand/v2"
	"time"

	"github.com/hashicorp/serf/serf"
)

// agent is a program on Serf.
type agent struct {
	*serf.Serf
	journal
	name   string
	events chan serf.Event
}

func (a *agent) NotifyMerge(members []*serf.Member) error {
	if len(members) != 1 || members[0].Name != a.name {
		a.note("NotifyMerge")
	}
	return nil
}

// eventLoop ends with Shutdown.
func (a *agent) eventLoop() {
	for {
		select {
		case e := <-a.events:
			if user, ok := e.(serf.UserEvent); ok {
				a.note(user.Name)
			}
			a.note(e.EventType().String() + " event")
		case <-a.ShutdownCh():
			return
		}
	}
}

func (a *agent) sees(other *agent) serf.Member {
	for _, m := range a.Members() {
		if m.Name == other.name {
			return m
		}
	}
	return serf.Member{}
}

func (a *agent) join(seed *agent) error {
	_, err := a.Join([]string{seed.Memberlist().LocalNode().Address()}, true)
	return err
}

func (w *world) createAgent(name string) *agent {
	a, c := &agent{name: name, events: make(chan serf.Event, 1024)}, serf.DefaultConfig()
	c.NodeName, c.MemberlistConfig, c.LogOutput, c.EventCh, c.Merge = name, w.config(name), io.Discard, a.events, a
	s, err := serf.Create(c)
	w.must(err)
	a.Serf, w.stops = s, append(w.stops, s.Shutdown)
	go a.eventLoop()
	return a
}

// serfLife takes one member through its life in a cluster of eight.
func serfLife(w *world) {
	var peers []*agent
	for i := range 7 {
		peers = append(peers, w.createAgent(fmt.Sprint("member-", i)))
		for _, earlier := range peers[:i] {
			w.must(peers[i].join(earlier))
		}
		time.Sleep(rand.N(200 * time.Millisecond))
	}
	time.Sleep(settle)
	a := w.createAgent("new")
	has := func(status serf.MemberStatus) func(*agent) bool {
		return func(p *agent) bool { return p.sees(a).Status == status }
	}
	count(w, "of nodes list themselves after Create", []*agent{a}, has(serf.StatusAlive))

	w.call("Join", func() error { return a.join(peers[0]) })
	count(w, "of seeds list the node after Join", peers[:1], has(serf.StatusAlive))
	count(w, "of peers are listed after Join", peers, func(p *agent) bool { return a.sees(p).Status == serf.StatusAlive })
	w.must(a.UserEvent("after Join", nil, false))
	w.firstCalls(&a.journal, "NotifyMerge", "member-join event", "member-update event", "member-leave event", "member-failed event", "query event")
	count(w, "of peers get an event after Join", peers, func(p *agent) bool { return p.has("after Join") })

	time.Sleep(rand.N(time.Second))
	w.call("SetTags", func() error { return a.SetTags(map[string]string{"state": "draining"}) })
	count(w, "of members have the tags after SetTags", append(peers, a), func(p *agent) bool { return p.sees(a).Tags["state"] != "" })

	w.must(a.UserEvent("before Leave", nil, false))
	w.call("Leave", a.Leave)
	count(w, "of peers see it as left after Leave", peers, has(serf.StatusLeft))
	count(w, "of peers have the event before Leave", peers, func(p *agent) bool { return p.has("before Leave") })
	w.must(a.Shutdown())

	a, peers = peers[0], peers[1:]
	w.call("Shutdown", a.Shutdown)
	count(w, "of peers see it as alive after Shutdown", peers, has(serf.StatusAlive))
	time.Sleep(settle)
	w.call("RemoveFailedNode", func() error { return peers[0].RemoveFailedNode(a.name) })
	count(w, "of peers see it as left after RemoveFailedNode", peers, has(serf.StatusLeft))
}
