package clustertest

import (
	"bytes"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/nodetest"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/serf"
)

// streamKind is a way in which the streams of a custom transport differ from TCP connections.
type streamKind struct {
	wrap       func(t *testing.T, conn net.Conn) net.Conn
	unbuffered bool          // a Write waits until the other end reads
	stuck      time.Duration // how long Shutdown may wait for streams that Close does not end
}

func TestClusterWorksOnEveryKindOfStream(t *testing.T) {
	testkit.Slow(t)
	kinds := map[string]streamKind{
		"Close may be called once":              {wrap: countCloses},
		"Read returns 0, nil after a message":   {wrap: readEmptyBetween},
		"Close ends only the sending side":      {wrap: closeHalf, stuck: time.Second},
		"deadlines do nothing":                  {wrap: closeHalfWithoutDeadlines, stuck: 2 * time.Second},
		"unbuffered":                            {wrap: countCloses, unbuffered: true},
		"Read returns io.EOF after one message": {wrap: endAfterOneMessage},
	}
	for name, kind := range kinds {
		for use, start := range streamUses {
			t.Run(name+"/"+use, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { liveOnStreams(t, kind, start) })
			})
		}
	}
}

// liveOnStreams takes four members through a join, a reliable message, a crash, a leave and Shutdown.
func liveOnStreams(t *testing.T, kind streamKind, start startUser) {
	network := memberlisttest.New(memberlisttest.Options{})
	defer network.Close()
	newTransport := func(name string) memberlist.Transport { return network.Transport(name) }
	if kind.unbuffered {
		pipes := new(memberlist.MockNetwork)
		newTransport = func(name string) memberlist.Transport { return pipes.NewTransport(name) }
	}
	var users []*streamUser
	for _, name := range []string{"a", "b", "crashes", "leaves"} {
		transport := adaptStreams(t, newTransport(name), kind.wrap)
		u := start(t, configOn(transport, name))
		u.sockets = transport.Transport
		defer u.stop()
		users = append(users, u)
		if err := u.join(users[0].list.LocalNode().Address()); err != nil {
			t.Fatalf("%s cannot join: %v", name, err)
		}
	}
	a, b, crashes, leaves := users[0], users[1], users[2], users[3]
	wantMembers := func(after string, wait time.Duration, want int) {
		t.Helper()
		time.Sleep(wait)
		if a.list.NumMembers() != want || b.list.NumMembers() != want {
			t.Fatalf("after %s: %d and %d members, want %d", after, a.list.NumMembers(), b.list.NumMembers(), want)
		}
	}
	wantMembers("the joins", 10*time.Second, 4)

	err := a.list.SendReliable(b.list.LocalNode(), []byte(serfGreeting))
	time.Sleep(time.Second)
	if err != nil || !b.greeted() {
		t.Errorf("the reliable message has not arrived: %v", err)
	}

	crashes.sockets.Shutdown()
	wantMembers("the crash", 15*time.Second, 3)

	if err := leaves.leave(); err != nil {
		t.Errorf("Leave: %v", err)
	}
	wantMembers("the leave", time.Second, 2)
	leaves.stop()

	// When a shuts down, it has a stream from a silent peer and one to that peer, and b is cut off.
	silent := newTransport("silent")
	defer silent.Shutdown()
	inbound, err := silent.DialTimeout(a.list.LocalNode().Address(), time.Second)
	if err != nil {
		t.Fatal(err)
	}
	defer inbound.Close()
	ip, port, _ := silent.FinalAdvertiseAddr("", 0)
	go a.join((&net.TCPAddr{IP: ip, Port: port}).String())
	outbound := <-silent.StreamCh()
	defer outbound.Close()
	time.Sleep(time.Second)
	network.Partition([]string{"a", "silent"}, []string{"b"})
	limit := kind.stuck + 200*time.Millisecond
	stopped := make(chan error, 1)
	go func() { stopped <- a.shutdown() }()
	select {
	case <-stopped:
	case <-time.After(limit):
		t.Errorf("Shutdown takes over %v", limit)
		a.sockets.Shutdown()
	}
}

// streamUser is a program with one member.
type streamUser struct {
	list     *memberlist.Memberlist
	sockets  memberlist.Transport // below the adapter
	join     func(addr string) error
	leave    func() error
	shutdown func() error
	greeted  func() bool // serfGreeting has arrived
}

// stop ends the member, and then the streams in which it may be stuck.
func (u *streamUser) stop() {
	go u.shutdown()
	time.Sleep(5 * time.Second)
	u.sockets.Shutdown()
}

type startUser func(*testing.T, *memberlist.Config) *streamUser

var streamUses = map[string]startUser{
	"plain": startListUser,
	"label and key": func(t *testing.T, c *memberlist.Config) *streamUser {
		c.Label = "blue"
		c.SecretKey = bytes.Repeat([]byte{1}, 16)
		return startListUser(t, c)
	},
	"wires": func(t *testing.T, c *memberlist.Config) *streamUser {
		c.Wires = 2
		return startListUser(t, c)
	},
	"serf": startSerfUser,
}

