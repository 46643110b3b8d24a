package clustertest

import (
	"bytes"
	"fmt"
	"io"
	"log"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/sim/scenario"
	"github.com/swimguard/memberlist/internal/sim/simnet"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/memberlisttest"
)

// world is one network with one or more clusters in it, in a synctest bubble. It runs a
// scenario.Case. One goroutine lets the faults happen and checks the rules, once a second
// and at every event. Calls of the library that can wait have goroutines of their own.
type world struct {
	trace testkit.Trace

	settings
	run     *scenario.Case
	rng     *rand.Rand // used by the goroutine of the faults only
	network *memberlisttest.Network
	host    string // node n3 finds its cluster in DNS under the name host+"n3"
	nodes   []*node
	agenda  []entry // what will happen, in no order
	calls   sync.WaitGroup
	over    chan struct{} // closed when the run is over
	log     io.Writer

	mu        sync.Mutex
	processes map[string]*process         // by id, also those that have ended
	running   map[netip.AddrPort]*process // by address
	freed     []netip.AddrPort            // addresses whose process has ended, the latest last
	addresses map[*node]netip.AddrPort    // where each node is, was last, or will begin
	asked     map[netip.AddrPort]string   // which clusters have given an address to Join
	rule, err string                      // the first violation of a rule
	absent    map[[2]*process]time.Time   // since when a member is missing from the list of another
	longest   time.Duration               // the longest absence that no fault excuses
	failed    atomic.Bool
}

// lines collects what several loggers write.
type lines struct {
	mu   sync.Mutex
	text []string
}

func (l *lines) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if bytes.Contains(b, []byte("Stream connection")) || bytes.Contains(b, []byte("Initiating push/pull")) {
		return len(b), nil
	}
	l.text = append(l.text, fmt.Sprintf("%8.3f %s", time.Since(epoch).Seconds(), b))
	return len(b), nil
}

// entry is something that will happen.
type entry struct {
	at time.Time
	do func()
}

// node is a member of one cluster, over all lives of its process. Node 3 is called "n3" in
// cases and in the network. Its member name is used in every cluster.
type node struct {
	i       int
	letter  string // of its cluster
	name    string // of the member
	lives   int
	process *process // nil while none runs
	rival   *process // the last process of another node with the same name in this cluster, or nil
	fellows []*node  // the seeds that restart together with the next process
}

// process is one Memberlist. Its metadata begins with its id, so that a test can tell which
// process a list or an event means.
type process struct {
	node    *node
	id      string // such as A/n3/2: cluster, node and life
	rival   bool
	list    *memberlist.Memberlist // nil until Create has returned
	link    *transport
	witness *witness
	meta    atomic.Value // string
	began   time.Time
	leaving bool
	fellows []*node                     // of node when this process began
	through map[netip.AddrPort]*process // the seeds that have answered its Join
	ended   time.Time                   // zero while it runs
}

// newWorld makes the network of a case, and puts the starts of all nodes on the agenda.
func newWorld(c *scenario.Case, log io.Writer) *world {
	w := &world{
		settings: settingsOf(c), run: c, rng: simnet.NewRand(c.Seed, 5<<60), log: log,
		host:      fmt.Sprintf("web%dx", c.Seed),
		processes: map[string]*process{}, running: map[netip.AddrPort]*process{}, addresses: map[*node]netip.AddrPort{}, asked: map[netip.AddrPort]string{},
		absent: map[[2]*process]time.Time{}, over: make(chan struct{}),
	}
	w.network = memberlisttest.New(memberlisttest.Options{Seed: c.Seed, Faults: w.goodLink(), Tap: w.trace.Packet})
	for i := range c.Nodes {
		n := &node{i: i, letter: string(rune('A' + i%c.Clusters)), name: "web-" + strconv.Itoa(i/c.Clusters)}
		w.nodes = append(w.nodes, n)
		w.addresses[n] = netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 1, byte(i + 1)}), memberlisttest.Port)
		w.after(time.Duration(w.rng.Int64N(int64(w.spread))), func() { w.start(n, w.addresses[n], false) })
	}
	for _, f := range c.Faults {
		w.after(f.At, func() {
			if undo := w.apply(f); undo != nil && f.Lasts > 0 {
				w.after(f.Lasts, undo)
			}
		})
	}
	return w
}

// goodLink returns how the network is without a fault of its own.
func (w *world) goodLink() faults {
	loss := w.run.Loss
	if time.Since(epoch) >= w.run.Ends {
		loss = 0
	}
	return faults{Latency: time.Millisecond, Jitter: time.Millisecond, Loss: loss}
}

// after puts something on the agenda.
func (w *world) after(d time.Duration, do func()) {
	w.agenda = append(w.agenda, entry{time.Now().Add(d), do})
}

