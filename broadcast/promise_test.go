package broadcast

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/promise"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/memberlisttest"
)

// Once a message has reached a second member, each running member gets it once, or a call of Missed.
// The exception is a message that no running process can know of: all that knew have stopped during
// a partition, or were replaced so quickly that the others have not noticed it.
func TestPromiseBroadcastArrivesOrIsReported(t *testing.T) {
	promise.Check(t, testkit.Sample[uint64](t, 60, 2), func(run *promise.Run) {
		s := newStory(run)
		for range 3 {
			s.episode()
		}
		s.end()
	})
}

// story is a cluster in which random members send, restart, leave and are cut off.
type story struct {
	*promise.Run
	faults  *promise.Faults
	hasBus  map[string]bool // by host
	running []*process

	mu    sync.Mutex
	notes []*note
}

// process is one run of a member.
type process struct {
	story  *story
	name   string
	list   *memberlist.Memberlist
	bus    *Bus // or nil
	began  time.Time
	missed map[string]time.Time // the last call of Missed for each sender
	joined map[string]time.Time // the last call of NotifyJoin for each member
}

func (p *process) NotifyJoin(n *memberlist.Node) {
	p.story.mu.Lock()
	defer p.story.mu.Unlock()
	p.joined[n.Name] = time.Now()
}

func (p *process) NotifyLeave(*memberlist.Node)  {}
func (p *process) NotifyUpdate(*memberlist.Node) {}

// hasNoticed reports whether p has had an event for this process of the other member.
func (p *process) hasNoticed(other *process) bool {
	p.story.mu.Lock()
	defer p.story.mu.Unlock()
	return p.joined[other.name].After(other.began)
}

// note is a message, whose payload is its index in story.notes.
type note struct {
	from  *process
	sent  time.Time
	got   map[*process]bool
	known map[*process]bool // those that have had the time to hear of it
}

func (n *note) isFor(p *process) bool { return p.bus != nil && p != n.from && p.began.Before(n.sent) }

func newStory(run *promise.Run) *story {
	network := memberlisttest.New(memberlisttest.Options{})
	run.Cleanup(network.Close)
	s := &story{Run: run, hasBus: map[string]bool{}}
	s.faults = &promise.Faults{Run: run, Network: network, Link: link, Start: s.start, Stop: s.stop}
	plain := promise.OneOf(run, 0, 0.3, 0.6, 0.8, 1) // the chance that a member has no Bus
	for i := range 2 + run.Rand.IntN(promise.OneOf(run, 3, 15, 23)) {
		s.add(i < 3 || run.Rand.Float64() >= plain)
	}
	s.pass(5 * time.Second)
	return s
}

// add starts a host with a random name, because the names decide the order of the members.
func (s *story) add(hasBus bool) {
	name := fmt.Sprintf("%08x", s.Rand.Uint32())
	s.hasBus[name] = hasBus
	for _, f := range s.faults.Lasting() {
		if f.Kind == promise.Cut && s.OneIn(2) {
			f.Hosts = append(f.Hosts, name)
		}
	}
	s.faults.Add(name)
}

func (s *story) start(name string) {
	p := &process{story: s, name: name, began: time.Now(), missed: map[string]time.Time{}, joined: map[string]time.Time{}}
	conf := memberlist.DefaultLANConfig()
	conf.Name = name
	conf.Transport = s.faults.Network.Transport(name)
	conf.LogOutput = io.Discard
	conf.EnableCompression = false
	conf.Wires = 2
	conf.Events = p
	var err error
	if s.hasBus[name] {
		p.bus, err = Create(conf, Options{Receive: p.receive, Missed: p.miss})
	} else {
		p.list, err = memberlist.Create(conf)
	}
	if err != nil {
		s.Fatal(err)
	}
	if p.bus != nil {
		p.list = p.bus.Memberlist()
	}
	s.Cleanup(func() { p.list.Shutdown() })
	for _, seed := range s.running {
		if s.isOnOneSide(p, seed) {
			p.list.Join([]string{seed.list.LocalNode().Address()}) // end repeats a failed join
			break
		}
	}
	s.running = append(s.running, p)
}

func (s *story) stop(name string, graceful bool) {
	i := slices.IndexFunc(s.running, func(p *process) bool { return p.name == name })
	p := s.running[i]
	if graceful {
		p.list.Leave(time.Second) // fails in a partition
	}
	p.list.Shutdown()
	s.running = slices.Delete(s.running, i, i+1)
}

func (p *process) receive(_ string, msg []byte) {
	s := p.story
	s.mu.Lock()
	defer s.mu.Unlock()
	n := s.notes[msg[0]]
	if n.got[p] {
		s.Errorf("%s has got message %d twice, want once", p.name, msg[0])
	}
	n.got[p] = true
}

func (p *process) miss(from string) {
	s := p.story
	s.mu.Lock()
	defer s.mu.Unlock()
	p.missed[from] = time.Now()
	s.Count("calls of Missed", 1)
	if !slices.ContainsFunc(s.notes, func(n *note) bool { return n.from.name == from && n.isFor(p) && !n.got[p] }) {
		s.Count("calls of Missed without a loss", 1)
	}
}

func (s *story) isOnOneSide(a, b *process) bool { return !s.faults.IsCut(a.name, b.name) }

