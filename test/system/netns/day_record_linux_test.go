package netns

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// dayRecord collects what the programs print, and judges the agents' reports.
type dayRecord struct {
	began  time.Time
	limits dayLimits
	update chan struct{} // has a value after a change

	mu      sync.Mutex
	agents  map[string][]*dayAgent // all processes of a member, the oldest first
	pages   [2][]string            // the lines of the last operation but one, and of the last
	faults  []string               // each fails the test
	remarks []string               // unwelcome, but no broken promise
	counts  map[string]int
}

// dayAgent is one process of a member. The fields after addr are guarded by the record.
type dayAgent struct {
	dayProcess
	name, addr string

	started    time.Time // when it said so
	stopped    time.Time // just before the signal
	killed     bool
	knows      map[string]string  // addresses by name, from its events
	failed     map[string]string  // the same, for members whose last event is "failed"
	reportedBy map[*dayAgent]bool // the processes that have reported its end
}

// dayEvent is a line of an agent's standard output.
type dayEvent struct {
	Time                    time.Time
	Event, Name, Addr, Text string
}

func newDayRecord(limits dayLimits) *dayRecord {
	return &dayRecord{
		began: time.Now(), limits: limits, update: make(chan struct{}, 1),
		agents: map[string][]*dayAgent{}, counts: map[string]int{},
	}
}

// change calls f with the lock held, and wakes the test.
func (r *dayRecord) change(f func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f()
	select {
	case r.update <- struct{}{}:
	default:
	}
}

func (r *dayRecord) awaitUpdate(most time.Duration) {
	select {
	case <-r.update:
	case <-time.After(most):
	}
}

// await reports whether a condition, which it checks with the lock held, holds within the timeout.
func (r *dayRecord) await(timeout time.Duration, holds func() bool) bool {
	for deadline := time.Now().Add(timeout); ; r.awaitUpdate(time.Until(deadline)) {
		r.mu.Lock()
		ok := holds()
		r.mu.Unlock()
		if ok || time.Now().After(deadline) {
			return ok
		}
	}
}

func (r *dayRecord) add(name, addr string) *dayAgent {
	a := &dayAgent{name: name, addr: addr, knows: map[string]string{}, failed: map[string]string{}, reportedBy: map[*dayAgent]bool{}}
	r.change(func() { r.agents[name] = append(r.agents[name], a) })
	return a
}

func (r *dayRecord) count(what string) { r.change(func() { r.counts[what]++ }) }
func (r *dayRecord) turnPage()         { r.change(func() { r.pages = [2][]string{r.pages[1], nil} }) }

// note keeps a line for the report of a failure, and returns it with its time.
func (r *dayRecord) note(from, text string) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	line := fmt.Sprintf("%8.3f %s: %s", time.Since(r.began).Seconds(), from, text)
	r.pages[1] = append(r.pages[1], line)
	return line
}

// dayWordy matches the parts of a log line that do not help to find a fault.
var dayWordy = regexp.MustCompile(`^\{"time":"[^"]*","level":|,"(advice|status)":.*`)

// log takes a line of an agent's standard error, unless the line repeats an event.
func (r *dayRecord) log(a *dayAgent, line string) {
	if !strings.Contains(line, `"msg":"member event"`) {
		r.note(a.name+" log", dayWordy.ReplaceAllString(line, ""))
	}
}

// event takes a line of an agent's standard output.
func (r *dayRecord) event(on *dayAgent, line string) {
	var e dayEvent
	if err := json.Unmarshal([]byte(line), &e); err != nil {
		r.change(func() { r.faults = append(r.faults, fmt.Sprintf("%s has printed %q: %v", on.name, line, err)) })
		return
	}
	line = r.note(on.name, strings.TrimSpace(strings.Join([]string{e.Event, e.Name, e.Addr, e.Text}, " ")))
	r.change(func() {
		failedAt := on.failed[e.Name]
		delete(on.failed, e.Name)
		switch e.Event {
		case "started":
			on.started, on.knows[e.Name] = e.Time, e.Addr
		case "joined", "updated":
			on.knows[e.Name] = e.Addr
		case "failed":
			on.failed[e.Name] = e.Addr
			delete(on.knows, e.Name)
			r.judge(on, e, line)
		case "left":
			delete(on.knows, e.Name)
			if failedAt != e.Addr { // otherwise it corrects the reason of a report that is judged already
				r.judge(on, e, line)
			}
		}
	})
}

// judge counts a report of a failure or a leave. The lock is held.
func (r *dayRecord) judge(on *dayAgent, e dayEvent, line string) {
	gone := r.subject(on, e)
	if gone == nil {
		r.counts["FALSE report"]++
		r.faults = append(r.faults, "a running member is reported: "+line)
		return
	}
	gone.reportedBy[on] = true
	r.counts["true report"]++
	if e.Event == "failed" && !gone.killed {
		r.counts["leave seen as a failure"]++
		r.remarks = append(r.remarks, "the member was told to leave: "+line)
	}
}

