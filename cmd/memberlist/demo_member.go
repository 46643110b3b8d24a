package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/cmd/memberlist/internal/agent"
	"github.com/swimguard/memberlist/serf"
)

// demoMember is a member of the demo's cluster. It records the events that the member gets.
type demoMember struct {
	name    string
	node    *serf.Serf
	list    *memberlist.Memberlist // the Memberlist that node runs on
	running bool                   // false after the member has left

	mu      sync.Mutex
	events  map[string]time.Time // when each user event arrived, by name and payload
	changes map[string]change    // the latest event about each member, by name
}

// change is an event about a member, with the time of its arrival.
type change struct {
	at time.Time
	serf.Member
}

// demoConfig returns the LAN configuration, on any free port of 127.0.0.1.
func demoConfig(name string, logs io.Writer) *memberlist.Config {
	c := memberlist.DefaultLANConfig()
	c.Name = name
	c.BindAddr = "127.0.0.1"
	c.BindPort = 0
	c.AdvertisePort = 0
	// With eight members and the LAN configuration, some member misses about one
	// update in a thousand, until the next push/pull. The demo does not wait for a
	// push/pull, so it makes this less likely.
	c.RetransmitMult *= 2
	c.LogOutput = logs
	return c
}

// stopMember ends a member when the demo is over. The member leaves first, or the log would end in
// warnings. It does not wait for the leave to spread, because the other members stop too.
func stopMember(node *serf.Serf) {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	node.LeaveContext(ctx)
	node.Shutdown()
}

// startMember creates a member that has joined no other.
func startMember(list *memberlist.Config) (m *demoMember, err error) {
	m = &demoMember{name: list.Name, running: true, events: map[string]time.Time{}, changes: map[string]change{}}
	c := agent.SerfConfig(list, demoTags)
	c.OnMemberEvent, c.OnUserEvent = m.handleMemberEvent, m.handleUserEvent
	// An error is ignored here, because the demo step reports a missing answer.
	c.OnQuery = func(q *serf.Query) { q.Respond([]byte(demoLoad(m.name))) }
	m.node, err = serf.Create(c)
	if err != nil {
		return nil, fmt.Errorf("%s could not start: %w", m.name, err)
	}
	m.list = m.node.Memberlist()
	return m, nil
}

// demoLoad returns a made-up load figure for a member.
func demoLoad(name string) string { return strconv.Itoa(int(name[0])*37%100) + "%" }

func (m *demoMember) handleUserEvent(e serf.UserEvent) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.events[e.Name+" "+string(e.Payload)] = time.Now()
}

func (m *demoMember) handleMemberEvent(e serf.MemberEvent) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, changed := range e.Members {
		m.changes[changed.Name] = change{time.Now(), changed}
	}
}

// received reports whether and when this member received a user event.
func (m *demoMember) received(name, payload string) (time.Time, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	at, ok := m.events[name+" "+payload]
	return at, ok
}

// latest returns the last event that this member got about the member name. If there was none, the
// status is serf.StatusNone.
func (m *demoMember) latest(name string) change {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.changes[name]
}

// alive returns the sorted names of the members that this one lists as alive.
func (m *demoMember) alive() (names []string) {
	for _, other := range m.node.Members() {
		if other.Status == serf.StatusAlive {
			names = append(names, other.Name)
		}
	}
	slices.Sort(names)
	return names
}
