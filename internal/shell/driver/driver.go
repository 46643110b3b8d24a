// Package driver runs the protocol: it owns the core with its lock, its clock and its timer, and
// hands the effects of each step to the other parts.
//
// Each change of the protocol's state that has effects or moves a deadline is a step. Other
// changes, such as the zones that askZones sets, need only the lock, which Read takes. A step runs
// like this:
//
//	lock → read the clock → f → collect ended waits, queue notices → unlock
//	     → send packets → end the waits → open streams → log and metrics
//
// What follows the unlock may run at the same time as other steps. Notices are queued under the
// lock, because delegates must hear of changes in the order in which the protocol decided them.
package driver

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/swimguard/memberlist/internal/probelog"
	"github.com/swimguard/memberlist/internal/seal"
	"github.com/swimguard/memberlist/internal/shell/life"
	"github.com/swimguard/memberlist/internal/shell/report"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
	"github.com/swimguard/memberlist/internal/wait"
)

// Settings are functions that return the current configuration. The Driver calls them at each use.
type Settings struct {
	Params        func() swim.Params
	Policy        func() seal.Policy   // the encryption policy in force
	CheckInterval func() time.Duration // time between two calls of Outputs.Check
}

// Outputs carry out the effects of protocol steps. Each is called only for a step with that effect.
type Outputs struct {
	// These functions are called with the driver's lock held.
	CloseIdleConn func(swim.DialID)
	Watch         func(swim.Watch, swim.WatchEvent)
	Notices       func([]swim.Notice) (deliver bool)

	// Deliver is called after the unlock if Notices has returned true.
	Deliver func()

	// Send sends the datagrams, and waits for the transport if direct is set. It returns the
	// sequence numbers of the pings that it could not send, and the first error.
	Send func(fx *swim.Effects, began time.Time, direct bool) (failed []uint32, err error)
	Dial func(swim.Dial)
	Sign func()
	Pong func(*swim.Notice) // gets each NoticePong, in addition to Notices

	// Only Run calls these. Gossiping adds to busy the members to which the transport is still
	// writing gossip. Check does the periodic work of the node's other parts.
	Gossiping func(busy map[swim.Endpoint]bool)
	Check     func()
	Problems  func() // updates the log and metrics with the node's current problems
}

// Driver runs the protocol of one node.
type Driver struct {
	name     string
	settings Settings
	out      Outputs
	life     *life.Life
	report   *report.Reporter
	health   atomic.Int64

	// mu guards this group of fields, and the data that other packages use only inside Step and
	// Read. A goroutine that holds mu does no I/O, calls no callback, does not wait, and takes no
	// other locks than those of packages inbox and wait.
	mu     sync.Mutex
	swim   *core.Core
	clock  clock
	wakeup wakeup
	waits  map[swim.Ticket]chan<- swim.Completion

	followers       []chan<- probelog.Ended
	recordFollowers []*wait.Latest[*swim.Node]
}

// New returns a Driver that runs core for the node with the given name.
func New(settings Settings, name string, core *core.Core, l *life.Life, r *report.Reporter) *Driver {
	return &Driver{
		name: name, settings: settings, life: l, report: r,
		swim: core, clock: clock{time.Now()}, wakeup: wakeup{timer: wait.NewTimer(l.Stopped())}, waits: make(map[swim.Ticket]chan<- swim.Completion),
	}
}

// Connect sets the outputs, and must be called before the first step. It is separate from New,
// because the outputs need the Driver to run their own steps.
func (d *Driver) Connect(out Outputs) { d.out = out }

// Name returns the name of this node.
func (d *Driver) Name() string { return d.name }

// IsForUs reports whether a ping for the named node is for this node. A ping without a
// name is for any node that receives it.
func (d *Driver) IsForUs(node []byte) bool { return len(node) == 0 || string(node) == d.name }

// Health returns the health score after the last step. It takes no lock.
func (d *Driver) Health() int { return int(d.health.Load()) }

// Read runs f under the lock. f must not block, cause effects or make a deadline earlier: use Step
// for that.
func (d *Driver) Read(f func(s *core.Core)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	f(d.swim)
}

// ReadAt is like Read, and also passes the protocol's current time to f.
func (d *Driver) ReadAt(f func(s *core.Core, now time.Time)) {
	d.Read(func(s *core.Core) { f(s, d.clock.now()) })
}

// Get is like Read, and returns the result of f.
func Get[T any](d *Driver, f func(s *core.Core) T) T {
	d.mu.Lock()
	defer d.mu.Unlock()
	return f(d.swim)
}

// Running returns the members that are alive or suspect, including those hidden from Members.
func (d *Driver) Running() []*swim.Node { return Get(d, (*core.Core).Running) }

// Follow sends the result of each of this node's probes to the channel, until ctx ends. A result is
// dropped if the channel is full.
func (d *Driver) Follow(ctx context.Context, to chan<- probelog.Ended) {
	d.Read(func(*core.Core) { d.followers = append(d.followers, to) })
	context.AfterFunc(ctx, func() {
		d.Read(func(*core.Core) {
			d.followers = slices.DeleteFunc(d.followers, func(f chan<- probelog.Ended) bool { return f == to })
		})
	})
}

// Policy returns the encryption policy in force.
func (d *Driver) Policy() seal.Policy { return d.settings.Policy() }

// SealingFor returns the encryption version to use for a stream, or for a packet with a user
// message, to the given endpoint.
func (d *Driver) SealingFor(to swim.Endpoint) swim.Sealing {
	switch d.Policy() {
	case seal.Compatible:
		return swim.SealOld
	case seal.Required:
		return swim.SealNew
	}
	return Get(d, func(s *core.Core) swim.Sealing { return s.SealingFor(to) })
}

// CutOffBySealing returns the members whose messages this node refuses, because it has SealRequired
// and they lack encryption version 2.
func (d *Driver) CutOffBySealing() (names []string) {
	if d.Policy() != seal.Required {
		return nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for member := range d.swim.Members {
		if !member.Gone() && !member.Seal2() && member.Name != d.name {
			names = append(names, member.Name)
		}
	}
	return names
}