// subject returns the stopped process that a report is about, or nil if the report is false. While
// a member does not run, every report is true. Once it runs again, each other process may still
// report each end once, if that is soon enough. The lock is held.
func (r *dayRecord) subject(on *dayAgent, e dayEvent) *dayAgent {
	all := r.agents[e.Name]
	newest := len(all) - 1
	for newest >= 0 && (all[newest].started.IsZero() || all[newest].started.After(e.Time)) {
		newest--
	}
	if newest < 0 {
		return nil
	}
	running := all[newest]
	if !running.stopped.IsZero() && !running.stopped.After(e.Time) {
		return running
	}
	limit := r.limits.update
	if e.Addr != running.addr {
		limit = r.limits.whole // the former address is silent, which takes a suspicion to find
	}
	for i, gone := range slices.Backward(all[:newest]) {
		if gone.addr == e.Addr && !gone.reportedBy[on] && e.Time.Sub(all[i+1].started) <= limit {
			return gone
		}
	}
	return nil
}

// exit takes the end of an agent's process.
func (r *dayRecord) exit(a *dayAgent, err error) {
	line := r.note(a.name, fmt.Sprint("has ended; error: ", err))
	r.change(func() {
		if a.stopped.IsZero() {
			r.faults = append(r.faults, "nobody has stopped this agent: "+line)
		} else if err != nil && !a.killed {
			r.counts["leave with an error"]++
			r.remarks = append(r.remarks, line)
		}
	})
}

// state returns the new faults and remarks, and which members are missing by the agents' events.
func (r *dayRecord) state() (faults, remarks []string, missing string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	faults, remarks, r.faults, r.remarks = r.faults, r.remarks, nil, nil
	newest := func(name string) *dayAgent { return r.agents[name][len(r.agents[name])-1] }
	names := slices.Sorted(maps.Keys(r.agents))
	var gaps []string
	for _, on := range names {
		lacks := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return newest(on).knows[name] == newest(name).addr })
		if len(lacks) > 0 {
			gaps = append(gaps, fmt.Sprintf("%s lacks %v", on, lacks))
		}
	}
	return faults, remarks, strings.Join(gaps, ", ")
}

// takePages returns the lines of the last two operations that it has not returned before.
func (r *dayRecord) takePages() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	lines := slices.Concat(r.pages[:]...)
	r.pages = [2][]string{}
	return strings.Join(lines, "\n")
}

func (r *dayRecord) totals() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	var parts []string
	for _, what := range slices.Sorted(maps.Keys(r.counts)) {
		parts = append(parts, fmt.Sprintf("%s: %d", what, r.counts[what]))
	}
	return strings.Join(parts, ", ")
}

// The first process of a member runs from second 0 to 100, and the second one from 110 on.
func TestDayTellsFalseReportsFromTrueOnes(t *testing.T) {
	for _, c := range []struct {
		name         string
		second, addr string // of the second process; in the reports
		reports      []int  // in seconds
		want         int    // false ones
	}{
		{"before the stop", "a", "a", []int{99}, 1},
		{"while it is down", "a", "a", []int{100, 109}, 0},
		{"just after the start", "a", "a", []int{115}, 0},
		{"long after the start", "a", "a", []int{116}, 1},
		{"again after the start", "a", "a", []int{101, 111}, 1},
		{"about the old address", "b", "a", []int{140}, 0},
		{"too late about the old address", "b", "a", []int{141}, 1},
		{"about the new address", "b", "b", []int{111}, 1},
	} {
		r := newDayRecord(dayPromised)
		at := func(second int) time.Time { return r.began.Add(time.Duration(second) * time.Second) }
		on, first, second := r.add("on", "o"), r.add("m", "a"), r.add("m", c.second)
		first.started, first.stopped, second.started = at(0), at(100), at(110)
		for _, when := range c.reports {
			line, _ := json.Marshal(dayEvent{Time: at(when), Event: "failed", Name: "m", Addr: c.addr})
			r.event(on, string(line))
		}
		if faults, _, _ := r.state(); len(faults) != c.want {
			t.Errorf("%s: %q, want %d false reports", c.name, faults, c.want)
		}
	}
}

// A member has restarted at another address, and an agent reports the end of its first process.
func TestDayTakesALeaveAfterAFailureForACorrection(t *testing.T) {
	for events, want := range map[string]int{"failed left": 0, "failed left left": 1, "failed joined left": 1, "left failed": 1} {
		r := newDayRecord(dayPromised)
		on, first, second := r.add("on", "o"), r.add("m", "a"), r.add("m", "b")
		first.started, first.stopped, second.started = r.began, r.began, r.began
		for event := range strings.FieldsSeq(events) {
			line, _ := json.Marshal(dayEvent{Time: r.began, Event: event, Name: "m", Addr: "a"})
			r.event(on, string(line))
		}
		if faults, _, _ := r.state(); len(faults) != want {
			t.Errorf("%s: %q, want %d false reports", events, faults, want)
		}
	}
}