// pass lets d pass. It checks the rules once a second, and stops at the first violation.
func (w *world) pass(d time.Duration) {
	end := time.Now().Add(d)
	for second := time.Now().Add(time.Second); !w.failed.Load(); {
		next := end
		if second.Before(next) {
			next = second
		}
		due := -1
		for i, e := range w.agenda {
			if !e.at.After(next) && (due < 0 || e.at.Before(w.agenda[due].at)) {
				due = i
			}
		}
		if due >= 0 {
			e := w.agenda[due]
			w.agenda = slices.Delete(w.agenda, due, due+1)
			time.Sleep(time.Until(e.at))
			e.do()
			continue
		}
		time.Sleep(time.Until(next))
		if next.Equal(second) {
			synctest.Wait()
			w.check()
			second = next.Add(time.Second)
		}
		if next.Equal(end) {
			return
		}
	}
}

// broken records the first violation of a rule.
func (w *world) broken(rule, text string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.err == "" {
		w.rule, w.err = rule, fmt.Sprintf("at %v: %s", time.Since(epoch).Round(time.Millisecond), text)
		w.failed.Store(true)
	}
}

// epoch is when every synctest bubble begins.
var epoch = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)

// start starts a process for a node, or a rival of the same name, which then joins.
func (w *world) start(n *node, at netip.AddrPort, rival bool) *process {
	now := time.Now()
	w.mu.Lock()
	n.lives++
	p := &process{node: n, rival: rival, began: now, id: fmt.Sprintf("%s/n%d/%d", n.letter, n.i, n.lives)}
	name := "n" + strconv.Itoa(n.i)
	if rival {
		name += "x"
		n.rival = p
	} else {
		n.process, p.fellows, n.fellows = p, n.fellows, nil
	}
	w.processes[p.id] = p
	if at.IsValid() && w.running[at] != nil {
		at = netip.AddrPort{} // another process has got the address meanwhile
	}
	w.mu.Unlock()
	t, err := w.network.TransportAt(name, at)
	if err != nil {
		panic(err)
	}
	p.link = &transport{Transport: t, world: w}
	w.mu.Lock()
	w.running[t.AddrPort()] = p
	if !rival {
		w.addresses[n] = t.AddrPort()
	}
	w.freed = slices.DeleteFunc(w.freed, func(a netip.AddrPort) bool { return a == t.AddrPort() })
	w.mu.Unlock()
	p.meta.Store(p.id)
	p.witness = &witness{sum: map[string]*memberlist.Node{}, read: map[string]*memberlist.Node{}}
	p.witness.program = newProgram(w.run.Seed + uint64(n.i))
	p.witness.broken = func(rule, text string) {
		w.broken(rule, fmt.Sprintf("%s %s\nits last events:\n\t%s", p.id, text, p.witness.report()))
	}
	p.witness.left = func(about *memberlist.Node) { w.judge(p, about) }
	w.calls.Go(func() { w.live(p) })
	return p
}

// live creates the Memberlist of a process and joins its cluster, once, as a program does.
func (w *world) live(p *process) {
	conf := memberlist.DefaultLANConfig()
	conf.Name, conf.Transport = p.node.name, p.link
	w.configure(conf)
	conf.Events, conf.Delegate = p.witness, metadata{p: p}
	conf.Identity = w.identityOf(p)
	conf.Logger = log.New(w.log, p.id+" ", 0)
	list, err := memberlist.Create(conf)
	if err != nil {
		w.broken("create", err.Error())
		return
	}
	w.mu.Lock()
	p.list = list
	gone := p.leaving
	w.mu.Unlock()
	if gone { // it crashed before Create returned
		list.Shutdown()
		return
	}
	p.witness.mu.Lock()
	p.witness.list = list
	p.witness.mu.Unlock()
	w.calls.Go(func() { p.witness.follow(list) })
	w.calls.Go(func() { p.witness.program.run(list, w.over) })
	if seeds := w.seedsOf(p); len(seeds) > 0 {
		before := w.processesAt(seeds)
		answered, err := list.Join(seeds)
		if err != nil {
			fmt.Fprintf(w.log, "%s Join: %v\n", p.id, err)
		}
		if answered == len(seeds) && maps.Equal(before, w.processesAt(seeds)) {
			w.mu.Lock()
			p.through = before
			w.mu.Unlock()
		}
	}
}

// processesAt returns the processes that run at those seeds which are IP addresses.
func (w *world) processesAt(seeds []string) map[netip.AddrPort]*process {
	w.mu.Lock()
	defer w.mu.Unlock()
	found := map[netip.AddrPort]*process{}
	for _, seed := range seeds {
		if at, err := netip.ParseAddrPort(seed); err == nil && w.running[at] != nil {
			found[at] = w.running[at]
		}
	}
	return found
}

// isReconnectedTo reports whether a process that has not just restarted with p has joined through
// the node and the address of p. w.mu is held.
func (w *world) isReconnectedTo(p *process) bool {
	return slices.ContainsFunc(w.nodes, func(n *node) bool {
		if n.process == nil || n.process.leaving || slices.Contains(p.fellows, n) {
			return false
		}
		was := n.process.through[p.link.AddrPort()]
		return was != nil && was.node == p.node
	})
}

