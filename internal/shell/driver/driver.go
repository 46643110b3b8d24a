// Package driver runs the protocol: it owns the core with its lock, its clock and its timer, and hands the effects
// of each step to the other parts.
//
// Each change of the protocol's state that has effects or moves a deadline is a step. Other changes,
// such as the zones that askZones sets, need only the lock, which Read takes. A step runs like this:
//
//	lock → read the clock → f → collect ended waits, queue notices → unlock
//	     → send packets → end the waits → open streams → log and metrics
//
// What follows the unlock may run at the same time as other steps. Notices are queued
// under the lock, because delegates must hear of changes in the order in which the
// protocol decided them.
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

// Settings are read at each use.
type Settings struct {
	Params        func() swim.Params
	Policy        func() seal.Policy   // the one in force
	CheckInterval func() time.Duration // between two calls of Outputs.Check
}

// Outputs carry out the effects of steps. Each is called only if a step has such an effect.
type Outputs struct {
	// These run under the lock.
	CloseIdleConn func(swim.DialID)
	Watch         func(swim.Watch, swim.WatchEvent)
	Notices       func([]swim.Notice) (deliver bool)

	// Deliver follows the unlock if Notices has asked for it.
	Deliver func()

	// Send sends the datagrams, and waits for the transport if direct is set. It returns the sequence numbers of
	// the pings that it could not send, and the first error.
	Send func(fx *swim.Effects, began time.Time, direct bool) (failed []uint32, err error)
	Dial func(swim.Dial)
	Sign func()
	Pong func(*swim.Notice) // Notices gets it too

	// Only Run calls these. Gossiping adds the members for which gossip still waits. Check does
	// the periodic work of the other parts.
	Gossiping func(busy map[swim.Endpoint]bool)
	Check     func()
	Problems  func() // brings the log and the metrics up to date with the node's problems
}

// Driver owns the protocol of one node.
type Driver struct {
	name     string
	settings Settings
	out      Outputs
	life     *life.Life
	report   *report.Reporter
	health   atomic.Int64

	// mu guards this group of fields, and what other parts touch only inside Step and Read. A goroutine that holds
	// mu does no I/O, calls no callback, does not wait, and takes no other locks than those of packages inbox and wait.
	mu     sync.Mutex
	swim   *core.Core
	clock  clock
	wakeup wakeup
	waits  map[swim.Ticket]chan<- swim.Completion

	followers       []chan<- probelog.Ended
	recordFollowers []*wait.Latest[*swim.Node]
}

// New returns the Driver of core, which belongs to the node with that name.
func New(settings Settings, name string, core *core.Core, l *life.Life, r *report.Reporter) *Driver {
	return &Driver{
		name: name, settings: settings, life: l, report: r,
		swim: core, clock: clock{time.Now()}, wakeup: wakeup{timer: wait.NewTimer(l.Stopped())}, waits: make(map[swim.Ticket]chan<- swim.Completion),
	}
}

// Connect must be called before the first step. It is not part of New, because the outputs take steps themselves.
func (d *Driver) Connect(out Outputs) { d.out = out }

// Name returns the name of this node.
func (d *Driver) Name() string { return d.name }

// IsForUs reports whether a ping for the named node is for this node. A ping without a
// name is for any node that receives it.
func (d *Driver) IsForUs(node []byte) bool { return len(node) == 0 || string(node) == d.name }

// Health returns the health score after the last step. It takes no lock.
func (d *Driver) Health() int { return int(d.health.Load()) }

// Read runs f under the lock. f must not block, and must not cause effects or move a deadline forward: that takes a Step.
func (d *Driver) Read(f func(s *core.Core)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	f(d.swim)
}

// ReadAt is Read with the time of the protocol.
func (d *Driver) ReadAt(f func(s *core.Core, now time.Time)) {
	d.Read(func(s *core.Core) { f(s, d.clock.now()) })
}

// Get is Read for a function with a result.
func Get[T any](d *Driver, f func(s *core.Core) T) T {
	d.mu.Lock()
	defer d.mu.Unlock()
	return f(d.swim)
}

// Running returns the members that are alive or suspect, hidden or not.
func (d *Driver) Running() []*swim.Node { return Get(d, (*core.Core).Running) }

// Follow sends the node's probes to a channel until ctx ends, whenever the channel has room.
func (d *Driver) Follow(ctx context.Context, to chan<- probelog.Ended) {
	d.Read(func(*core.Core) { d.followers = append(d.followers, to) })
	context.AfterFunc(ctx, func() {
		d.Read(func(*core.Core) {
			d.followers = slices.DeleteFunc(d.followers, func(f chan<- probelog.Ended) bool { return f == to })
		})
	})
}

// Policy returns the policy of the encryption that is in force.
func (d *Driver) Policy() seal.Policy { return d.settings.Policy() }

// SealingFor returns the version for a stream, or for a packet of the program.
func (d *Driver) SealingFor(to swim.Endpoint) swim.Sealing {
	switch d.Policy() {
	case seal.Compatible:
		return swim.SealOld
	case seal.Required:
		return swim.SealNew
	}
	return Get(d, func(s *core.Core) swim.Sealing { return s.SealingFor(to) })
}

// CutOffBySealing returns the other members whose messages this node refuses, because it has SealRequired.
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
