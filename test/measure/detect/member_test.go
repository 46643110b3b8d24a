package detect

import (
	"cmp"
	"io"
	"log"
	"time"

	theirs "github.com/hashicorp/memberlist"
	ours "github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/test/internal/theirnet"
)

// member is one running Memberlist of either library.
type member interface {
	Join(existing []string) (int, error)
	Leave(timeout time.Duration) error
	UpdateNode(timeout time.Duration) error
	Shutdown() error
}

// hooks are what a member reports, on any goroutine of its library. left does not say
// whether the member has failed, because v0.7.0 does not tell.
type hooks struct {
	joined, left func(name string)
	updated      func(name string, meta []byte)
	meta         func() []byte
	traffic
}

// traffic is what a scenario does with messages of the program and with packets. Each
// function may be nil.
type traffic struct {
	received   func(msg []byte)
	broadcasts func(overhead, limit int) [][]byte
	write      func(to string) error // called before a packet leaves; with an error it does not leave
	localState func()
	noStreams  bool // Config.DisableTcpPings

	state    func() []byte // the result of LocalState
	merge    func(state []byte)
	pushPull time.Duration // Config.PushPullInterval; zero means the default
}

// system is a way to configure the members of a cluster.
type system struct {
	name   string
	create func(name string, transport *memberlisttest.Transport, h hooks) (member, error)
}

var (
	incumbent = &system{"v0.7.0", createIncumbent}
	current   = &system{"this library", createOurs(func(*ours.Config) {})}
	tolerant  = &system{"PauseTolerance 1.5 s", createOurs(func(c *ours.Config) { c.PauseTolerance = 1500 * time.Millisecond })}

	// wired has the wires that are the default on sockets. On other transports they must be set.
	wired = &system{"with wires", createOurs(func(c *ours.Config) { c.Wires = 2 })}
)

var quiet = log.New(io.Discard, "", 0)

func createOurs(change func(*ours.Config)) func(string, *memberlisttest.Transport, hooks) (member, error) {
	return func(name string, t *memberlisttest.Transport, h hooks) (member, error) {
		c := ours.DefaultLANConfig()
		c.Name, c.Transport, c.Logger = name, &hookedTransport{t, h.write}, quiet
		c.Events, c.Delegate, c.DisableTcpPings = ourEvents{h}, delegate{h}, h.noStreams
		c.PushPullInterval = cmp.Or(h.pushPull, c.PushPullInterval)
		change(c)
		m, err := ours.Create(c)
		if err != nil {
			return nil, err
		}
		return m, nil
	}
}

func createIncumbent(name string, t *memberlisttest.Transport, h hooks) (member, error) {
	c := theirs.DefaultLANConfig()
	c.Name, c.Transport, c.Logger = name, theirnet.Adapt(&hookedTransport{t, h.write}), quiet
	c.Events, c.Delegate, c.DisableTcpPings = theirEvents{h}, delegate{h}, h.noStreams
	c.PushPullInterval = cmp.Or(h.pushPull, c.PushPullInterval)
	m, err := theirs.Create(c)
	if err != nil {
		return nil, err
	}
	return m, nil
}

type ourEvents struct{ h hooks }

func (e ourEvents) NotifyJoin(n *ours.Node)   { e.h.joined(n.Name); e.h.updated(n.Name, n.Meta) }
func (e ourEvents) NotifyLeave(n *ours.Node)  { e.h.left(n.Name) }
func (e ourEvents) NotifyUpdate(n *ours.Node) { e.h.updated(n.Name, n.Meta) }

type theirEvents struct{ h hooks }

func (e theirEvents) NotifyJoin(n *theirs.Node)   { e.h.joined(n.Name); e.h.updated(n.Name, n.Meta) }
func (e theirEvents) NotifyLeave(n *theirs.Node)  { e.h.left(n.Name) }
func (e theirEvents) NotifyUpdate(n *theirs.Node) { e.h.updated(n.Name, n.Meta) }

// delegate has metadata, and the messages of a scenario.
type delegate struct{ h hooks }

func (d delegate) NodeMeta(int) []byte { return d.h.meta() }

func (d delegate) MergeRemoteState(state []byte, _ bool) {
	if d.h.merge != nil {
		d.h.merge(state)
	}
}

func (d delegate) LocalState(bool) []byte {
	if d.h.localState != nil {
		d.h.localState()
	}
	if d.h.state != nil {
		return d.h.state()
	}
	return nil
}

func (d delegate) NotifyMsg(msg []byte) {
	if d.h.received != nil {
		d.h.received(msg)
	}
}

func (d delegate) GetBroadcasts(overhead, limit int) [][]byte {
	if d.h.broadcasts == nil {
		return nil
	}
	return d.h.broadcasts(overhead, limit)
}

// hookedTransport lets a scenario delay packets, or refuse them.
type hookedTransport struct {
	*memberlisttest.Transport
	write func(to string) error // may be nil
}

func (h *hookedTransport) WriteToAddress(b []byte, to ours.Address) (time.Time, error) {
	if h.write != nil {
		if err := h.write(to.Addr); err != nil {
			return time.Time{}, err
		}
	}
	return h.Transport.WriteToAddress(b, to)
}
