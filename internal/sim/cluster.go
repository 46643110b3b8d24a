package sim

import (
	"fmt"
	"math"
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/sim/simnet"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
	"github.com/swimguard/memberlist/internal/wire"
)

// Cluster runs one protocol core per node on one virtual network. It replaces internal/shell,
// without sockets, goroutines and locks: it decodes packets, wakes the cores and performs their
// effects. The same Options and the same calls give the same run, event by event.
type Cluster struct {
	Net   *simnet.Network // has the virtual time, and injects cuts, partitions and pauses
	Nodes []*Node

	// OnNotice is called with each event that a node reports to its program, and OnTrace with each
	// event for its log. They may be nil.
	OnNotice func(*Node, swim.Notice)
	OnTrace  func(*Node, swim.TraceEvent)

	// OnWatch is called when a watched member goes down or comes up. It may be nil.
	OnWatch func(swim.WatchChange)

	// OnStray is called for traffic to an address that belongs to no node. size is the length of a
	// packet in bytes, or 0 for a stream. It may be nil.
	OnStray func(to netip.AddrPort, size int)

	options   Options
	shared    *core.SharedMembers // nil without Options.Shared
	hosts     []*Node             // indexed by Node.host
	rng       *rand.Rand          // for the random choices of Cluster itself
	positions *rand.Rand          // for swim.Roster only, so that Check does not disturb rng
	streams   map[uint64]*stream
	marks     map[uint64]func()                // the functions given to After
	lastID    uint64                           // last ID of a stream, mark or partition
	waits     map[ticket]func(swim.Completion) // callbacks for completed tickets
	messages  [wire.TypeLabel]int              // messages in packets, by type
	framed    int                              // bytes of all packets
	// quiet is the time after which a wrong entry in a member list is a violation, because the
	// faults have long ended.
	quiet time.Duration
	err   error  // the first violation of a rule
	rule  string // the name of the violated rule

	// Buffers that are reused.
	fx     *swim.Effects
	frame  []byte
	text   []byte
	states [][]wire.NodeState
}

// never is the value of Cluster.quiet during faults.
const never = time.Duration(math.MaxInt64)

// Options configure a new Cluster.
type Options struct {
	Nodes  int
	Seed   uint64
	Link   simnet.Link          // the link between any two nodes
	Params func(p *swim.Params) // changes the defaults of swim.LAN; may be nil
	Warm   bool                 // all nodes run and know each other; otherwise none runs
	Check  bool                 // check the rules after each step; Err has the result
	Trace  *Trace               // nil: no trace is kept

	// Shared makes the nodes of a Warm cluster share their member records, to save memory. It does
	// not change the run. It does not work with Check or Clusters.
	Shared bool

	// Borrowed makes the nodes of a Shared cluster share their member lists too, through a
	// core.Loan. The run differs from one without Borrowed, and must end before a member is reaped.
	// The only faults that work are changes of metadata, and ends and starts of processes.
	Borrowed bool

	// Absent is how many of the last nodes stay out of a Warm cluster. They do not run, and no node
	// knows them.
	Absent int

	// Zone is the Config.Zone function of node n. It may be nil. It does not affect the network,
	// whose zones are set with simnet.Network.SetZone.
	Zone func(n *Node, member *swim.Node) string

	// NameLen is the minimum length of the members' names. With 4, the member of n7 is "n007".
	NameLen int

	// Clusters is how many clusters share the network; 0 means 1. Nodes are assigned to them
	// round-robin, and all clusters use the same names: with two clusters, n2 and n3 both have a
	// member "n1".
	Clusters int
}

// LocalLink is a good local network: 0.5 to 1.5 ms, no loss.
var LocalLink = simnet.Link{Latency: simnet.Delay{Min: time.Millisecond / 2, Spread: time.Millisecond}}

// epoch is what the clocks of the nodes show at the start. It is not the zero time, which means
// "never" to a core.
var epoch = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// ticket identifies an operation (a swim.Ticket) of one process of a node.
type ticket struct {
	node       *Node
	generation int
	ticket     swim.Ticket
}

