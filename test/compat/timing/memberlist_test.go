package timing

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"
)

// member is a program with every delegate. It passes each new broadcast on.
type member struct {
	*memberlist.Memberlist
	journal
	name  string
	meta  atomic.Value
	queue memberlist.TransmitLimitedQueue
}

func (m *member) NodeMeta(int) []byte { meta, _ := m.meta.Load().([]byte); return meta }

func (m *member) NotifyMsg(msg []byte) {
	m.note("NotifyMsg")
	if !m.has(string(msg)) {
		m.broadcast(string(msg))
	}
}

func (m *member) GetBroadcasts(overhead, limit int) [][]byte {
	m.note("GetBroadcasts")
	return m.queue.GetBroadcasts(overhead, limit)
}

func (m *member) LocalState(join bool) []byte {
	m.note(fmt.Sprintf("LocalState(%v)", join))
	return []byte(m.name)
}

func (m *member) MergeRemoteState(state []byte, join bool) {
	m.note(fmt.Sprintf("MergeRemoteState(%v)", join))
	m.note("state of " + string(state))
}

func (m *member) NotifyJoin(n *memberlist.Node) {
	m.note("meta " + string(n.Meta))
	if n.Name != m.name {
		m.note("NotifyJoin")
	}
}

func (m *member) NotifyUpdate(n *memberlist.Node) {
	m.note("meta " + string(n.Meta))
	m.note("NotifyUpdate")
}

func (m *member) NotifyAlive(n *memberlist.Node) error {
	if n.Name != m.name {
		m.note("NotifyAlive")
	}
	return nil
}

func (m *member) NotifyLeave(*memberlist.Node)         { m.note("NotifyLeave") }
func (m *member) NotifyConflict(_, _ *memberlist.Node) { m.note("NotifyConflict") }
func (m *member) NotifyMerge([]*memberlist.Node) error { m.note("NotifyMerge"); return nil }
func (m *member) AckPayload() []byte                   { m.note("AckPayload"); return []byte("payload") }

func (m *member) NotifyPingComplete(_ *memberlist.Node, _ time.Duration, payload []byte) {
	m.note("NotifyPingComplete")
	_ = payload[0] // a careless program
}

var callbacks = []string{
	"GetBroadcasts", "NotifyMsg", "LocalState(true)", "LocalState(false)", "MergeRemoteState(true)", "MergeRemoteState(false)",
	"NotifyJoin", "NotifyUpdate", "NotifyLeave", "NotifyAlive", "NotifyMerge", "NotifyConflict", "AckPayload", "NotifyPingComplete",
}

type message string

func (message) Invalidates(memberlist.Broadcast) bool { return false }
func (message) Finished()                             {}
func (m message) Message() []byte                     { return []byte(m) }

func (m *member) broadcast(text string) {
	m.note(text)
	m.queue.QueueBroadcast(message(text))
}

func (m *member) lists(other *member) bool {
	return slices.ContainsFunc(m.Members(), func(n *memberlist.Node) bool { return n.Name == other.name })
}

func (m *member) join(seeds ...*member) error {
	var addrs []string
	for _, s := range seeds {
		addrs = append(addrs, s.LocalNode().Address())
	}
	_, err := m.Join(addrs)
	return err
}

func (w *world) create(name string) *member {
	m, c := &member{name: name}, w.config(name)
	m.queue.NumNodes, m.queue.RetransmitMult = func() int { return 8 }, c.RetransmitMult
	c.Delegate, c.Events, c.Alive, c.Merge, c.Conflict, c.Ping = m, m, m, m, m, m
	list, err := memberlist.Create(c)
	w.must(err)
	m.Memberlist, w.stops = list, append(w.stops, list.Shutdown)
	return m
}

func (w *world) cluster(n int) (all []*member) {
	for i := range n {
		m := w.create(fmt.Sprint("member-", i))
		w.must(m.join(all[:min(i, 1)]...))
		all = append(all, m)
		time.Sleep(rand.N(200 * time.Millisecond))
	}
	time.Sleep(time.Second)
	for _, m := range all {
		if m.NumMembers() < n { // gossip has missed a join
			w.must(m.join(all[0]))
		}
	}
	time.Sleep(settle + rand.N(time.Second))
	return all
}

