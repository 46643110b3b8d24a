package driver

import (
	"time"

	"github.com/swimguard/memberlist/internal/meter"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
	"github.com/swimguard/memberlist/internal/transmit"
	"github.com/swimguard/memberlist/internal/wait"
)

// Program is what the timer needs of the user's code.
type Program interface {
	// SelectNodes asks which members get gossip and push/pulls.
	SelectNodes(survey Survey) swim.Selection

	// Zones returns the zone of each node, or nil if there is no answer. HasZones says whether to ask.
	HasZones() bool
	Zones(nodes []*swim.Node) []string

	// Backlog returns the broadcasts that wait in the program, once that has got these acks of its lanes.
	Backlog(forwardAcks []uint32) transmit.Backlog
}

const problemInterval = 5 * time.Second

// Run runs a step whenever the protocol's next deadline has come. Once in each
// CheckInterval it also reports metrics, and calls Outputs.Check. Create starts it as a loop. It ends with
// Shutdown. timer takes the place of Go's timer, unless it is nil.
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

// expire runs the step of the timer, with fresh settings, and returns the length of the gossip queue.
// It renews sel if that is stale, and fills busy with the members for which gossip still waits in the outbox.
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

// Wake makes Run take a step with fresh settings, now or at the next deadline.
func (d *Driver) Wake() { d.Read(func(*core.Core) { d.wakeup.timer.Set(0, false) }) }

// Suspend stops the timer until Wake, for tests of a process that does not run. wakeup.due stays, so that no step
// sets the timer again.
func (d *Driver) Suspend() { d.Read(func(*core.Core) { d.wakeup.timer.Stop() }) }

// clock tells the time of the steps. Reading the time of day can cost as much as the rest
// of a step, so a step only reads how much time has passed since base. Run sets base
// to the time of day whenever a deadline has come.
type clock struct{ base time.Time }

func (c *clock) now() time.Time { return c.base.Add(time.Since(c.base)) }

// wakeup wakes Run at the protocol's next deadline. Each step sets it, to a later
// time too: an ack usually removes the next deadline, and resetting the timer costs less
// than waking Run for nothing.
type wakeup struct {
	timer   wait.Timer
	due     time.Time // when timer fires; zero for never
	longGap bool      // timer had not fired for restsAfter when it last did
	rests   bool      // see wait.Timer
}

// restsAfter is below the default GossipInterval. A deadline within a quarter of it is urgent, such as that of a refutation.
const restsAfter = 100 * time.Millisecond

// lateAfter is the delay of the timer that shows a busy process.
const lateAfter = time.Millisecond

// fired says that the timer has fired now, and before that at last. The node rests after a pause. One short gap does not
// end that unless the process is busy, because on an idle node each probe falls between two polls of the Delegate.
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
