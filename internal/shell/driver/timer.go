package driver

import (
	"time"

	"github.com/swimguard/memberlist/internal/meter"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
	"github.com/swimguard/memberlist/internal/transmit"
	"github.com/swimguard/memberlist/internal/wait"
)

// Program is the part of the user's code that Run calls.
type Program interface {
	// SelectNodes asks which members get gossip and push/pulls.
	SelectNodes(survey Survey) swim.Selection

	// Zones returns the zone of each node, or nil if the program gives no answer. It is called only
	// if HasZones returns true.
	HasZones() bool
	Zones(nodes []*swim.Node) []string

	// Backlog tells the program which packets from its forwarding queues have been acked, and
	// returns its backlog of broadcasts.
	Backlog(forwardAcks []uint32) transmit.Backlog
}

const problemInterval = 5 * time.Second

// Run runs a step at each deadline of the protocol, until Shutdown. Once in each CheckInterval it
// also reports metrics and calls Outputs.Check. Create starts it with life.Life.Loop. If timer is
// not nil, Run uses it instead of a Go timer.
func (d *Driver) Run(p Program, timer wait.Timer) {
	if timer != nil {
		d.Read(func(*core.Core) { d.wakeup.timer = timer })
		d.Wake()
	}
	defer d.Suspend()
	defer d.out.Problems() // resets the gauges, which outlive the node
	reported := time.Now()
	diagnosed := time.Now()
	sel := selection{survey: d.survey}
	busy := map[swim.Endpoint]bool{}
	for d.wakeup.timer.Wait() {
		queued := d.expire(p, &sel, busy)
		now := time.Now()
		if now.Sub(diagnosed) >= problemInterval {
			diagnosed = now
			d.out.Problems()
		}
		if now.Sub(reported) >= d.settings.CheckInterval() {
			reported = now
			d.report.Meter.Report(meter.QueueBroadcasts, queued)
			d.out.Check()
			d.reportZone(p)
			d.report.Log.FlushSuppressed(false)
		}
	}
}

// expire runs one timer step with the current settings, and returns the length of the gossip queue.
// It renews sel if sel is stale, and fills busy with the members to which the transport is still
// writing gossip.
func (d *Driver) expire(p Program, sel *selection, busy map[swim.Endpoint]bool) (queued int) {
	d.mu.Lock()
	last := d.clock.base
	d.clock.base = time.Now()
	d.wakeup.fired(last, d.clock.base)
	woken := d.clock.base
	counts := d.swim.Counts()
	forwardAcks := d.swim.TakeForwardAcks()
	d.mu.Unlock()
	params := d.settings.Params()
	if sel.stale(woken, counts) {
		sel.Selection = p.SelectNodes(sel.survey)
		sel.at = woken
		sel.counts = counts
	}
	d.askZones(p)
	backlog := p.Backlog(forwardAcks)
	clear(busy)
	d.out.Gossiping(busy)
	d.Step(func(s *core.Core, now time.Time) {
		s.Configure(params)
		s.Select(sel.Selection)
		s.SetBusy(busy)
		s.SetBacklog(now, backlog)
		s.Expire(now)
		s.SetBusy(nil) // other steps may run while busy changes
		queued = s.Queued()
	})
	return queued
}

// Wake makes Run take a step with the current settings, now or at the next deadline.
func (d *Driver) Wake() { d.Read(func(*core.Core) { d.wakeup.timer.Set(0, false) }) }

// Suspend stops the timer until Wake is called, so that tests can simulate a frozen process. It
// leaves wakeup.due unchanged, so that later steps do not restart the timer.
func (d *Driver) Suspend() { d.Read(func(*core.Core) { d.wakeup.timer.Stop() }) }

// clock provides the time for steps. Reading the wall clock can cost as much as the rest of a step,
// so a step reads only the monotonic time since base. Run sets base from the wall clock at each
// deadline.
type clock struct{ base time.Time }

func (c *clock) now() time.Time { return c.base.Add(time.Since(c.base)) }

// wakeup wakes Run at the protocol's next deadline. Each step resets the timer, even to a later
// time: an ack usually cancels the next deadline, and a reset costs less than waking Run for
// nothing.
type wakeup struct {
	timer   wait.Timer
	due     time.Time // when timer fires; zero for never
	longGap bool      // the last two firings were restsAfter or more apart
	rests   bool      // the node is idle, so the timer may trade precision for CPU time
}

// A node is considered idle if its timer fires restsAfter or more apart. That is less than the
// default GossipInterval. Even an idle node needs a precise timer for a deadline within
// restsAfter/4, such as that of a refutation.
const restsAfter = 100 * time.Millisecond

// A timer that fires lateAfter or more behind its time shows that the process is busy.
const lateAfter = time.Millisecond

// fired records that the timer has fired at now, and before that at last. After a long gap the node
// is considered idle. It stays so after one short gap, unless the process is busy: even on an idle
// node, each probe splits the gap between two polls for the Delegate's broadcasts.
func (a *wakeup) fired(last, now time.Time) {
	longGap := now.Sub(last) >= restsAfter
	oneShortGap := a.longGap && now.Sub(a.due) < lateAfter // in a busy process the timer is late
	a.rests = longGap || oneShortGap
	a.longGap = longGap
	a.due = time.Time{} // the next step must set the timer
}

func (a *wakeup) set(now, due time.Time) {
	switch {
	case due.Equal(a.due):
		return
	case due.IsZero():
		a.timer.Stop()
	default:
		a.timer.Set(due.Sub(now), a.rests && due.Sub(now) > restsAfter/4)
	}
	a.due = due
}