// identityOf gives a process the key of its node or, in half of the cases, a new one. A rival's certificate
// does not last longer than the owner's, because that would give it the name.
func (w *world) identityOf(p *process) *memberlist.Identity {
	generation := int(w.run.Seed%2) * int(p.began.Sub(epoch)/time.Millisecond)
	if p.rival {
		generation = -generation
	}
	return w.trust.identity(p.node.name, generation)
}

// metadata is a Delegate that only has metadata.
type metadata struct {
	memberlist.NopDelegate
	p *process
}

func (m metadata) NodeMeta(int) []byte { return []byte(m.p.meta.Load().(string)) }

// end ends the process of a node. If leaves is set, it leaves first; otherwise the others do not
// even see its streams end.
func (w *world) end(p *process, leaves bool) {
	w.mu.Lock()
	list, already := p.list, p.leaving || !p.ended.IsZero()
	p.leaving = true
	w.mu.Unlock()
	if already {
		return
	}
	name := p.link.Name()
	if !leaves {
		w.network.Cut(name, memberlisttest.Any)
		w.network.Cut(memberlisttest.Any, name)
		w.recordEnd(p)
	}
	w.calls.Go(func() {
		if list != nil {
			if leaves {
				list.Leave(5 * time.Second)
			}
			list.Shutdown()
		}
		p.link.Shutdown()
		if leaves {
			w.recordEnd(p)
		} else {
			w.network.Mend(name, memberlisttest.Any)
			w.network.Mend(memberlisttest.Any, name)
		}
	})
}

// processOf returns the process of a node, or nil while none runs.
func (w *world) processOf(n *node) *process {
	w.mu.Lock()
	defer w.mu.Unlock()
	return n.process
}

// recordEnd records that a process has ended.
func (w *world) recordEnd(p *process) {
	w.mu.Lock()
	defer w.mu.Unlock()
	p.ended = time.Now()
	delete(w.running, p.link.AddrPort())
	w.freed = append(w.freed, p.link.AddrPort())
	if !p.rival {
		p.node.process = nil
	}
}

// seedsOf returns what a process gives to Join: the addresses of running members. If no member runs, it returns
// the first or the latest address of each node of the cluster. A seed that restarts may get only its fellows.
func (w *world) seedsOf(p *process) (seeds []string) {
	if w.seeds == "dns" {
		return []string{w.host + "n" + strconv.Itoa(p.node.i)}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if p.fellows != nil && w.isReconnectedTo(p) {
		for _, n := range p.fellows {
			if at := w.addresses[n]; n.letter == p.node.letter && (w.running[at] == nil || w.running[at].node == n) {
				seeds = append(seeds, at.String())
				w.asked[at] += n.letter
			}
		}
		return seeds
	}
	for _, mustRun := range []bool{p.node.lives > 1, false} {
		for _, n := range w.nodes {
			at := w.addresses[n]
			owner := w.running[at]
			if n.letter != p.node.letter || mustRun && (owner == nil || owner == p) || owner != nil && owner.node.letter != n.letter {
				continue
			}
			seeds = append(seeds, at.String())
			w.asked[at] += n.letter
			if w.seeds == "first" && p.node.lives == 1 {
				break
			}
		}
		if len(seeds) > 0 {
			break
		}
	}
	return seeds
}

// listed returns the addresses that DNS gives to a node: those of the running processes of its cluster, once
// Create has returned. The processes of other nodes appear only after world.lag.
func (w *world) listed(asker *node) (found []netip.Addr) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for at, p := range w.running {
		known := p.node == asker || time.Since(p.began) >= w.lag
		if p.node.letter == asker.letter && p.list != nil && !p.leaving && !p.rival && known {
			found = append(found, at.Addr())
		}
	}
	slices.SortFunc(found, netip.Addr.Compare)
	return found
}

// close ends everything.
func (w *world) close() {
	close(w.over)
	w.mu.Lock()
	var rest []*process
	for _, p := range w.running {
		rest = append(rest, p)
	}
	w.mu.Unlock()
	for _, p := range rest {
		p.witness.slow(0, nil)
		p.link.set(0, 0)
		w.end(p, false)
	}
	w.calls.Wait()
	w.network.Close()
	time.Sleep(time.Minute) // until slow callbacks and transports have returned
}

// inWorld runs a case in a bubble.
func inWorld(t *testing.T, c *scenario.Case, log io.Writer) (r result) {
	useDirectory()
	testkit.SeedSchedule(c.Seed)
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(c, log)
		for _, n := range w.nodes {
			defer publish(w.host+"n"+strconv.Itoa(n.i), func() []netip.Addr { return w.listed(n) })()
		}
		r = w.play()
		w.close()
		r.checksum = w.trace.String()
		if w.err != "" {
			r.rule, r.err = w.rule, w.err
		}
	})
	return r
}
