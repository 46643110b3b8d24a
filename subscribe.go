package memberlist

import (
	"context"
	"errors"
	"iter"
	"slices"

	"github.com/swimguard/memberlist/internal/swim"
)

// Subscribe returns the members now and all events from now on, without a gap:
//
//	members, events := list.Subscribe(ctx)
//	for event, err := range events {
//		if err != nil {
//			return err
//		}
//		...
//	}
//
// The loop waits for events until the program leaves it, or until it gets an error:
//
//   - the cause of ctx, when ctx has ended
//   - ErrShutdown, after all events before Shutdown
//   - ErrFellBehind, if the loop is too slow. Subscribe again, and begin with the new members.
//     At least a thousand events may wait, and in larger clusters as many as it takes for all
//     members to join or leave at once.
//
// Each subscription has its own events, which can be looped over once. End ctx if the loop may
// never begin, because the events wait for it.
//
// An event comes when Members shows the change. Subscribe never waits, and an event callback
// may call it. But the callback must not wait for the loop, because no event comes before the
// callback returns. The nodes in members are shared, as those of Members, and must not be
// modified.
func (m *Memberlist) Subscribe(ctx context.Context) (members []*Node, events iter.Seq2[NodeEvent, error]) {
	s := &subscription{m: m, ctx: ctx, wake: make(chan struct{}, 1)}
	m.events.mu.Lock()
	members = m.Members() // no change can come between, because publish needs the same lock
	if m.events.stopped {
		s.err = ErrShutdown
	} else {
		m.events.subscriptions = append(m.events.subscriptions, s)
	}
	m.events.mu.Unlock()
	s.release = context.AfterFunc(ctx, func() { s.end(context.Cause(ctx)) })
	return members, s.loop
}

// subscription holds the events that wait for one loop.
type subscription struct {
	m       *Memberlist
	ctx     context.Context
	release func() bool   // stops waiting for the end of ctx
	wake    chan struct{} // has an element if the fields below have changed

	// Guarded by events.mu.
	queue   []NodeEvent
	members int   // the number of members when the first event in queue came
	err     error // why no more events come; nil while they do
}

// subscriptionBacklog is how many events may wait for a loop, in addition to the number of members
// when the oldest of them came and the number of members now.
const subscriptionBacklog = 1024

var errLoopedBefore = errors.New("memberlist: the events of this subscription have been looped over before")

func (s *subscription) loop(yield func(NodeEvent, error) bool) {
	defer s.end(errLoopedBefore)
	defer s.release()
	for {
		event, err := s.next()
		if !yield(event, err) || err != nil {
			return
		}
	}
}

// next waits for the next event.
func (s *subscription) next() (NodeEvent, error) {
	for s.ctx.Err() == nil {
		event, err := s.take()
		if err != nil {
			return NodeEvent{}, err
		}
		if event.Node != nil {
			node := *event.Node // the receiver may write to it: see NodeEvent
			return NodeEvent{event.Event, &node}, nil
		}
		select {
		case <-s.wake:
		case <-s.ctx.Done():
		}
	}
	return NodeEvent{}, context.Cause(s.ctx)
}

// take returns the oldest event, or a zero NodeEvent if none waits.
func (s *subscription) take() (event NodeEvent, err error) {
	s.m.events.mu.Lock()
	defer s.m.events.mu.Unlock()
	if len(s.queue) == 0 {
		return event, s.err
	}
	event, s.queue[0] = s.queue[0], event
	s.queue = s.queue[1:]
	return event, nil
}

// push adds an event. members is the number of members now. The caller must hold events.mu.
func (s *subscription) push(event NodeEvent, members int) {
	if len(s.queue) == 0 {
		s.members = members
	}
	if len(s.queue) < subscriptionBacklog+s.members+members {
		s.queue = append(s.queue, event)
	} else {
		s.queue, s.err = nil, ErrFellBehind
	}
	s.signal()
}

// end drops the events that wait, and removes the subscription.
func (s *subscription) end(err error) {
	q := &s.m.events
	q.mu.Lock()
	defer q.mu.Unlock()
	q.subscriptions = slices.DeleteFunc(q.subscriptions, func(other *subscription) bool { return other == s })
	if s.queue = nil; s.err == nil {
		s.err = err
	}
}

func (s *subscription) signal() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// tellSubscriptions gives each subscription the event for a notice that has changed the list. The
// caller must hold events.mu.
func (m *Memberlist) tellSubscriptions(n *swim.Notice) {
	if len(m.events.subscriptions) == 0 {
		return
	}
	event := NodeEvent{Node: published(n.Node)}
	switch n.Kind {
	case swim.NoticeJoin:
		event.Event = NodeJoin
	case swim.NoticeLeave:
		event.Event = NodeLeave
	case swim.NoticeUpdate:
		event.Event = NodeUpdate
	default:
		return
	}
	members := m.NumMembers()
	m.events.subscriptions = slices.DeleteFunc(m.events.subscriptions, func(s *subscription) bool {
		s.push(event, members)
		return s.err != nil
	})
}

// stopSubscriptions lets all loops end after the events that wait. The caller must hold mu.
func (q *eventQueue) stopSubscriptions() {
	for _, s := range q.subscriptions {
		s.err = ErrShutdown
		s.signal()
	}
	q.subscriptions = nil
}
