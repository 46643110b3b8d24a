package clustertest

import (
	"errors"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/sim/scenario"
	"github.com/swimguard/memberlist/internal/sim/simnet"
	"github.com/swimguard/memberlist/internal/wire"
	"github.com/swimguard/memberlist/memberlisttest"
)

// verbs says how many nodes each fault names; -1 is any number. As text:
//
//	12s crash n3 for=10s recycled      the process ends, and another one starts; moved: at a new
//	                                   address; recycled: at one that another process has given back
//	12s kill n3 for=10s                the same, but the others see its streams end
//	12s leave n3 for=10s               it leaves, its process ends, and another one starts
//	12s seeds n0 n1 for=10s goodbye    they are killed, or leave. Those through which a running process has
//	                                   joined come back with only each other to join
//	12s pause n3 for=5s                it sends and receives nothing
//	12s cut n3 n4 for=5s               nothing passes from n3 to n4
//	12s partition n3 n4 for=5s         nothing passes between these nodes and the others
//	12s loss share=0.2 for=5s          a share of all packets is lost
//	12s lossy n3 share=0.8 for=9s      its host loses a share of all packets; in, out: only in that direction;
//	                                   udp: its streams lose nothing
//	12s latency by=50ms for=5s         all packets take up to 50 ms longer
//	12s callbacks n3 by=1s for=9s      each event callback takes a second; blocked: none returns
//	12s writes n3 by=90ms share=0.1 for=9s  its transport takes 90 ms for each packet, and fails
//	                                   with a tenth of them
//	12s rival n3 for=9s goodbye        a second process has the name of n3; goodbye: it leaves in the end
//	12s forge n3 share=5 for=9s        a non-member sends n3 five forged packets a second
//	12s lie n3 n4 share=5 for=9s       the same from n3 to n4
//	12s report n3 n4 for=9s            each second, n3 tells its cluster that n4 loses packets
//	12s meta n3                        new metadata
var verbs = map[string]int{
	"crash": 1, "kill": 1, "leave": 1, "pause": 1, "callbacks": 1, "writes": 1, "rival": 1, "forge": 1, "meta": 1,
	"lossy": 1, "report": 2, "lie": 2, "cut": 2, "partition": -1, "seeds": -1, "loss": 0, "latency": 0,
}

// apply makes a fault happen and returns the function that ends it.
func (w *world) apply(f scenario.Fault) (undo func()) {
	if len(f.Nodes) == 0 {
		return w.worsen(f)
	}
	n := w.nodes[f.Nodes[0]]
	p := w.processOf(n)
	switch f.Verb {
	case "crash", "kill", "leave":
		if p == nil || p.leaving {
			return nil
		}
		if f.Verb == "kill" {
			p.link.Shutdown()
		}
		w.end(p, f.Verb == "leave")
		return func() {
			if w.processOf(n) == nil {
				w.start(n, w.addressAfter(n, f.Word), false)
			}
		}
	case "seeds":
		return w.restartSeeds(f)
	case "meta":
		if p != nil && !p.leaving {
			p.meta.Store(p.id + " " + time.Now().Format("04:05.000"))
			w.calls.Go(func() {
				if list := w.listOf(p); list != nil {
					list.UpdateNode(time.Second)
				}
			})
		}
		return nil
	case "callbacks":
		if p == nil {
			return nil
		}
		var blocked chan struct{}
		if f.Word == "blocked" {
			blocked = make(chan struct{})
		}
		p.witness.slow(f.By, blocked)
		return func() { p.witness.slow(0, nil) }
	case "writes":
		if p == nil {
			return nil
		}
		p.link.set(f.By, f.Share)
		return func() { p.link.set(0, 0) }
	case "rival":
		if n.rival != nil && n.rival.ended.IsZero() {
			return nil
		}
		r := w.start(n, netip.AddrPort{}, true)
		return func() { w.end(r, f.Word == "goodbye") }
	case "forge":
		t, err := w.network.TransportAt("stranger", netip.AddrPort{})
		if err != nil {
			panic(err)
		}
		stop := w.forge(n, t, f.Share)
		return func() { stop(); t.Shutdown() }
	case "report":
		if p == nil {
			return nil
		}
		return w.forgeReports(p, w.nodes[f.Nodes[1]])
	case "lie":
		if to := w.nodes[f.Nodes[1]]; p != nil && to.letter == n.letter {
			return w.forge(to, p.link.Transport, f.Share)
		}
		return nil
	}
	var names []string
	for _, i := range f.Nodes {
		names = append(names, "n"+strconv.Itoa(i))
	}
	switch f.Verb {
	case "pause":
		w.network.Pause(names[0])
		return func() { w.network.Resume(names[0]) }
	case "lossy":
		in, out := w.goodLink(), w.goodLink()
		in.Loss, out.Loss = f.Directions()
		if f.Word != "udp" {
			in.StreamLoss, out.StreamLoss = f.Directions()
		}
		w.network.SetLink(memberlisttest.Any, names[0], in)
		w.network.SetLink(names[0], memberlisttest.Any, out)
		return func() { endLoss(w.network, names[0]) }
	case "cut":
		w.network.Cut(names[0], names[1])
		return func() { w.network.Mend(names[0], names[1]) }
	case "partition":
		w.network.Partition(names)
		return func() { w.network.Partition() }
	}
	panic(f.Verb)
}

