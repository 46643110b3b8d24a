package main

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/cmd/memberlist/internal/agent"
	"github.com/swimguard/memberlist/cmd/memberlist/internal/hooks"
	"github.com/swimguard/memberlist/internal/test/promise"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/status"
)

// Each member's events reach a handler in a possible order, and the last one agrees with
// "memberlist members". A user event runs a handler at most once, and once on every healthy agent,
// also across a reload and a graceful stop.
//
// The handlers are webhooks, because a script cannot take virtual time.
func TestPromiseHandlers(t *testing.T) {
	promise.Check(t, testkit.Sample[uint64](t, 45, 3), func(r *promise.Run) {
		h := newHandlerRun(r)
		for range 30 {
			h.step()
			time.Sleep(r.Between(0, promise.OneOf(r, 0, 100*time.Millisecond, 2*time.Second, 20*time.Second)))
			if r.OneIn(3) {
				h.checkLastEvents()
			}
		}
		h.faults.EndAll()
		time.Sleep(eventBound)
		h.checkLastEvents()
		for _, p := range h.all {
			h.checkOrder(p)
			h.checkUserEvents(p)
		}
	})
}

// These bounds are from docs/guarantees.md.
const (
	healthyAfter = time.Minute      // a member is healthy this long after its last fault
	eventBound   = 30 * time.Second // a user event arrives within this time
	joinedAfter  = 10 * time.Second // if its receiver has joined this long before
)

type handlerRun struct {
	*fleet
	hooks     *webhooks[hooks.Event]
	frail     []string // the minority that gets faults
	plain     bool
	snapshots bool

	sent      []sentEvent
	forgotten map[string]time.Time // when "memberlist forget" first named a host
	version   int                  // rises with each change of a tag
}

type sentEvent struct {
	payload string
	from    *agentProcess
	at      time.Time
}

func newHandlerRun(r *promise.Run) *handlerRun {
	h := &handlerRun{plain: r.OneIn(6), forgotten: map[string]time.Time{}}
	h.snapshots = !h.plain && r.OneIn(3)
	h.hooks = receiveWebhooks[hooks.Event](r, promise.OneOf[time.Duration](r, 0, 20, 200)*time.Millisecond)
	hosts := hostNames(promise.OneOf(r, 3, 3, 4, 5, 6, 9))
	h.frail = promise.SomeOf(r, (len(hosts)-1)/2, hosts[2:])
	common := []string{"-key", testKeys[0], joinFlag(2 + r.Rand.IntN(len(hosts)-1))}
	if h.plain {
		common = append(common, "-plain")
	} else if r.OneIn(3) {
		common = append(common, "-reconnect-timeout=20s", "-tombstone-timeout=10s")
	}
	r.Logf("%d agents with %v; snapshots: %v; a handler takes %v", len(hosts), common[2:], h.snapshots, h.hooks.delay)
	h.fleet = newFleet(r, hosts, func(p *agentProcess) []string {
		h.configure(p)
		flags := append([]string{"-config", p.host + ".json"}, common...)
		if h.snapshots {
			flags = append(flags, "-snapshot", p.host+".snapshot")
		}
		return flags
	})
	h.faults.Add(hosts...)
	time.Sleep(joinedAfter + 5*time.Second)
	return h
}

// lastingHandler returns the URL of the handler that p keeps through all reloads.
func lastingHandler(p *agentProcess) string { return "http://" + p.id + "/lasting" }

// passingHandler returns the URL of the handler that reloads add, change and remove.
func passingHandler(p *agentProcess) string { return "http://" + p.id + "/passing" }

// configure writes new settings for p.
func (h *handlerRun) configure(p *agentProcess) {
	on := []string{lastingHandler(p)}
	if h.OneIn(2) {
		on = append(on, promise.OneOf(h.Run, "", "user,member-join=")+passingHandler(p))
	}
	settings := map[string]any{"on": promise.SomeOf(h.Run, 2, on)}
	if !h.plain {
		h.version++
		settings["tags"] = map[string]string{"version": strconv.Itoa(h.version)}
	}
	data, _ := json.Marshal(settings)
	if err := os.WriteFile(p.host+".json", data, 0o600); err != nil {
		h.Fatal(err)
	}
}

