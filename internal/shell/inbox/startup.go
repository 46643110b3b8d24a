package inbox

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/swimguard/memberlist/internal/shell/life"
	"github.com/swimguard/memberlist/internal/wait"
)

// Startup is a grace period in which gossip does not call the Delegate. It begins with the first other member.
//
// hashicorp/memberlist gossips only on a ticker, so many programs finish setting up their Delegate after Join and never
// notice the race. This library gossips within milliseconds. Membership updates do not wait for the period.
type Startup struct {
	life     *life.Life
	duration func() time.Duration
	expired  func()

	once    sync.Once
	running atomic.Bool
	signals atomic.Pointer[signals] // nil after End, which frees their memory
}

type signals struct {
	period   context.Context // ends with the period
	messages context.Context // ends with the period, or with AllowMessages
	end      func()
	allow    func()
	allowed  atomic.Bool // messages.Err would take a lock for each packet
}

// NewStartup returns a period that has not begun. expired is called if the period runs for its whole duration.
func NewStartup(l *life.Life, duration func() time.Duration, expired func()) *Startup {
	s := &Startup{life: l, duration: duration, expired: expired}
	on := new(signals)
	on.period, on.end = context.WithCancel(l.Context())
	on.messages, on.allow = context.WithCancel(on.period)
	s.signals.Store(on)
	return s
}

// begin starts the period, once. Its goroutine ends with the period, and so with Shutdown at the latest.
func (s *Startup) begin() {
	s.once.Do(func() {
		d, period := s.duration(), s.signals.Load().period // End waits for this function
		if d <= 0 {
			return
		}
		s.running.Store(true)
		s.life.Loop(func() {
			expired := wait.Sleep(period, d)
			s.End()
			if expired {
				s.expired()
			}
		})
	})
}

// End ends the period, or keeps it from beginning, because the program has asked for gossip.
func (s *Startup) End() {
	s.once.Do(func() {})
	s.running.Store(false)
	if on := s.signals.Swap(nil); on != nil {
		on.end()
	}
}

// Running reports whether the period has begun and not ended.
func (s *Startup) Running() bool { return s.running.Load() }

// AwaitStartup waits while the period runs, if there is a Delegate.
func (b *Inbox) AwaitStartup() {
	if on := b.Startup.signals.Load(); on != nil && b.Startup.Running() && b.program.HasDelegate() {
		<-on.period.Done()
	}
}

// AllowMessages ends the period for NotifyMsg alone. It is for a packet with nothing but one user message:
// that may come from SendBestEffort, and hashicorp/memberlist delivers it at once too. It is also for messages that would
// be dropped or overtaken by a leave event otherwise.
func (s *Startup) AllowMessages() {
	if on := s.signals.Load(); on != nil && !on.allowed.Load() {
		on.allowed.Store(true)
		on.allow()
	}
}

func (s *Startup) awaitMessages() {
	if on := s.signals.Load(); on != nil && s.Running() {
		<-on.messages.Done()
	}
}
