package memberlist

import (
	"sync"
	"time"

	"github.com/swimguard/memberlist/internal/meter"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
	"github.com/swimguard/memberlist/internal/transmit"
)

// A step is the only way to change the protocol's state, which is in m.swim:
//
//	lock → read the clock → f → collect ended waits, queue notices → unlock
//	     → send packets → end the waits → open streams → log and metrics
//
// What follows the unlock may run at the same time as other steps. Notices are queued
// under the lock, because delegates must hear of changes in the order in which the
// protocol decided them.

// step runs f on the protocol and then carries out the effects. It reads the
// clock under the lock, so the protocol's time never goes backwards. f must not block and
// must not call any method of m.
func (m *Memberlist) step(f func(s *core.Core, now time.Time)) { m.run(f, false) }

// stepDirect is step, but waits for the transport and returns the first error of sending.
func (m *Memberlist) stepDirect(f func(s *core.Core, now time.Time)) error { return m.run(f, true) }

func (m *Memberlist) run(f func(s *core.Core, now time.Time), direct bool) error {
	o := outcomes.Get().(*outcome)
	start := false
	m.mu.Lock()
	now := m.clock.now()
	before := m.swim.Collect(&o.fx)
	f(m.swim, now)
	pending := m.swim.Pending()
	if pending {
		start = m.settle(o)
	}
	m.swim.Collect(before)
	m.wakeup.set(now, m.swim.NextDeadline())
	m.mu.Unlock()

	if start && m.workers.Enter() {
		go m.deliverNext()
	}
	if !pending {
		outcomes.Put(o)
		return nil // the usual case, because most news is known already
	}
	return m.perform(o, now, direct)
}

// settle publishes the health score, chooses the encryption of packets, collects the waits that are over, lets
// wires say farewell, and queues the notices. The caller must hold m.mu. settle reports whether the
// caller must start deliverNext.
func (m *Memberlist) settle(o *outcome) (start bool) {
	if score := m.swim.Health(); score != m.GetHealthScore() {
		m.health.Store(int64(score))
	}
	if m.config.sealPolicy() == SealPreferred {
		m.swim.ChooseSealings()
	}
	for _, c := range o.fx.Completed {
		if done, ok := m.waits[c.Ticket]; ok {
			delete(m.waits, c.Ticket)
			o.ends = append(o.ends, ended{done, c})
		}
	}
	for _, id := range o.fx.Farewells {
		m.wires[id]()
	}
	for _, c := range o.fx.Watches {
		m.watches[c.Watch].push(WatchEvent(c.Event))
	}
	return m.pushNotices(o.fx.Notices)
}

// perform carries out the effects of a step, and releases o. The caller must not hold m.mu.
func (m *Memberlist) perform(o *outcome, began time.Time, direct bool) (sendErr error) {
	watch := stopwatch{began: began, together: m.netTransport == nil && !direct}
	for i := range o.fx.Datagrams {
		d := &o.fx.Datagrams[i]
		err := m.sendDatagram(&o.packet, d, o.fx.Msgs[d.Lo:d.Hi], &watch, direct)
		watch.stale = true
		if err == nil {
			continue
		}
		if sendErr == nil {
			sendErr = err
		}
		if d.Seq != 0 {
			o.failed = append(o.failed, d.Seq)
		}
		m.reportSendError(d.To, err)
	}
	if watch.together && watch.calls > 0 && sendErr == nil {
		m.reportSlow("GetBroadcasts", watch.calls, began)
	}
	// Waits end after the packets are sent, because a program may exit when Leave returns.
	for _, e := range o.ends {
		e.done <- e.completion // does not block: done has room for its only completion
	}
	for _, d := range o.fx.Dials {
		m.startDial(d)
	}
	for i := range o.fx.Trace {
		m.report(&o.fx.Trace[i], began)
	}
	if o.fx.Sign {
		m.identity.wake()
	}
	if len(o.failed) > 0 {
		m.step(func(s *core.Core, now time.Time) {
			for _, seq := range o.failed {
				s.SendFailed(now, seq)
			}
		})
	}
	o.release()
	return sendErr
}