// restartSeeds ends the processes of the nodes of a fault, and returns the function that starts them again.
func (w *world) restartSeeds(f scenario.Fault) (undo func()) {
	var ended []*node
	for _, i := range f.Nodes {
		if p := w.processOf(w.nodes[i]); p != nil && !p.leaving {
			if f.Word != "goodbye" {
				p.link.Shutdown()
			}
			w.end(p, f.Word == "goodbye")
			ended = append(ended, p.node)
		}
	}
	return func() {
		for _, n := range ended {
			if w.processOf(n) == nil {
				w.mu.Lock()
				n.fellows = ended
				w.mu.Unlock()
				w.start(n, w.addressAfter(n, ""), false)
			}
		}
	}
}

// worsen makes a fault of the whole network happen.
func (w *world) worsen(f scenario.Fault) (undo func()) {
	link := w.goodLink()
	if f.Verb == "loss" {
		link.Loss = f.Share
	} else {
		link.Jitter += f.By
	}
	w.network.SetFaults(link)
	return func() { w.network.SetFaults(w.goodLink()) }
}

// addressAfter returns where the next process of n starts.
func (w *world) addressAfter(n *node, word string) netip.AddrPort {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch word {
	case "moved":
		return netip.AddrPort{}
	case "recycled":
		for _, at := range w.freed {
			askedByOthers := strings.Trim(w.asked[at], n.letter) != "" // they may still join it
			if at != w.addresses[n] && !askedByOthers {
				return at
			}
		}
	}
	return w.addresses[n]
}

func (w *world) listOf(p *process) *memberlist.Memberlist {
	w.mu.Lock()
	defer w.mu.Unlock()
	return p.list
}

// transport is a custom transport that blocks, and that fails now and then. With
// world.dials it takes a round trip for each packet, and two seconds to find out that
// nobody listens at an address, as transports do that dial for every packet.
type transport struct {
	*memberlisttest.Transport
	world *world

	mu    sync.Mutex
	delay time.Duration
	fails float64
	count int
}

var errWrite = errors.New("this transport fails now and then")

func (t *transport) set(delay time.Duration, fails float64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.delay, t.fails = delay, fails
}

func (t *transport) WriteTo(b []byte, addr string) (time.Time, error) {
	return t.WriteToAddress(b, memberlist.Address{Addr: addr})
}

func (t *transport) WriteToAddress(b []byte, a memberlist.Address) (time.Time, error) {
	t.mu.Lock()
	t.count++
	delay, failed := t.delay, t.fails*float64(t.count)-float64(int(t.fails*float64(t.count))) > 1-t.fails
	t.mu.Unlock()
	if t.world.dials {
		delay += 2 * time.Millisecond
		if !t.world.listens(a.Addr) {
			delay, failed = 2*time.Second, true
		}
	}
	time.Sleep(delay)
	if failed {
		return time.Time{}, errWrite
	}
	return t.Transport.WriteToAddress(b, a)
}

func (t *transport) DialAddressTimeout(a memberlist.Address, timeout time.Duration) (net.Conn, error) {
	t.mu.Lock()
	delay := t.delay
	t.mu.Unlock()
	time.Sleep(min(delay, timeout))
	return t.Transport.DialAddressTimeout(a, timeout)
}

// listens reports whether a process answers at an address.
func (w *world) listens(addr string) bool {
	at, err := netip.ParseAddrPort(addr)
	w.mu.Lock()
	defer w.mu.Unlock()
	p := w.running[at]
	return err == nil && p != nil && w.calmSince(p.node).Before(time.Now())
}

// forge sends forged messages from t to the node n, until stop is called. They are about the members of its
// cluster, and about a member that does not exist.
func (w *world) forge(n *node, t *memberlisttest.Transport, perSecond float64) (stop func()) {
	rng := simnet.NewRand(w.run.Seed, 6<<60+uint64(n.i))
	return w.repeat(time.Duration(float64(time.Second)/max(perSecond, 0.1)), func() {
		w.mu.Lock()
		to := w.addresses[n]
		claims := wire.Alive{Node: []byte("nobody"), Addr: to.Addr().AsSlice(), Port: to.Port(), Vsn: []byte{1, 5, 2, 0, 0, 0}}
		if victim := w.nodes[rng.IntN(len(w.nodes))]; victim.letter == n.letter {
			claims.Node, claims.Addr, claims.Port = []byte(victim.name), w.addresses[victim].Addr().AsSlice(), w.addresses[victim].Port()
		}
		w.mu.Unlock()
		t.WriteTo(scenario.Forge(rng, claims, "web-"+strconv.Itoa(rng.IntN(9)), t.AddrPort()), to.String())
	})
}

// forgeReports lets a process tell its cluster each second that the victim loses packets, until stop is called.
func (w *world) forgeReports(malicious *process, victim *node) (stop func()) {
	return w.repeat(time.Second, func() {
		for _, p := range w.observers() {
			if p.node.letter == malicious.node.letter {
				malicious.link.Transport.WriteTo(scenario.ForgeReport(victim.name, malicious.node.name, malicious.link.AddrPort()), p.link.Addr())
			}
		}
	})
}

// repeat calls do after each period, until stop is called.
func (w *world) repeat(period time.Duration, do func()) (stop func()) {
	over := make(chan struct{})
	w.calls.Go(func() {
		for {
			select {
			case <-over:
				return
			case <-w.over:
				return
			case <-time.After(period):
			}
			do()
		}
	})
	return sync.OnceFunc(func() { close(over) })
}

func endLoss(network *memberlisttest.Network, name string) {
	network.ResetLink(name, memberlisttest.Any)
	network.ResetLink(memberlisttest.Any, name)
}

// idOf returns the id of the process that metadata names.
func idOf(meta []byte) string {
	id, _, _ := strings.Cut(string(meta), " ")
	return id
}
