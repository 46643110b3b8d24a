package inbox

import (
	"context"
	"errors"
	"iter"
	"slices"

	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wait"
)

// Event is a change of the list: swim.NoticeJoin, NoticeLeave or NoticeUpdate.
type Event struct {
	Kind swim.NoticeKind
	Node *swim.Node
}

// Subscribe returns the members now and all events from now on, as Memberlist.Subscribe describes.
func (b *Inbox) Subscribe(ctx context.Context) (members []*swim.Node, events iter.Seq2[Event, error]) {
	s := &subscription{events: &b.events, ctx: ctx, wake: make(chan struct{}, 1)}
	b.events.mu.Lock()
	b.view.subscribed()
	members = b.membersForProgram() // no change can come between, because publish needs the same lock
	if b.events.stopped {
		s.err = reason.ErrShutdown
	} else {
		b.events.subscriptions = append(b.events.subscriptions, s)
	}
	b.events.mu.Unlock()
	s.release = context.AfterFunc(ctx, func() { s.end(context.Cause(ctx)) })
	return members, s.loop
}

// subscription holds the events that wait for one loop.
type subscription struct {
	events  *eventQueue
	ctx     context.Context
	release func() bool   // stops waiting for the end of ctx
	wake    chan struct{} // has an element if the fields below have changed

	// Guarded by events.mu.
	queue   wait.Queue[Event]
	members int   // the number of members when the first event in queue came
	err     error // why no more events come; nil while they do
}

// SubscriptionBacklog is how many events may wait for a loop, in addition to the number of members
// when the oldest of them came and the number of members now.
const SubscriptionBacklog = 1024

// ErrLoopedBefore ends a second loop over the events of a subscription.
var ErrLoopedBefore = errors.New("memberlist: the events of this subscription have been looped over before")

func (s *subscription) loop(yield func(Event, error) bool) {
	defer s.end(ErrLoopedBefore)
	defer s.release()
	for {
		event, err := s.next()
		if !yield(event, err) || err != nil {
			return
		}
	}
}

// next waits for the next event.
func (s *subscription) next() (Event, error) {
	for s.ctx.Err() == nil {
		event, err := s.take()
		if err != nil {
			return Event{}, err
		}
		if event.Node != nil {
			node := *event.Node // the receiver may write to it: see memberlist.NodeEvent
			return Event{event.Kind, &node}, nil
		}
		select {
		case <-s.wake:
		case <-s.ctx.Done():
		}
	}
	return Event{}, context.Cause(s.ctx)
}

// take returns the oldest event, or a zero Event if none waits.
func (s *subscription) take() (event Event, err error) {
	s.events.mu.Lock()
	defer s.events.mu.Unlock()
	if s.queue.Len() == 0 {
		return event, s.err
	}
	event = s.queue.Pop()
	s.queue.Trim(0)
	return event, nil
}

// push adds an event. members is the number of members now. The caller must hold events.mu.
func (s *subscription) push(event Event, members int) {
	if s.queue.Len() == 0 {
		s.members = members
	}
	if s.queue.Len() < SubscriptionBacklog+s.members+members {
		s.queue.Push(event)
	} else {
		s.queue.Clear()
		s.err = reason.ErrFellBehind
	}
	s.signal()
}

// end drops the events that wait, and removes the subscription.
func (s *subscription) end(err error) {
	q := s.events
	q.mu.Lock()
	defer q.mu.Unlock()
	q.subscriptions = slices.DeleteFunc(q.subscriptions, func(other *subscription) bool { return other == s })
	s.queue.Clear()
	if s.err == nil {
		s.err = err
	}
}

func (s *subscription) signal() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// notifySubscriptions gives each subscription the event for a notice that has changed the list. The
// caller must hold events.mu.
func (b *Inbox) notifySubscriptions(n *swim.Notice) {
	if len(b.events.subscriptions) == 0 || n.Kind == swim.NoticeChanged {
		return
	}
	event := Event{n.Kind, b.shown(&n.Node.Node)}
	members := b.NumMembers()
	b.events.subscriptions = slices.DeleteFunc(b.events.subscriptions, func(s *subscription) bool {
		s.push(event, members)
		return s.err != nil
	})
}

// stopSubscriptions lets all loops end after the events that wait. The caller must hold mu.
func (q *eventQueue) stopSubscriptions() {
	for _, s := range q.subscriptions {
		s.err = reason.ErrShutdown
		s.signal()
	}
	q.subscriptions = nil
}

// Subscriptions returns how many subscriptions get events.
func (b *Inbox) Subscriptions() int {
	b.events.mu.Lock()
	defer b.events.mu.Unlock()
	return len(b.events.subscriptions)
}