// outcome holds the effects of one step and what perform needs to carry them out.
// Outcomes are pooled, because nearly every packet needs one.
type outcome struct {
	fx     swim.Effects
	ends   []ended
	failed []uint32      // sequence numbers of the pings that could not be sent
	packet packetBuffers // memory for one datagram after the other
}

type ended struct {
	done       chan<- swim.Completion // gets completion
	completion swim.Completion
}

var outcomes = sync.Pool{New: func() any { return new(outcome) }}

func (o *outcome) release() {
	if o.fx.Large() || o.packet.large() {
		return
	}
	o.fx.Reset()
	clear(o.ends)
	o.ends, o.failed = o.ends[:0], o.failed[:0]
	outcomes.Put(o)
}

// timerLoop runs a step whenever the protocol's next deadline has come. Once in each
// QueueCheckInterval it also reports metrics, warns of a worn key or an expiring certificate, and lets the
// outbox free memory. Create starts it. It ends when Shutdown closes m.stop; Shutdown waits for it in m.loops.
func (m *Memberlist) timerLoop() {
	defer m.loops.Leave()
	defer m.wakeup.timer.Stop()
	reported := time.Now()
	var sel selection
	busy := map[swim.Endpoint]bool{}
	for {
		select {
		case <-m.stop:
			return
		case <-m.wakeup.timer.C:
		}
		queued := m.expire(&sel, busy)
		if now := time.Now(); now.Sub(reported) >= m.config.queueCheckInterval() {
			reported = now
			m.meter.Report(meter.QueueBroadcasts, queued)
			m.reportKeys()
			m.warnIfCertificateEnds()
			m.reportZone()
			m.log.FlushSuppressed(false)
			m.outbox.trim()
		}
	}
}

// expire runs the step of the timer, with fresh settings, and returns the length of the gossip queue.
// It renews sel if that is stale, and fills busy with the members for which gossip still waits in the outbox.
func (m *Memberlist) expire(sel *selection, busy map[swim.Endpoint]bool) (queued int) {
	m.mu.Lock()
	m.clock.base = time.Now()
	m.wakeup.due = time.Time{} // the timer has fired, so the next step must set it
	woken, counts := m.clock.base, m.swim.Counts()
	m.mu.Unlock()
	p := m.config.coreParams()
	if sel.stale(woken, counts) {
		*sel = selection{m.askSelection(), woken, counts}
	}
	m.askZones()
	var unsent transmit.Bytes
	if d, ok := m.config.Delegate.(transmit.Backlog); ok {
		unsent = d.Unsent()
	}
	clear(busy)
	m.outbox.gossiping(busy)
	m.step(func(s *core.Core, now time.Time) {
		s.Configure(p)
		s.Select(sel.Selection)
		s.SetBusy(busy)
		s.SetUserUnsent(int(unsent))
		s.Expire(now)
		s.SetBusy(nil) // other steps may run while busy changes
		queued = s.Queued()
	})
	return queued
}

// clock tells the time of the steps. Reading the time of day can cost as much as the rest
// of a step, so a step only reads how much time has passed since base. timerLoop sets base
// to the time of day whenever a deadline has come.
type clock struct{ base time.Time }

func (c *clock) now() time.Time {
	if c.base.IsZero() {
		c.base = time.Now()
	}
	return c.base.Add(time.Since(c.base))
}

// wakeup wakes timerLoop at the protocol's next deadline. Each step sets it, to a later
// time too: an ack usually removes the next deadline, and resetting the timer costs less
// than waking timerLoop for nothing.
type wakeup struct {
	timer *time.Timer
	due   time.Time // when timer fires; zero for never
}

func newWakeup() wakeup {
	timer := time.NewTimer(time.Hour)
	timer.Stop()
	return wakeup{timer: timer}
}

func (a *wakeup) set(now, due time.Time) {
	switch {
	case due.Equal(a.due):
		return
	case due.IsZero():
		a.timer.Stop()
	default:
		a.timer.Reset(due.Sub(now))
	}
	a.due = due
}
