package life

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/swimguard/memberlist/internal/logs"
)

// To drain a node is to deliver the messages that it has accepted, before it stops. Their senders
// take them for sent. Only a node that has left is drained, because Shutdown alone imitates a
// crash.

// drainTimeout bounds all steps of a drain together. It fits beside a Leave of 5 s into the 10 s
// after which Docker kills a process.
const drainTimeout = 2 * time.Second

// DrainStep waits until one component has delivered its messages. It returns false if ctx has ended
// before that. A component that has none must return at once.
type DrainStep func(ctx context.Context) bool

type drain struct {
	plan  atomic.Pointer[drainPlan] // nil until the node has left
	begun atomic.Bool
	done  chan struct{}
}

type drainPlan struct {
	process context.Context
	steps   []DrainStep
}

// PlanDrain sets the steps that Drain runs in order. If process ends, Drain gives up silently.
func (l *Life) PlanDrain(process context.Context, steps ...DrainStep) {
	l.drain.plan.Store(&drainPlan{process, steps})
}

// Drain runs the steps of PlanDrain, if there are any, while the node still works. Stop begins with
// it. A layer that must stop before the node calls it earlier. A second call waits for the first.
func (l *Life) Drain() {
	if l.drain.begun.Swap(true) {
		<-l.drain.done
		return
	}
	defer close(l.drain.done)
	plan := l.drain.plan.Load()
	if plan == nil || plan.process.Err() != nil {
		return
	}
	ctx, cancel := context.WithTimeout(plan.process, drainTimeout)
	defer cancel()
	for _, step := range plan.steps {
		if step(ctx) {
			continue
		}
		if plan.process.Err() == nil {
			l.log.Write(logs.NotDrained, drainTimeout)
		}
		return
	}
}

// DrainHasBegun reports whether Drain or Stop has been called. The user messages of later packets
// must not reach the program, which may have closed what its callbacks use.
func (l *Life) DrainHasBegun() bool { return l.drain.begun.Load() }
