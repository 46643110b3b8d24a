package serf

import (
	"context"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/layer"
	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/serf/internal/core"
	"github.com/swimguard/memberlist/serf/internal/pool"
)

// step gives the protocol core an input, and carries out the resulting effects. After Shutdown it
// does nothing.
//
//	lock → input → applyEffects → unlock → carryOut
func (s *Serf) step(input func(c *core.Core, now time.Time)) {
	fx := s.decide(input)
	s.carryOut(&fx)
}

// decide is the part of a step that holds the lock. The caller must pass the result to carryOut.
func (s *Serf) decide(input func(c *core.Core, now time.Time)) (fx core.Effects) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.state != SerfShutdown {
		now := time.Now()
		s.takeRecords(now)
		input(s.core, now)
		fx = s.core.Take()
		s.applyEffects(now, &fx)
	}
	return fx
}

// takeRecords passes memberlist's changed member records to the core. It runs before each input, so
// that the core knows that a member is merely hidden before it handles that member's leave event.
// s.mu must be held.
func (s *Serf) takeRecords(now time.Time) {
	if s.records == nil { // Create has not set it yet
		return
	}
	for _, n := range s.records.Take() {
		s.core.HandleRecord(now, n)
	}
}

// read calls ask with the lock held. Unlike step, it also works after Shutdown.
func read[T any](s *Serf, ask func(*core.Core) T) T {
	s.mu.Lock()
	defer s.mu.Unlock()
	return ask(s.core)
}

// applyEffects carries out the effects whose order matters. They only touch memory. s.mu must be
// held.
func (s *Serf) applyEffects(now time.Time, fx *core.Effects) {
	for _, done := range fx.Completed {
		s.waits[done.Ticket] <- done.Sent // buffered, so it never blocks
		delete(s.waits, done.Ticket)
	}
	for _, r := range fx.Replies {
		if !r.Duplicate {
			s.asked[r.Query].add(now, r)
		}
	}
	for _, id := range fx.Ended {
		s.endQuery(id)
	}
	for _, d := range fx.Drops {
		s.dropped[string(d.Reason)] += uint64(d.Count)
	}
	if s.snapshot != nil {
		s.recordInSnapshot(fx)
	}
	if !s.delivering && s.core.HasEvent() && s.callbacks.Enter() {
		s.delivering, s.takenAt = true, now
		go s.deliverLoop()
	}
	if due := s.core.Deadline(); !due.Equal(s.timerDue) {
		s.timerDue = due
		s.timer.Reset(due.Sub(now))
	}
}

// carryOut carries out the remaining effects, without the lock. It never waits for the network.
func (s *Serf) carryOut(fx *core.Effects) {
	if fx.Gossip {
		select {
		case <-s.created:
			s.list.GossipSoon()
		default: // Create has not set s.list yet
			s.spawn(&s.sends, func() { s.list.GossipSoon() })
		}
	}
	if fx.Own != nil {
		layer.Of(s.list).MarkOwn(fx.Own)
	}
	for _, p := range fx.Packets {
		if !s.spawn(&s.sends, func() { s.send(p) }) {
			s.drop(core.QueueFull, "a packet to "+p.To.Name)
		}
	}
	for _, to := range fx.Dials {
		s.spawn(&s.dials, func() { s.dial(to) }) // if the pool is full, the core retries later
	}
	for _, name := range fx.Abandoned {
		s.spawn(&s.sends, func() { layer.Of(s.list).ForgetMember(name) })
	}
	for _, change := range fx.Changes {
		if change.Kind == core.KindReap && s.coordinates != nil {
			s.coordinates.forget(change.Member.Name)
		}
	}
	for _, r := range fx.Requests {
		s.handleRequest(r)
	}
	s.report(fx)
}

func (s *Serf) expire() {
	s.step(func(c *core.Core, now time.Time) {
		s.timerDue = time.Time{}
		c.Expire(now)
	})
}

// spawn runs job in pool p, but not before Create has returned. It returns false if the pool is
// full.
func (s *Serf) spawn(p *pool.Pool, job func()) bool {
	return p.Go(func() {
		<-s.created
		if s.ctx.Err() == nil {
			job()
		}
	})
}

// send sends a packet, and may block in the transport.
func (s *Serf) send(p core.Packet) error {
	err := s.list.SendToAddress(memberlist.Address{Addr: p.To.Address(), Name: p.To.Name}, p.Msg)
	if err != nil && s.ctx.Err() == nil {
		s.log.Write(logs.SerfSendFailed, p.To.Name, err)
	}
	return err
}

// broadcast runs input, which queues a message, and waits until gossip has sent that message often
// enough.
func (s *Serf) broadcast(ctx context.Context, input func(*core.Core, time.Time) core.Ticket) error {
	done := make(chan bool, 1)
	s.step(func(c *core.Core, now time.Time) {
		if ticket := input(c, now); ticket != 0 {
			s.waits[ticket] = done
		} else {
			done <- true
		}
	})
	select {
	case sent := <-done:
		if !sent {
			return ErrBacklog
		}
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-s.ctx.Done():
		return memberlist.ErrShutdown
	}
}

// drop counts and logs something that was dropped outside the core.
func (s *Serf) drop(why core.Reason, what string) {
	s.step(func(c *core.Core, _ time.Time) { c.Drop(why, what) })
}