// chat sends about five messages a second, from now until a scenario has watched the callbacks.
func chat(send func(text string)) {
	go func() {
		for end := time.Now().Add(time.Second + watched); time.Now().Before(end); time.Sleep(rand.N(400 * time.Millisecond)) {
			send(fmt.Sprint("chat ", rand.Int()))
		}
	}()
	time.Sleep(time.Second)
}

func alone(w *world) { w.firstCalls(&w.create("new").journal, callbacks...) }

// joining creates a node, and joins it to n members after a pause.
func joining(n int, pause time.Duration) func(*world) {
	return func(w *world) {
		peers := w.cluster(n)
		seeds := peers[:min(n, 3)]
		chat(peers[n-1].broadcast)
		m := w.create("new")
		time.Sleep(rand.N(pause + 1))
		w.call("Join", func() error { return m.join(seeds...) })
		count(w, "of seeds list the node", seeds, func(p *member) bool { return p.lists(m) })
		count(w, "of seeds have its state", seeds, func(p *member) bool { return p.has("state of new") })
		count(w, "of peers are listed", peers, m.lists)
		w.firstCalls(&m.journal, callbacks...)
	}
}

// restarting joins under a name that the peers still list.
func restarting(w *world) {
	all := w.cluster(8)
	w.must(all[7].Shutdown())
	m := w.create(all[7].name)
	w.must(m.join(all[:3]...))
	w.firstCalls(&m.journal, callbacks...)
}

// beingJoined watches the first node of a cluster, which another one joins at once.
func beingJoined(w *world) {
	m := w.create("first")
	w.must(w.create("second").join(m))
	w.firstCalls(&m.journal, callbacks...)
}

// updatingAndLeaving queues a broadcast before each call, because the original sends those while it waits.
func updatingAndLeaving(n int) func(*world) {
	return func(w *world) {
		all := w.cluster(n)
		m, peers := all[0], all[1:]
		m.meta.Store([]byte("draining"))
		m.broadcast("before UpdateNode")
		w.call("UpdateNode", func() error { return m.UpdateNode(time.Minute) })
		count(w, "of peers have the metadata after UpdateNode", peers, func(p *member) bool { return p.has("meta draining") })
		count(w, "of peers have the broadcast after UpdateNode", peers, func(p *member) bool { return p.has("before UpdateNode") })
		time.Sleep(time.Second + rand.N(time.Second))
		w.leave(m, peers)
	}
}

func (w *world) leave(m *member, peers []*member) {
	m.broadcast("before Leave")
	w.call("Leave", func() error { return m.Leave(time.Minute) })
	count(w, "of peers do not list the node after Leave", peers, func(p *member) bool { return !p.lists(m) })
	w.must(m.Shutdown())
	time.Sleep(watched)
	count(w, "of peers get the broadcast before Leave", peers, func(p *member) bool { return p.has("before Leave") })
}

// visiting is a command that joins, says something and leaves.
func visiting(w *world) {
	peers, m := w.cluster(7), w.create("new")
	w.must(m.join(peers[0]))
	w.leave(m, peers)
}

func shuttingDown(w *world) {
	all := w.cluster(3)
	m, peers := all[0], all[1:]
	w.must(m.SendBestEffort(peers[0].LocalNode(), []byte("packet")))
	w.must(m.SendReliable(peers[0].LocalNode(), []byte("stream")))
	w.call("Shutdown", m.Shutdown)
	count(w, "of peers list the node after Shutdown", peers, func(p *member) bool { return p.lists(m) })
	time.Sleep(watched)
	count(w, "of peers list it 2 s later", peers, func(p *member) bool { return p.lists(m) })
	count(w, "of last messages arrive", []string{"packet", "stream"}, peers[0].has)
}

// writingMeta sets the metadata without a Delegate, by writing to the result of LocalNode.
func writingMeta(beforeJoin bool) func(*world) {
	return func(w *world) {
		peers, m := w.cluster(7), w.create("new")
		if beforeJoin {
			m.LocalNode().Meta = []byte("written")
		}
		w.must(m.join(peers[0]))
		if !beforeJoin {
			time.Sleep(rand.N(500 * time.Millisecond))
			m.LocalNode().Meta = []byte("written")
		}
		time.Sleep(600 * time.Millisecond)
		count(w, "of peers have it after 0.6 s", peers, func(p *member) bool { return p.has("meta written") })
	}
}
