package clustertest

import (
	"context"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/swimguard/memberlist"
)

// witness is the EventDelegate of a process. It adds up the events that it is told, and
// compares the sum with Members at the beginning and at the end of every callback. A list
// shows a change when its callback has returned, so both must be equal until then.
type witness struct {
	list    *memberlist.Memberlist // nil until Create has returned
	left    func(*memberlist.Node) // called with each member that failed, left, or lost its name
	broken  func(rule, text string)
	program *program

	mu      sync.Mutex
	sum     map[string]*memberlist.Node // by name
	read    map[string]*memberlist.Node // the sum of the events of a subscription
	told    []string                    // the last events, for the report of a failure
	delay   time.Duration               // how long each callback takes
	blocked chan struct{}               // callbacks wait until it is closed; nil: they do not
}

func (w *witness) NotifyJoin(n *memberlist.Node)   { w.event(memberlist.NodeJoin, n) }
func (w *witness) NotifyLeave(n *memberlist.Node)  { w.event(memberlist.NodeLeave, n) }
func (w *witness) NotifyUpdate(n *memberlist.Node) { w.event(memberlist.NodeUpdate, n) }

func (w *witness) event(kind memberlist.NodeEventType, n *memberlist.Node) {
	w.check("before a callback")
	w.mu.Lock()
	before := w.sum[n.Name]
	delay, blocked := w.delay, w.blocked
	what := [...]string{memberlist.NodeJoin: "join", memberlist.NodeLeave: "leave", memberlist.NodeUpdate: "update"}[kind]
	w.told = append(w.told, fmt.Sprintf("%s %s %s (%s)", time.Now().Format("04:05.000"), what, n.Name, n.Meta))
	w.mu.Unlock()
	if known := before != nil; known == (kind == memberlist.NodeJoin) {
		w.broken("events", fmt.Sprintf("was told %q about %s, which was a member: %v", what, n.Name, known))
	}
	if before != nil && (kind == memberlist.NodeLeave || n.Address() != before.Address()) {
		w.left(before)
	}
	w.program.notify(kind, n)
	if blocked != nil {
		<-blocked
	} else {
		time.Sleep(delay)
	}
	w.check("at the end of a callback")
	w.mu.Lock()
	defer w.mu.Unlock()
	if kind == memberlist.NodeLeave {
		delete(w.sum, n.Name)
	} else {
		w.sum[n.Name] = n
	}
}

// check compares Members with the sum of the events.
func (w *witness) check(when string) {
	w.compare(when, "the events add", w.sum, (*memberlist.Memberlist).Members)
}

// checkRest is check when all goroutines wait. Then the subscription has been read too.
func (w *witness) checkRest() {
	w.compare("at rest", "the events add", w.sum, published)
	w.compare("at rest", "the subscription adds", w.read, published)
}

func (w *witness) compare(when, what string, sum map[string]*memberlist.Node, read func(*memberlist.Memberlist) []*memberlist.Node) {
	w.mu.Lock()
	list := w.list
	want := texts(maps.Values(sum))
	w.mu.Unlock()
	if list == nil {
		return
	}
	if got := texts(slices.Values(read(list))); !slices.Equal(got, want) {
		w.broken("sum", fmt.Sprintf("%s Members() is\n\t%s\n%s up to\n\t%s", when, strings.Join(got, ", "), what, strings.Join(want, ", ")))
	}
}

// follow adds up a subscription until Shutdown.
func (w *witness) follow(list *memberlist.Memberlist) {
	members, events := list.Subscribe(context.Background())
	w.reads(memberlist.NodeJoin, members...)
	for event, err := range events {
		if err != nil {
			return
		}
		w.reads(event.Event, event.Node)
	}
}

func (w *witness) reads(kind memberlist.NodeEventType, nodes ...*memberlist.Node) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, n := range nodes {
		if kind == memberlist.NodeLeave {
			delete(w.read, n.Name)
		} else {
			w.read[n.Name] = n
		}
	}
}

// texts returns a sorted list with the name, address and metadata of each node. It leaves out the state and the
// versions, because events do not report their changes.
func texts(nodes iter.Seq[*memberlist.Node]) (found []string) {
	for n := range nodes {
		found = append(found, fmt.Sprintf("%s %s %q", n.Name, n.Address(), n.Meta))
	}
	slices.Sort(found)
	return found
}

// slow lets each callback take d from now on, or wait until blocked is closed.
func (w *witness) slow(d time.Duration, blocked chan struct{}) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.blocked != nil {
		close(w.blocked)
	}
	w.delay, w.blocked = d, blocked
}

// isSlow reports whether callbacks take time.
func (w *witness) isSlow() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.delay > 0 || w.blocked != nil
}

// report returns the last events.
func (w *witness) report() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return strings.Join(w.told[max(0, len(w.told)-20):], "\n\t")
}