// serfGreeting is the user event "hello" as Serf encodes it, so it serves as a message in all uses.
const serfGreeting = "\x03\x84\xa2CC\xc2\xa5LTime\x09\xa4Name\xa5hello\xa7Payload\xc0"

func configOn(transport memberlist.Transport, name string) *memberlist.Config {
	c := memberlist.DefaultLANConfig()
	c.Name = name
	c.Transport = transport
	c.LogOutput = io.Discard
	return c
}

func startListUser(t *testing.T, c *memberlist.Config) *streamUser {
	var greeted atomic.Bool
	c.Delegate = nodetest.MsgFunc(func(msg []byte) { greeted.Store(string(msg) == serfGreeting) })
	m := nodetest.Start(t, c)
	return &streamUser{
		list:     m,
		join:     func(addr string) error { return nodetest.ErrOf(m.Join([]string{addr})) },
		leave:    func() error { return m.Leave(5 * time.Second) },
		shutdown: m.Shutdown,
		greeted:  greeted.Load,
	}
}

func startSerfUser(t *testing.T, list *memberlist.Config) *streamUser {
	events := make(chan serf.Event, 100)
	c := serf.DefaultConfig()
	c.NodeName = list.Name
	c.MemberlistConfig = list
	c.LogOutput = io.Discard
	c.EventCh = events
	s, err := serf.Create(c)
	if err != nil {
		t.Fatal(err)
	}
	return &streamUser{
		list:     s.Memberlist(),
		join:     func(addr string) error { return nodetest.ErrOf(s.Join([]string{addr}, false)) },
		leave:    s.Leave,
		shutdown: s.Shutdown,
		greeted: func() bool {
			for len(events) > 0 {
				if e, ok := (<-events).(serf.UserEvent); ok && e.Name == "hello" {
					return true
				}
			}
			return false
		},
	}
}

// streamAdapter is a custom transport that wraps each stream. Its Shutdown leaves the streams open.
type streamAdapter struct {
	memberlist.Transport
	wrap    func(net.Conn) net.Conn
	streams chan net.Conn
	down    chan struct{}
}

func adaptStreams(t *testing.T, inner memberlist.Transport, wrap func(*testing.T, net.Conn) net.Conn) *streamAdapter {
	a := &streamAdapter{
		Transport: inner,
		wrap:      func(conn net.Conn) net.Conn { return wrap(t, conn) },
		streams:   make(chan net.Conn),
		down:      make(chan struct{}),
	}
	go a.acceptLoop()
	return a
}

func (a *streamAdapter) acceptLoop() {
	for {
		select {
		case <-a.down:
			return
		case conn := <-a.Transport.StreamCh():
			conn = a.wrap(conn)
			select {
			case a.streams <- conn:
			case <-a.down:
				conn.Close()
			}
		}
	}
}

func (a *streamAdapter) StreamCh() <-chan net.Conn { return a.streams }

func (a *streamAdapter) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	conn, err := a.Transport.DialTimeout(addr, timeout)
	if err != nil {
		return nil, err
	}
	return a.wrap(conn), nil
}

func (a *streamAdapter) Shutdown() error {
	close(a.down)
	return nil
}

// countedStream stands for a stream whose Close calls Done of a sync.WaitGroup.
type countedStream struct {
	net.Conn
	closes atomic.Int32
}

func countCloses(t *testing.T, conn net.Conn) net.Conn {
	s := &countedStream{Conn: conn}
	t.Cleanup(func() {
		if n := s.closes.Load(); n != 1 {
			t.Errorf("a stream was closed %d times", n)
		}
	})
	return s
}

func (s *countedStream) Close() error {
	s.closes.Add(1)
	return s.Conn.Close()
}

// gappedStream returns 0, nil after each Read with bytes, as an adapter for websockets does at the
// end of a message. Its first message is one byte, so the library must read on.
type gappedStream struct {
	net.Conn
	begun bool
	gap   bool
}

func readEmptyBetween(_ *testing.T, conn net.Conn) net.Conn { return &gappedStream{Conn: conn} }

func (s *gappedStream) Read(b []byte) (int, error) {
	if s.gap {
		s.gap = false
		return 0, nil
	}
	if !s.begun {
		b = b[:1]
	}
	s.begun, s.gap = true, true
	return s.Conn.Read(b)
}