// episode may cut members off, sends one message, and then changes the cluster. It sends no more,
// because each further message could reveal the loss of an earlier one.
func (s *story) episode() {
	if !s.OneIn(4) {
		s.endFaults(promise.Cut)
		hosts := promise.SomeOf(s.Run, promise.OneOf(s.Run, 1, 1, 2, len(s.running)/2), s.faults.Running())
		if p := s.anyBus(); p != nil {
			hosts[0] = p.name
		}
		s.faults.Begin(s.faults.Draw(hosts, promise.Cut))
	}
	s.pass(promise.OneOf(s.Run, 0, 5*time.Second, 30*time.Second))
	if p := s.anyBus(); p != nil {
		s.send(p)
	}
	for range s.Rand.IntN(4) {
		s.pass(promise.OneOf(s.Run, 50*time.Millisecond, time.Second, 10*time.Second))
		s.change(promise.OneOf(s.Run, s.running...))
	}
	s.pass(promise.OneOf(s.Run, 0, 10*time.Second))
	if s.OneIn(2) {
		s.endFaults(promise.Cut)
	}
}

func (s *story) endFaults(kind promise.Kind) {
	for _, f := range s.faults.Lasting() {
		if f.Kind == kind {
			s.faults.End(f)
		}
	}
}

func (s *story) anyBus() *process {
	all := slices.DeleteFunc(slices.Clone(s.running), func(p *process) bool { return p.bus == nil })
	if len(all) == 0 {
		return nil
	}
	return promise.OneOf(s.Run, all...)
}

func (s *story) change(p *process) {
	switch s.Rand.IntN(4) {
	case 0:
		s.endFaults(promise.Lossy)
		f := s.faults.Draw(s.faults.Running(), promise.Lossy)
		f.Others = f.Hosts
		s.faults.Begin(f)
	case 1:
		s.restart(p)
	case 2: // a rollout on one side
		for _, other := range slices.Clone(s.running[:min(4, len(s.running))]) {
			if s.isOnOneSide(p, other) {
				s.restart(other)
				s.pass(10 * time.Second)
			}
		}
	case 3:
		if len(s.running) > 2 {
			s.beginStop(p)
		}
	}
}

func (s *story) beginStop(p *process) *promise.Fault {
	return s.faults.Begin(s.faults.Draw([]string{p.name}, promise.Leave, promise.Leave, promise.Kill))
}

// restart may change the name, and add the Bus.
func (s *story) restart(p *process) {
	f := s.beginStop(p)
	hasBus := p.bus != nil || s.OneIn(8)
	if s.OneIn(4) {
		s.add(hasBus)
		return
	}
	s.hasBus[p.name] = hasBus
	s.faults.End(f)
}

func (s *story) send(p *process) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.Logf("%s sends message %d", p.name, len(s.notes))
	s.notes = append(s.notes, &note{p, time.Now(), map[*process]bool{}, map[*process]bool{p: true}})
	if err := p.bus.Send([]byte{byte(len(s.notes) - 1)}); err != nil {
		s.Fatal(err)
	}
}

// pass sleeps, and records who should know of which message afterwards. The news of a message can
// end with the processes that have it, so only 10 s together count as passing it on. A process
// whose start the other has not noticed gets it only with the next message, and does not count.
func (s *story) pass(d time.Duration) {
	var pairs [][2]*process
	for _, a := range s.running {
		for _, b := range s.running {
			haveBuses := a.bus != nil && b.bus != nil
			areTogether := s.isOnOneSide(a, b) && a.lists(b) && b.lists(a)
			if d >= 10*time.Second && haveBuses && areTogether && a.hasNoticed(b) {
				pairs = append(pairs, [2]*process{a, b})
			}
		}
	}
	time.Sleep(d)
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, n := range s.notes {
		before := maps.Clone(n.known)
		for _, pair := range pairs {
			if from, to := pair[0], pair[1]; before[from] {
				n.known[to] = true
			}
		}
		maps.Copy(n.known, n.got)
	}
}

func (p *process) lists(other *process) bool {
	return slices.ContainsFunc(p.list.Members(), func(n *memberlist.Node) bool { return n.Name == other.name })
}

// end repairs the network, waits until the members list each other, and judges every message.
func (s *story) end() {
	s.endFaults(promise.Cut)
	s.endFaults(promise.Lossy)
	for round := 0; ; round++ {
		isApart := func(a *process) bool {
			return slices.ContainsFunc(s.running, func(b *process) bool { return !a.lists(b) })
		}
		if !slices.ContainsFunc(s.running, isApart) {
			break
		} else if round == 60 {
			s.Fatal("the members do not list each other after ten minutes")
		}
		time.Sleep(10 * time.Second)
		for _, p := range s.running[1:] {
			if !p.lists(s.running[0]) { // all that knew its address may have gone
				p.list.Join([]string{s.running[0].list.LocalNode().Address()})
			}
		}
	}
	s.pass(30 * time.Second)
	s.judge()
}

func (s *story) judge() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, n := range s.notes {
		isKnown := slices.ContainsFunc(s.running, func(p *process) bool { return n.known[p] })
		for _, p := range s.running {
			if len(n.got) == 0 || !n.isFor(p) {
				continue
			}
			s.Count("deliveries that are owed", 1)
			switch {
			case n.got[p] || !p.missed[n.from.name].Before(n.sent):
			case !isKnown:
				s.Count("exception: no running process knows of the message", 1)
			default:
				s.Errorf("%s has got neither message %d of %s nor Missed, want either", p.name, i, n.from.name)
			}
		}
	}
}
