package memberlist

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/wait"
)

const (
	// blockedAfter is how long a call of the program's code may take before it counts as
	// blocked. A callback that waits for nothing needs far less.
	blockedAfter = 10 * time.Second

	// blockedCheck is how often reportBlocked checks the calls in progress.
	blockedCheck = blockedAfter / 2

	// blockedAgain is how long the log stays silent about a method that it has named.
	blockedAgain = 10 * time.Minute
)

// callGate is the Gate of all calls of the program's code. It knows which calls are in
// progress, so that the log and Status can name one that blocks.
type callGate struct {
	wait.Gate
	timer  *time.Timer   // calls reportBlocked; set by create
	checks atomic.Uint32 // how often timer has fired

	mu      sync.Mutex           // leaf
	running []call               // by place; free places have no method
	free    []int                // the free places
	watched bool                 // timer is running
	named   map[string]time.Time // when the log has last named a method
}

// call is a call of the program's code in progress.
type call struct {
	method string    // such as NotifyJoin
	about  string    // the member that the call is about, or empty
	began  time.Time // roughly, for calls that packets wait for
	named  bool      // the log has named this call
}

func (c call) String() string {
	if c.about == "" {
		return c.method
	}
	return c.method + " about " + c.about
}

// enterCall begins a call of the program's code. If ok, the caller must end it with
// leaveCall. After Shutdown has begun, ok is false.
func (m *Memberlist) enterCall(method, about string, began time.Time) (place int, ok bool) {
	c := &m.callbacks
	if !c.Enter() {
		return 0, false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if last := len(c.free) - 1; last >= 0 {
		place, c.free = c.free[last], c.free[:last]
	} else {
		place, c.running = len(c.running), append(c.running, call{})
	}
	c.running[place] = call{method: method, about: about, began: began}
	if !c.watched {
		c.watched = true
		c.timer.Reset(blockedCheck)
	}
	return place, true
}

func (m *Memberlist) leaveCall(place int) {
	c := &m.callbacks
	c.mu.Lock()
	ended := c.running[place]
	c.running[place] = call{}
	c.free = append(c.free, place)
	c.mu.Unlock()
	if ended.named && !m.closing.Load() {
		m.log.Write(logs.Returned, ended, time.Since(ended.began))
	}
	c.Leave()
}

// longestCall returns the call of the program's code that has been running for longest.
func (m *Memberlist) longestCall() (longest call, ok bool) {
	c := &m.callbacks
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, r := range c.running {
		if r.method != "" && (!ok || r.began.Before(longest.began)) {
			longest, ok = r, true
		}
	}
	return longest, ok
}

// reportBlocked names the calls that block in the log. The timer of callGate runs it every
// blockedCheck while there are calls.
func (m *Memberlist) reportBlocked() {
	if !m.loops.Enter() {
		return
	}
	defer m.loops.Leave()
	for _, c := range m.callbacks.blocked(time.Now()) {
		m.log.Write(logs.Blocked, c, time.Since(c.began), m.consequence(c.method))
	}
}

// blocked returns the calls to name now: one for each method, and each method once in
// blockedAgain.
func (c *callGate) blocked(now time.Time) (found []call) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.checks.Add(1)
	c.watched = false
	for i := range c.running {
		r := &c.running[i]
		if r.method == "" {
			continue
		}
		c.watched = true
		if last, ok := c.named[r.method]; now.Sub(r.began) < blockedAfter || ok && now.Sub(last) < blockedAgain {
			continue
		}
		if c.named == nil {
			c.named = make(map[string]time.Time)
		}
		c.named[r.method], r.named = now, true
		found = append(found, *r)
	}
	if c.watched {
		c.timer.Reset(blockedCheck)
	}
	return found
}

// consequence says why it matters that a method blocks, and what to do.
func (m *Memberlist) consequence(method string) string {
	switch method {
	case "NotifyJoin", "NotifyLeave", "NotifyUpdate":
		if _, ok := m.config.Events.(channelDelegate); ok {
			return "Nobody receives from the channel of the ChannelEventDelegate. " + eventsWait
		}
		return eventsWait
	case "NotifyConflict", "NotifyPingComplete":
		return eventsWait
	case "WatchConfig.Notify":
		return "Until it returns, the events of this watch wait, and the oldest are dropped"
	case "Identity.Key":
		return "Until it returns, this node cannot refute accusations, and UpdateNode and Leave wait"
	case "NotifyMsg", "MergeRemoteState":
		return "Until it returns, user data from other members waits, and is dropped when there is too much"
	default:
		return "Until it returns, this node may answer nobody, and the others may declare it dead"
	}
}

const eventsWait = "Until it returns, no other event is delivered, Members does not change, and Create, Join, Leave and UpdateNode may wait"
