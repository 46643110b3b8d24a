package clustertest

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

// program is one of the usual ways to follow the members. It keeps a list of its own. Each process runs one, because
// the reads of one program could hide the fault of another.
type program struct {
	way
	wake chan struct{}

	mu   sync.Mutex
	list *memberlist.Memberlist // nil until Create has returned
	own  map[string]*memberlist.Node
}

// way is the code of a program.
type way struct {
	name      string
	onlyAlive bool                                                                // it filters on State
	noUpdates bool                                                                // its NotifyUpdate is empty, and it needs only addresses
	event     func(p *program, kind memberlist.NodeEventType, n *memberlist.Node) // its callback, or nil
	loop      func(p *program, over <-chan struct{})                              // its goroutine, or nil
}

var ways = []way{
	{name: "a map kept by callbacks", event: (*program).keep},
	{name: "a map of living members", event: (*program).keep, onlyAlive: true},
	{name: "a map of addresses", event: (*program).keep, noUpdates: true},
	{name: "a woken worker", event: (*program).signal, loop: worker(0)},
	{name: "a woken worker with a filter", event: (*program).signal, loop: worker(0), onlyAlive: true},
	{name: "a debounced worker with a filter", event: (*program).signal, loop: worker(3 * time.Second), onlyAlive: true},
	{name: "a subscription with a filter", loop: (*program).subscribe, onlyAlive: true},
	{name: "polling with a filter", loop: (*program).poll, onlyAlive: true},
}

func newProgram(number uint64) *program {
	return &program{way: ways[number%uint64(len(ways))], wake: make(chan struct{}, 1), own: map[string]*memberlist.Node{}}
}

func (p *program) notify(kind memberlist.NodeEventType, n *memberlist.Node) {
	if p.event != nil {
		p.event(p, kind, n)
	}
}

func (p *program) run(list *memberlist.Memberlist, over <-chan struct{}) {
	p.list = list
	if p.loop != nil {
		p.loop(p, over)
	}
}

func (p *program) wants(n *memberlist.Node) bool {
	return !p.onlyAlive || n.State == memberlist.StateAlive
}

func (p *program) keep(kind memberlist.NodeEventType, n *memberlist.Node) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case kind == memberlist.NodeUpdate && p.noUpdates:
	case kind == memberlist.NodeLeave || !p.wants(n):
		delete(p.own, n.Name)
	default:
		p.own[n.Name] = n
	}
}

func (p *program) signal(memberlist.NodeEventType, *memberlist.Node) {
	select {
	case p.wake <- struct{}{}:
	default:
	}
}

func (p *program) rebuild() {
	own := map[string]*memberlist.Node{}
	for _, n := range p.list.Members() {
		if p.wants(n) {
			own[n.Name] = n
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.own = own
}

func worker(delay time.Duration) func(*program, <-chan struct{}) {
	return func(p *program, over <-chan struct{}) {
		for {
			select {
			case <-over:
				return
			case <-p.wake:
				time.Sleep(delay)
				p.rebuild()
			}
		}
	}
}

func (p *program) subscribe(<-chan struct{}) {
	_, events := p.list.Subscribe(context.Background())
	p.rebuild()
	for range events {
		p.rebuild()
	}
}

func (p *program) poll(over <-chan struct{}) {
	for {
		select {
		case <-over:
			return
		case <-time.After(time.Second):
			p.rebuild()
		}
	}
}

// differs describes how the program's list differs from the members, if it does.
func (p *program) differs(members []*memberlist.Node) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	same := len(p.own) == len(members) && !slices.ContainsFunc(members, func(n *memberlist.Node) bool {
		own := p.own[n.Name]
		return own == nil || own.Address() != n.Address() || !p.noUpdates && string(own.Meta) != string(n.Meta)
	})
	if same {
		return ""
	}
	return fmt.Sprintf("%s has\n\t%q\ninstead of\n\t%q", p.name, texts(maps.Values(p.own)), texts(slices.Values(members)))
}

// published returns the list as delegates see it. Unlike Members it does not wait for a callback, and the library
// does not take it for a read of the program.
func published(list *memberlist.Memberlist) []*memberlist.Node {
	for members := range list.FollowMembers(context.Background()) {
		return members
	}
	return nil
}

// Each case has eight nodes, so that every way of following the members meets its faults.
func TestProgramsKeepTheRightList(t *testing.T) {
	testkit.Long(t)
	for name, faults := range map[string]string{
		"an event during a suspicion": "20s pause n0 for=3500ms\n23s meta n1",
		"a slow callback":             "10s callbacks n2 by=50ms for=30s\n10s callbacks n3 by=2s for=30s\n20s meta n1",
		"a name returns to its owner": "10s pause n0 for=30s\n11s rival n0 for=79s",
	} {
		c, err := parse("cluster nodes=8 seed=1 ends=90s seeds=all\n" + faults)
		if err != nil {
			t.Fatal(err)
		}
		if r := inWorld(t, c, io.Discard); r.rule != "" {
			t.Errorf("%s: rule %q: %s", name, r.rule, r.err)
		}
	}
}
