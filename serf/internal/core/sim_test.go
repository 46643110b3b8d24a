package core

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/sim"
	"github.com/swimguard/memberlist/internal/swim"
	swimcore "github.com/swimguard/memberlist/internal/swim/core"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/serf/internal/message"
)

var (
	firstSeed = flag.Uint64("serf.seed", 0, "the first seed of TestSimulatedClusters")
	runs      = flag.Uint64("serf.runs", 30, "how many seeds TestSimulatedClusters tries")
)

// world puts a Core on each process of the simulator, which decides about membership. The world
// carries the messages between the Cores, with loss and long delays. A seed repeats a run exactly.
type world struct {
	*sim.Cluster
	t         *testing.T
	rng       *rand.Rand
	processes map[string]*process // the newest process of each name
	loss      float64
	sent      map[string]*process // the sender of each event
}

type process struct {
	*Core
	node         int
	list         *swimcore.Core
	got          map[string]bool
	leavingSince map[string]time.Time
}

// SR1, SR2, SR5, SR12, SR30
func TestSimulatedClusters(t *testing.T) {
	testkit.Long(t)
	testkit.Heavy(t) // the simulator has one goroutine
	for seed := *firstSeed; seed < *firstSeed+*runs; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w := &world{t: t, rng: rand.New(rand.NewPCG(seed, 0)), processes: map[string]*process{}, sent: map[string]*process{}}
			w.Cluster = sim.New(sim.Options{Nodes: 3 + w.rng.IntN(8), Seed: seed, Link: sim.LocalLink, Params: func(p *swim.Params) { p.FlapHold = 0 }})
			w.OnNotice, w.loss = w.notice, 0.6*w.rng.Float64()
			w.StartAll()
			w.Run(2 * time.Second)
			w.round()
			for step := range 60 {
				w.act(fmt.Sprint("e", step))
				w.Run(time.Millisecond << w.rng.IntN(15))
			}
			w.Run(2 * time.Minute)
			for _, p := range w.running() { // a restart may have failed to join
				w.Schedule(sim.Fault{Verb: "join", Nodes: []int{p.node, 0}})
			}
			w.Run(5 * time.Minute)
			w.checkEnd()
		})
	}
}

func (w *world) now() time.Time { return time.Unix(0, 0).Add(w.Net.Now()) }

func (w *world) runs(p *process) bool { return !w.Net.Down(p.node) && w.Nodes[p.node].Core == p.list }

func (w *world) running() (all []*process) {
	for _, n := range w.Nodes {
		if p := w.processes[n.Name]; w.runs(p) {
			all = append(all, p)
		}
	}
	return all
}

func (w *world) notice(n *sim.Node, x swim.Notice) {
	p := w.processes[n.Name]
	if p == nil || p.list != n.Core {
		p = &process{New(w.now(), testParams(n.Name), w.rng), slices.Index(w.Nodes, n), n.Core, map[string]bool{}, map[string]time.Time{}}
		w.processes[n.Name] = p
	}
	switch x.Kind {
	case swim.NoticeJoin:
		p.HandleJoin(w.now(), &x.Node.Node)
		if p.NumMembers() == 2 && w.rng.IntN(2) == 0 { // otherwise it has joined in the background
			w.pushPull(p, w.processes[x.Node.Name])
			p.Joined(w.now(), w.now())
		}
	case swim.NoticeLeave:
		p.HandleLeave(w.now(), &x.Node.Node)
	}
}