// step does one thing that an operator or a fault does. Events are sent right before a reload or a
// stop, so that some wait for the handler or for gossip then.
func (h *handlerRun) step() {
	p := h.anyRunning()
	lasting := h.faults.Lasting()
	switch n := h.Rand.IntN(20); {
	case n < 4:
		h.send(p)
	case n < 7:
		h.send(h.anyRunning())
		h.configure(p)
		if !h.command(p, "reload") {
			h.Errorf("the reload of %s has failed, want success", p.id)
		}
	case n < 10:
		h.send(promise.OneOf(h.Run, p, h.anyRunning()))
		time.Sleep(h.Between(0, promise.OneOf(h.Run, 0, 400*time.Millisecond)))
		h.faults.Roll([]string{p.host}, 1, 0)
	case n < 11:
		for _, host := range h.faults.Running() {
			h.faults.Roll([]string{host}, 1, h.Between(0, 5*time.Second))
			h.send(h.anyRunning())
		}
	case n < 12 && !h.plain:
		host := promise.OneOf(h.Run, h.frail...)
		if h.forgotten[host].IsZero() {
			h.forgotten[host] = time.Now()
		}
		h.command(p, "forget "+promise.OneOf(h.Run, "", "-prune ")+host)
	case n < 16 && len(lasting) > 0:
		h.faults.End(promise.OneOf(h.Run, lasting...))
	default:
		hosts := promise.SomeOf(h.Run, 1+h.Rand.IntN(2), h.frail)
		h.faults.Begin(h.draw(hosts, promise.Cut, promise.Lossy, promise.Slow, promise.Kill, promise.PowerOff, promise.Leave))
	}
}

// send sends up to five user events from p.
func (h *handlerRun) send(p *agentProcess) {
	for range promise.OneOf(h.Run, 1, 1, 5) {
		payload := fmt.Sprint("e", len(h.sent))
		if !h.plain && h.command(p, "event deploy "+payload) {
			h.sent = append(h.sent, sentEvent{payload, p, time.Now()})
		}
	}
}

// stateAfter maps the events about members to the state in "memberlist members".
var stateAfter = map[string]string{
	"member-join": "alive", "member-update": "alive", "member-failed": "failed", "member-leave": "left", "member-reap": "",
}

// eventsAfter has the events that can come next in each state. A failed member leaves by
// "memberlist forget", or if its leave message is late.
var eventsAfter = map[string][]string{
	"":       {"member-join"},
	"alive":  {"member-update", "member-failed", "member-leave"},
	"failed": {"member-join", "member-leave", "member-reap"},
	"left":   {"member-join", "member-reap"},
}

func (h *handlerRun) memberEvents(p *agentProcess) []hooks.Event {
	return slices.DeleteFunc(h.hooks.at(lastingHandler(p)), func(e hooks.Event) bool {
		_, isAboutMember := stateAfter[e.Kind]
		return !isAboutMember
	})
}

// story returns the events about a member that the handler of p has got.
func (h *handlerRun) story(p *agentProcess, member string) (text string) {
	for _, e := range h.memberEvents(p) {
		if e.Name == member {
			text += fmt.Sprintf("\n\t%s %s %v %s", clockOf(e.Time), e.Kind, e.Tags, e.Text)
		}
	}
	return text
}

// checkOrder checks that each event about a member can follow the one before, and has a cause.
func (h *handlerRun) checkOrder(p *agentProcess) {
	last := map[string]hooks.Event{}
	for _, e := range h.memberEvents(p) {
		before := last[e.Name]
		last[e.Name] = e
		if h.plain && e.Name == p.host { // a plain agent does not report its own join
			continue
		}
		h.Count("events about members in order", 1)
		if want := eventsAfter[stateAfter[before.Kind]]; !slices.Contains(want, e.Kind) || e.Time.Before(before.Time) {
			h.Errorf("%s got %s of %s at %s, want a later one of %v:%s", p.id, e.Kind, e.Name, clockOf(e.Time), want, h.story(p, e.Name))
		}
		if !h.hasCause(p, e) {
			h.Errorf("%s got %s of %s at %s, want none without a cause:%s", p.id, e.Kind, e.Name, clockOf(e.Time), h.story(p, e.Name))
		}
	}
}

// hasCause reports whether the test has done anything that explains a leave or a failure.
func (h *handlerRun) hasCause(p *agentProcess, e hooks.Event) bool {
	switch e.Kind {
	case "member-leave":
		hasLeft := func(q *agentProcess) bool { return !q.killed && !q.stopped.IsZero() && !q.stopped.After(e.Time) }
		forgotten := h.forgotten[e.Name]
		return slices.ContainsFunc(h.processesOf(e.Name), hasLeft) || !forgotten.IsZero() && !forgotten.After(e.Time)
	case "member-failed":
		begin := e.Time.Add(-healthyAfter)
		return h.hadFault(e.Name, begin, e.Time) || h.hadFault(p.host, begin, e.Time)
	}
	return true
}

