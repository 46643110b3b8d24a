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
	// No event can be missed or seen twice, because publish needs the lock that is held here.
	members = b.membersForProgram()
	if b.events.stopped {
		s.err = reason.ErrShutdown
	} else {
		b.events.subscriptions = append(b.events.subscriptions, s)
	}
	b.events.mu.Unlock()
	s.release = context.AfterFunc(ctx, func() { s.end(context.Cause(ctx)) })
	return members, s.loop
}

// subscription queues the events for one caller of Subscribe.
type subscription struct {
	events  *eventQueue
	ctx     context.Context
	release func() bool   // stops waiting for the end of ctx
	wake    chan struct{} // has an element if the fields below have changed

	// Guarded by events.mu.
	queue   wait.Queue[Event]
	members int   // number of members when the oldest queued event arrived
	err     error // why the subscription has ended; nil while it is active
}

// SubscriptionBacklog limits the events queued for a subscription. The limit is this constant, plus
// the number of members when the oldest event arrived, plus the current number of members.
const SubscriptionBacklog = 1024

// ErrLoopedBefore is the error for a second loop over the events of a subscription.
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
			node := *event.Node // copy, because the program may modify an event's node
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

// stopSubscriptions ends all subscriptions. Each still delivers its queued events. The caller must
// hold q.mu.
func (q *eventQueue) stopSubscriptions() {
	for _, s := range q.subscriptions {
		s.err = reason.ErrShutdown
		s.signal()
	}
	q.subscriptions = nil
}

// Subscriptions returns the number of active subscriptions.
func (b *Inbox) Subscriptions() int {
	b.events.mu.Lock()
	defer b.events.mu.Unlock()
	return len(b.events.subscriptions)
}