func (w *world) act(event string) {
	p, other := pick(w.rng, w.running(), 1)[0], w.Nodes[w.rng.IntN(len(w.Nodes))].Name
	verb := []string{"event", "event", "force", "prune", "partition", "kill", "crash", "leave"}[w.rng.IntN(8)]
	f := sim.Fault{At: w.Net.Now(), Verb: verb, Nodes: []int{p.node}, Lasts: 100 * time.Millisecond << w.rng.IntN(10)}
	if verb != "partition" && w.rng.IntN(10) == 0 {
		f.Lasts = 0 // for ever
	}
	w.t.Log(f, other)
	switch {
	case verb == "event":
		if p.SendEvent(w.now(), message.Event{Name: []byte(event)}) {
			w.sent[event] = p
		}
	case verb == "force" || verb == "prune":
		p.ForceLeave(w.now(), other, verb == "prune")
	case p.node == 0 || p.leaving:
	case verb == "leave":
		p.Leave(w.now())
		f.At += time.Millisecond << w.rng.IntN(11)
		w.Schedule(f)
	default:
		w.Schedule(f)
	}
}

// round lets each process gossip, and now and then exchange its state, in each GossipInterval.
func (w *world) round() {
	w.After(200*time.Millisecond, w.round)
	for _, p := range w.running() {
		p.Expire(w.now())
		w.checkRules(p)
		for _, m := range pick(w.rng, slices.DeleteFunc(p.Members(), func(m Member) bool { return !m.Live() || m.Name == p.p.Name }), 3) {
			to := w.processes[m.Name]
			if w.rng.IntN(200) == 0 && w.runs(to) {
				w.pushPull(p, to)
			}
			for _, msg := range p.Broadcasts(w.now(), 3, 1400) {
				if w.rng.Float64() >= w.loss {
					w.After(time.Millisecond<<w.rng.IntN(12), func() { w.processes[m.Name].HandleMessage(w.now(), msg) })
				}
			}
		}
	}
}

func (w *world) pushPull(a, b *process) {
	fromA, fromB := NewMerge(a.State(), false), NewMerge(b.State(), false)
	for a.Merge(w.now(), fromB) || b.Merge(w.now(), fromA) {
	}
}

// checkRules checks in each round that no event comes twice, that this layer and memberlist have the
// same live members, and that no member is stuck in leaving.
func (w *world) checkRules(p *process) {
	for p.Take(); p.HasEvent(); {
		if e := p.NextEvent(); e.Kind == KindUser {
			if p.got[string(e.User.Name)] {
				w.t.Fatalf("%s gets %s twice", p.p.Name, e.User.Name)
			}
			p.got[string(e.User.Name)] = true
		}
	}
	for _, n := range w.Nodes {
		m, _ := p.Member(n.Name)
		if m.Live() != p.list.Member(n.Name).Shown {
			w.t.Fatalf("%s: %s has status %d, against memberlist", p.p.Name, n.Name, m.Status)
		}
		if since, ok := p.leavingSince[n.Name]; m.Status != Leaving || !ok {
			p.leavingSince[n.Name] = w.now()
		} else if w.now().Sub(since) > p.p.LeaveTime+leavingGrace+time.Second {
			w.t.Fatalf("%s: %s is stuck in leaving", p.p.Name, m.Name)
		}
	}
}

// checkEnd checks that the running processes have all events, agree on each member that they know,
// and have nothing left to gossip.
func (w *world) checkEnd() {
	agreed := map[string]Status{}
	for _, p := range w.running() {
		agreed[p.p.Name] = Alive
	}
	for _, p := range w.running() {
		for event, from := range w.sent {
			if !p.got[event] && (w.runs(from) || w.processes["n0"].got[event]) {
				w.t.Errorf("%s has missed %s", p.p.Name, event)
			}
		}
		for _, m := range p.Members() {
			agreed[m.Name] = cmp.Or(agreed[m.Name], m.Status)
			if m.Status != agreed[m.Name] {
				w.t.Errorf("%s: %s has status %d, elsewhere %d", p.p.Name, m.Name, m.Status, agreed[m.Name])
			}
		}
		if s := p.Stats(); !p.alone() && s.IntentQueue+s.EventQueue > 0 {
			w.t.Errorf("%s still gossips: %+v", p.p.Name, s)
		}
	}
}