// New returns a cluster at the time 0.
func New(o Options) *Cluster {
	o.Clusters = max(1, o.Clusters)
	c := &Cluster{
		fx:        new(swim.Effects),
		Net:       simnet.New(o.Seed, o.Nodes, o.Link),
		options:   o,
		rng:       simnet.NewRand(o.Seed, 1<<60),
		positions: simnet.NewRand(o.Seed, 4<<60),
		streams:   map[uint64]*stream{},
		marks:     map[uint64]func(){},
		waits:     map[ticket]func(swim.Completion){},
	}
	if o.Link.Loss > 0 {
		c.quiet = never
	}
	for i := range o.Nodes {
		c.Nodes = append(c.Nodes, newNode(i, &o))
		c.Net.Crash(i) // the node is down until start is called
	}
	c.hosts = slices.Clone(c.Nodes)
	if o.Warm {
		c.startWarm()
	}
	return c
}

// startWarm starts all nodes as members of one another, with nothing to gossip.
func (c *Cluster) startWarm() {
	nodes := c.Nodes[:len(c.Nodes)-c.options.Absent]
	records := make([]*swim.Record, len(nodes))
	for i, n := range nodes {
		c.start(n)
		n.Core.Reconciler().SetClusterID(c.options.Seed + uint64(n.cluster))
		records[i] = n.Core.Member(n.Name).Record
	}
	if c.options.Shared {
		c.shared = core.NewSharedMembers(epoch, records)
		joined := slices.Repeat([]bool{true}, len(nodes))
		for _, n := range nodes {
			if c.options.Borrowed {
				n.loan = n.Core.Borrow(epoch, c.shared)
			} else {
				copy(n.joined, joined)
				n.Core.KnowShared(epoch, c.shared)
			}
			c.wake(n)
		}
		return
	}
	for _, n := range nodes {
		var others []*swim.Record
		for i, r := range records {
			if i == n.i {
				continue
			}
			if c.options.Check {
				r = r.Copy() // each node's roster needs its own copy
				n.roster.Publish(nil, r, c.positions.IntN)
			}
			others = append(others, r)
			n.joined[i] = true
		}
		n.Core.Know(epoch, others)
		c.wake(n)
	}
}

// StartAll starts every node at a random moment of the first second. Each joins through
// the first node of its cluster.
func (c *Cluster) StartAll() {
	for _, n := range c.Nodes {
		c.After(time.Duration(c.rng.Int64N(int64(time.Second))), func() {
			c.start(n)
			if n.i != n.cluster {
				c.join(n, c.Nodes[n.cluster])
			}
		})
	}
}

// Err returns the first violation of a rule. A violation ends the run: no more virtual time passes.
func (c *Cluster) Err() error { return c.err }

// now returns what the clock of n shows.
func (c *Cluster) now(n *Node) time.Time { return epoch.Add(c.Net.Clock(n.i)) }

// After calls f when d has passed.
func (c *Cluster) After(d time.Duration, f func()) {
	c.lastID++
	c.marks[c.lastID] = f
	c.Net.At(c.Net.Now()+d, c.lastID)
}

// Run advances the virtual time by d.
func (c *Cluster) Run(d time.Duration) {
	over := false
	c.After(d, func() { over = true })
	for !over && c.step() {
	}
}

// RunUntil advances the virtual time until done returns true, and reports whether it did within
// limit. done is called once in each interval.
func (c *Cluster) RunUntil(limit, interval time.Duration, done func() bool) bool {
	for end := c.Net.Now() + limit; c.Net.Now() < end && c.err == nil; c.Run(interval) {
		if done() {
			return true
		}
	}
	return c.err == nil && done()
}