func TestIdleConnsStayOpenAfterAnEmptyRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memberlisttest.New(memberlisttest.Options{})
		defer network.Close()
		var members []*memberlist.Memberlist
		for _, name := range []string{"a", "b"} {
			c := configOn(adaptStreams(t, network.Transport(name), readEmptyBetween), name)
			c.Wires, c.PushPullInterval = 2, 0
			members = append(members, nodetest.Start(t, c))
		}
		nodetest.Join(t, members[1], members[0])
		time.Sleep(time.Minute)
		before := network.Stats().Dials
		time.Sleep(3 * time.Minute)
		if after := network.Stats().Dials; before < 2 || after != before {
			t.Errorf("%d dials for the join and the idle connections, and %d more since", before, after-before)
		}
	})
}

// halfClosingStream is like a QUIC stream: Close does not end a Read that waits.
type halfClosingStream struct {
	net.Conn
	reading atomic.Bool
	closed  atomic.Bool
}

func closeHalf(_ *testing.T, conn net.Conn) net.Conn { return &halfClosingStream{Conn: conn} }

func (s *halfClosingStream) Read(b []byte) (int, error) {
	s.reading.Store(true)
	n, err := s.Conn.Read(b)
	s.reading.Store(false)
	if s.closed.Load() {
		s.Conn.Close()
	}
	return n, err
}

func (s *halfClosingStream) Close() error {
	s.closed.Store(true)
	if s.reading.Load() {
		return nil
	}
	return s.Conn.Close()
}

// timelessStream ignores deadlines.
type timelessStream struct{ net.Conn }

func closeHalfWithoutDeadlines(t *testing.T, conn net.Conn) net.Conn {
	return timelessStream{closeHalf(t, conn)}
}

func (timelessStream) SetDeadline(time.Time) error { return nil }

// oneMessageStream carries one message in each direction, like an HTTP request. The message that an
// end reads is over when that end writes again.
type oneMessageStream struct {
	net.Conn
	received atomic.Bool
	over     atomic.Bool
}

func endAfterOneMessage(_ *testing.T, conn net.Conn) net.Conn { return &oneMessageStream{Conn: conn} }

func (s *oneMessageStream) Read(b []byte) (int, error) {
	if s.over.Load() {
		return 0, io.EOF
	}
	n, err := s.Conn.Read(b)
	s.received.Store(true)
	return n, err
}

func (s *oneMessageStream) Write(b []byte) (int, error) {
	s.over.Store(s.received.Load())
	return s.Conn.Write(b)
}

// Above 32 members a push/pull is a delta sync, which takes several messages on one stream.
func TestMissedUpdateArrivesOnStreamsOfOneMessage(t *testing.T) {
	testkit.Slow(t)
	synctest.Test(t, func(t *testing.T) {
		network := memberlisttest.New(memberlisttest.Options{})
		defer network.Close()
		members := make([]*memberlist.Memberlist, 40)
		for i := range members {
			name := memberName(i)
			members[i] = nodetest.Start(t, configOn(adaptStreams(t, network.Transport(name), endAfterOneMessage), name))
			nodetest.Join(t, members[i], members[0])
		}
		time.Sleep(10 * time.Second)

		updated, missing := members[1], members[2]
		hasUpdate := func() bool { return string(nodetest.Find(missing, memberName(1)).Meta) == "new" }
		for i := range members {
			network.Cut(memberName(i), memberName(2))
		}
		if err := updated.SetMeta(t.Context(), []byte("new")); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Second)
		if hasUpdate() {
			t.Fatal("the update has crossed the cut")
		}
		network.Heal()
		time.Sleep(90 * time.Second) // a push/pull is due each minute
		if !hasUpdate() {
			t.Error("the member still lacks the update")
		}
	})
}

// lateStream takes a second for each Read, and two for Close.
type lateStream struct{ net.Conn }

func (s lateStream) Read(b []byte) (int, error) {
	time.Sleep(time.Second)
	return s.Conn.Read(b)
}

func (s lateStream) Close() error {
	time.Sleep(2 * time.Second)
	return s.Conn.Close()
}

// The seed reads the request after its Shutdown has begun, and before that has closed the stream.
func TestJoinFailsIfTheSeedShutsDownBeforeItsAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memberlisttest.New(memberlisttest.Options{})
		defer network.Close()
		late := func(_ *testing.T, conn net.Conn) net.Conn { return lateStream{conn} }
		c := configOn(adaptStreams(t, network.Transport("seed"), late), "seed")
		c.Delegate = &nodetest.UserDelegate{State: []byte{1}}
		seed := nodetest.Start(t, c)
		user := new(nodetest.UserDelegate)
		c = configOn(network.Transport("new"), "new")
		c.Delegate = user
		m := nodetest.Start(t, c)

		time.AfterFunc(time.Second/2, func() { seed.Shutdown() })
		n, err := m.Join([]string{nodetest.Address(seed)})
		if n != 0 || err == nil || m.NumMembers() != 1 {
			t.Errorf("Join = %d, %v, with %d members and the calls %q", n, err, m.NumMembers(), user.Take())
		}
		time.Sleep(2 * time.Second) // for Close
	})
}
