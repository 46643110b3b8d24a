package scenario

import (
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/broadcast"
	"github.com/swimguard/memberlist/seeds"
	"github.com/swimguard/memberlist/serf"
)

const smallMessage = 50

// member is one process of the service. It has either serf, or bus and state.
type member struct {
	c         *cluster
	name      string
	transport memberlist.Transport
	list      *memberlist.Memberlist
	serf      *serf.Serf
	bus       *broadcast.Bus
	state     *sharedState

	ended    atomic.Pointer[time.Time] // when it began to leave, or was killed
	minority atomic.Bool               // it is or was on the smaller side of a partition
	slow     atomic.Bool               // its callbacks take time
}

func newMember(c *cluster, name string) (*member, error) {
	m := &member{c: c, name: name, transport: c.network.Transport(name)}
	conf := memberlist.DefaultLANConfig()
	conf.Name = name
	conf.Transport = m.transport
	conf.Wires = 2 // the default with real sockets
	conf.Slog = slog.New(slog.DiscardHandler)
	switch c.layer {
	case "broadcast":
		return m, m.startBus(conf)
	case "serf":
		return m, m.startSerf(conf)
	}
	return nil, fmt.Errorf("unknown layer %q", c.layer)
}

func (m *member) startBus(conf *memberlist.Config) (err error) {
	m.state = newSharedState(m, conf.RetransmitMult)
	conf.Delegate = m.state
	conf.Events = m
	m.bus, err = broadcast.Create(conf, broadcast.Options{
		Receive: func(_ string, msg []byte) { m.receive(msg, time.Millisecond) },
	})
	if err != nil {
		return err
	}
	m.list = m.bus.Memberlist()
	go m.follow(m.list.JoinContext)
	return nil
}

func (m *member) startSerf(listConf *memberlist.Config) (err error) {
	inbox := make(chan serf.Event, 64)
	conf := serf.DefaultConfig()
	conf.NodeName = m.name
	conf.MemberlistConfig = listConf
	conf.Slog = listConf.Slog
	conf.EventCh = inbox
	m.serf, err = serf.Create(conf)
	if err != nil {
		return err
	}
	m.list = m.serf.Memberlist()
	join := func(ctx context.Context, addresses []string) (int, error) {
		return m.serf.JoinContext(ctx, addresses, false)
	}
	go m.follow(join)
	go func() {
		for {
			select {
			case event := <-inbox:
				m.handle(event)
			case <-m.serf.ShutdownCh():
				return
			}
		}
	}()
	return nil
}

func (m *member) follow(join func(context.Context, []string) (int, error)) {
	timed := func(ctx context.Context, addresses []string) (int, error) {
		defer m.c.tally.took(joins, time.Now())
		return join(ctx, addresses)
	}
	seeds.Follow(m.c.ctx, m.list, seedAddresses, seeds.JoinWith(timed))
}

func (m *member) join(seed *member) {
	defer m.c.tally.took(joins, time.Now())
	_, err := m.list.Join([]string{seed.list.LocalNode().Address()})
	m.c.tally.called(err)
}

func (m *member) handle(event serf.Event) {
	switch event := event.(type) {
	case serf.UserEvent:
		m.receive(event.Payload, 50*time.Millisecond)
	case *serf.Query:
		m.receive(event.Payload, 0)
		m.c.tally.called(event.Respond(nil))
	case serf.MemberEvent:
		if event.Type == serf.EventMemberFailed {
			for _, failed := range event.Members {
				m.declaredDead(failed.Name)
			}
		}
	}
}

func (m *member) NotifyJoin(*memberlist.Node)   {}
func (m *member) NotifyUpdate(*memberlist.Node) {}

func (m *member) NotifyLeave(node *memberlist.Node) {
	if node.State == memberlist.StateDead {
		m.declaredDead(node.Name)
	}
}

func (m *member) declaredDead(name string) {
	other := m.c.named(name)
	bothServe := !m.hasEnded() && !other.hasEnded()
	if bothServe && m.minority.Load() == other.minority.Load() {
		m.c.tally.falsePositives.Add(1)
	}
}

// receive counts a message. A slow member then works on it for the given time.
func (m *member) receive(msg []byte, work time.Duration) {
	m.c.tally.received(m, msg)
	if m.slow.Load() {
		time.Sleep(work)
	}
}

// talk sends one message of each kind, without waiting.
func (m *member) talk() {
	m.sendToAll(smallMessage)
	if m.serf != nil {
		m.c.tally.send(queries, smallMessage, m, m.c.serving(), func(msg []byte) error {
			_, err := m.serf.Query("query", msg, nil)
			return err
		})
		return
	}
	m.c.tally.send(updates, headerSize, m, m.c.serving(), func(msg []byte) error {
		m.state.NotifyMsg(msg)
		return nil
	})
	to := m.c.member(m.c.choose(m.c.size))
	if _, listed := m.list.Member(to.name); listed && to != m {
		m.sendTo(to, m.list.SendBestEffort)
		go m.sendTo(to, m.list.SendReliable)
	}
}

func (m *member) sendToAll(size int) {
	if m.serf == nil {
		m.c.tally.send(broadcasts, size, m, m.c.serving(), m.bus.Send)
		return
	}
	m.c.tally.send(events, size, m, m.c.serving(), func(msg []byte) error {
		return m.serf.UserEvent("event", msg, false)
	})
}

func (m *member) sendTo(to *member, send func(*memberlist.Node, []byte) error) {
	m.c.tally.send(direct, smallMessage, m, []*member{to}, func(msg []byte) error {
		return send(to.list.LocalNode(), msg)
	})
}

func (m *member) changeMeta() {
	version := time.Now().Format(time.TimeOnly)
	if m.serf != nil {
		m.c.tally.called(m.serf.SetTags(map[string]string{"version": version}))
		return
	}
	m.state.meta.Store(version)
	m.c.tally.called(m.list.UpdateNode(5 * time.Second))
}

func (m *member) hasEnded() bool { return m.ended.Load() != nil }

func (m *member) leave() {
	defer m.c.tally.took(leaves, time.Now())
	m.ended.Store(new(time.Now()))
	if m.serf != nil {
		m.c.tally.called(m.serf.Leave())
		return
	}
	m.c.tally.called(m.list.Leave(5 * time.Second))
}

// remove tells the cluster that a failed member will not return. Only serf has such a call.
func (m *member) remove(failed *member) {
	if m.serf == nil {
		return
	}
	defer m.c.tally.took(removals, time.Now())
	m.c.tally.called(m.serf.RemoveFailedNode(failed.name))
}

func (m *member) kill() {
	m.ended.CompareAndSwap(nil, new(time.Now()))
	m.transport.Shutdown()
	if m.serf != nil {
		m.serf.Shutdown()
	}
	m.list.Shutdown()
}