// step processes the next event. It returns false when there is none, or when a rule has been
// violated.
func (c *Cluster) step() bool {
	if c.err != nil {
		return false
	}
	ev, ok := c.Net.Next()
	if !ok {
		return false
	}
	if c.options.Trace != nil {
		c.options.Trace.event(c, ev)
	}
	if ev.Kind == simnet.Mark {
		f := c.marks[ev.ID]
		delete(c.marks, ev.ID)
		f()
		if c.shared != nil {
			c.shared.EndStep(false)
		}
		return c.err == nil
	}
	n := c.Nodes[ev.Node]
	n.resume()
	switch ev.Kind {
	case simnet.Wake:
		c.setZones(n)
		n.Core.Expire(c.now(n))
	case simnet.Packet:
		c.receive(n, c.Nodes[ev.From], ev.Payload)
	case simnet.Stream:
		c.streamArrived(n, ev.ID)
	case simnet.StreamFailed:
		c.streamFailed(ev.ID, ev.Refused)
	case simnet.Closed:
		c.idleConnClosed(n, ev.ID)
	}
	if n.up {
		c.perform(n)
	}
	if c.shared != nil {
		c.shared.EndStep(ev.Kind == simnet.Stream)
	}
	return c.err == nil
}

// perform carries out the effects that the core of n asks for, and sets its timer.
func (c *Cluster) perform(n *Node) {
	if n.loan != nil && !n.loan.Running() {
		c.broken(n, "has run with the table of another node")
	}
	for again := true; again; {
		again = false
		c.fx = n.Core.Collect(c.fx)
		fx := c.fx
		var failed []uint32
		for i := range fx.Datagrams {
			if d := &fx.Datagrams[i]; !c.sendDatagram(n, d, fx.Msgs[d.Lo:d.Hi]) && d.Seq != 0 {
				failed = append(failed, d.Seq)
			}
		}
		for _, x := range fx.Notices {
			if c.options.Trace != nil {
				c.options.Trace.notice(c, n, x)
			}
			c.noticed(n, x)
		}
		if c.OnWatch != nil {
			for _, x := range fx.Watches {
				c.OnWatch(x)
			}
		}
		if c.OnTrace != nil {
			for _, e := range fx.Trace {
				c.OnTrace(n, e)
			}
		}
		for _, d := range fx.Dials {
			c.dial(n, d)
		}
		for _, id := range fx.WiresToClose {
			c.closeIdleConns(n, false, func(w *idleConn) bool { return w.id == id })
		}
		for _, done := range fx.Completed {
			t := ticket{n, n.generation, done.Ticket}
			if f := c.waits[t]; f != nil {
				delete(c.waits, t)
				c.After(0, func() { f(done) })
			}
		}
		fx.Reset()
		for _, seq := range failed {
			n.Core.SendFailed(c.now(n), seq)
			again = true
		}
	}
	if c.options.Check {
		c.checkNode(n)
	}
	c.wake(n)
}

// wake sets the timer of n.
func (c *Cluster) wake(n *Node) {
	if next := n.Core.NextDeadline(); next.IsZero() {
		c.Net.NoWake(n.i)
	} else {
		c.Net.WakeAt(n.i, next.Sub(epoch))
	}
}

// noticed checks and records an event that n reports to its program, and passes it to OnNotice.
func (c *Cluster) noticed(n *Node, x swim.Notice) {
	about := c.named(n, x.Node.Name)
	if about == nil || c.merged(n, x.Node) {
		return
	}
	switch {
	case c.options.Borrowed: // n.joined is nil
	case x.Kind == swim.NoticeJoin:
		if n.joined[about.i] {
			c.broken(n, "joined twice without leaving: %s", x.Node.Name)
		}
		n.joined[about.i] = true
	case x.Kind == swim.NoticeLeave:
		if !n.joined[about.i] {
			c.broken(n, "left without having joined: %s", x.Node.Name)
		}
		n.joined[about.i] = false
		if c.options.Check {
			n.views[about.i].gone = true // so that a new address in this step is no violation
		}
	}
	if c.options.Check && x.Kind != swim.NoticeConflict && x.Kind != swim.NoticePong {
		n.roster.Publish(x.Was, x.Node, c.positions.IntN)
	}
	if c.OnNotice != nil {
		c.OnNotice(n, x)
	}
}

// broken records that n violates a rule.
func (c *Cluster) broken(n *Node, rule string, args ...any) {
	c.fail(n, rule, fmt.Errorf(rule, args...))
}

// fail records err as the violation of a rule by n. Only the first violation is kept.
func (c *Cluster) fail(n *Node, rule string, err error) {
	if c.err == nil {
		c.rule = rule
		c.err = fmt.Errorf("at %v, %s: %w", c.Net.Now(), n, err)
	}
}