// checkLastEvents waits until all handlers are idle, and compares their last events with the lists.
func (h *handlerRun) checkLastEvents() {
	for synctest.Wait(); h.hooks.isBusy(); synctest.Wait() {
		time.Sleep(h.hooks.delay)
	}
	for _, host := range h.faults.Running() {
		p := h.latest[host]
		last := map[string]hooks.Event{}
		for _, e := range h.memberEvents(p) {
			last[e.Name] = e
		}
		listed := h.members(p)
		for _, name := range h.hosts {
			if h.plain && name == host {
				continue
			}
			h.Count("last events compared with the list", 1)
			if e, m := last[name], listed[name]; !agrees(e, m) {
				h.Fatalf("at %s %s lists %s as %q with %v, want that to agree with its handler's last event:%s",
					clockOf(time.Now()), p.id, name, m.State, m.Tags, h.story(p, name))
			}
		}
	}
}

func agrees(e hooks.Event, m status.Member) bool {
	if m.State == "alive" || m.State == "suspect" {
		return stateAfter[e.Kind] == "alive" && maps.Equal(e.Tags, m.Tags)
	}
	return stateAfter[e.Kind] == m.State
}

// calls returns how often a handler has run for each payload.
func (h *handlerRun) calls(url string) map[string]int {
	calls := map[string]int{}
	for _, e := range h.hooks.at(url) {
		if e.Kind == "user" {
			calls[e.Payload]++
		}
	}
	return calls
}

func (h *handlerRun) checkUserEvents(p *agentProcess) {
	lasting := h.calls(lastingHandler(p))
	passing := h.calls(passingHandler(p))
	for _, e := range h.sent {
		if lasting[e.payload] > 1 || passing[e.payload] > 1 {
			h.Errorf("%s ran its handlers %d and %d times for %s, want at most once", p.id, lasting[e.payload], passing[e.payload], e.payload)
		}
		if h.isOwed(e, p) {
			h.Count("user events owed to a healthy agent", 1)
			if lasting[e.payload] == 0 {
				h.Errorf("%s never ran its handler for %s, which %s sent at %s; want once", p.id, e.payload, e.from.id, clockOf(e.at))
			}
		}
		if lasting[e.payload] > 0 {
			h.checkNotRepeated(e, p)
		}
	}
	for _, line := range decodeLines[agent.Line](h.Run, p.output()) {
		if line.Event.Event == "event" && !p.killed {
			h.Count("user events that an agent has printed", 1)
			if lasting[line.Payload] == 0 {
				h.Errorf("%s printed %s at %s, but never ran its handler; want once", p.id, line.Payload, clockOf(line.Time))
			}
		}
	}
}

// isOwed reports whether e must reach p. Its sender may stop gracefully at once.
func (h *handlerRun) isOwed(e sentEvent, p *agentProcess) bool {
	begin := e.at.Add(-healthyAfter)
	end := e.at.Add(eventBound)
	areHealthy := !h.hadFault(e.from.host, begin, end) && !h.hadFault(p.host, begin, end)
	return areHealthy && p.ranThrough(e.at.Add(-joinedAfter), end)
}

// checkNotRepeated checks that no later agent on the host of p has run its handler for e again. The
// exception is in docs/serf.md, "Old events": the first member that such an agent meets may be
// behind because of a fault.
func (h *handlerRun) checkNotRepeated(e sentEvent, p *agentProcess) {
	processes := h.processesOf(p.host)
	for _, later := range processes[slices.Index(processes, p)+1:] {
		hadFault := func(host string) bool { return h.hadFault(host, later.started.Add(-healthyAfter), later.started) }
		isExcused := slices.ContainsFunc(h.hosts, hadFault)
		isRepeated := h.calls(lastingHandler(later))[e.payload] > 0
		switch {
		case isExcused && isRepeated:
			h.Count("exception: user events repeated by a restart during a fault", 1)
		case isRepeated:
			h.Errorf("%s ran its handler for %s, and %s did so again; want once", p.id, e.payload, later.id)
		case !isExcused:
			h.Count("user events that a restart must not repeat", 1)
		}
	}
}
