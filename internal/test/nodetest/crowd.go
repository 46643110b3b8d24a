package nodetest

import (
	"bytes"
	"fmt"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	metrics "github.com/hashicorp/go-metrics"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/metertest"
	"github.com/swimguard/memberlist/internal/wire"
)

// Crowded is two quiet nodes that know each other, and 200 members that do not exist.
type Crowded struct {
	T     *testing.T
	A, B  *memberlist.Memberlist
	Users [2]UserDelegate
	Sink  *metertest.Sink
	Bytes atomic.Int64 // on the streams that A opens, both ways
}

type countingTransport struct {
	*memberlist.MockTransport
	bytes *atomic.Int64
}

func (t countingTransport) DialAddressTimeout(a memberlist.Address, timeout time.Duration) (net.Conn, error) {
	conn, err := t.MockTransport.DialAddressTimeout(a, timeout)
	return CountingConn{conn, t.bytes}, err
}

func NewCrowded(t *testing.T, change func(i int, c *memberlist.Config)) *Crowded {
	w := &Crowded{T: t, Sink: metertest.NewSink(t)}
	w.A, w.B = Pair(t, func(i int, c *memberlist.Config) {
		c.ProbeInterval, c.GossipInterval, c.PushPullInterval = 0, 0, 0
		c.MetricLabels = []metrics.Label{w.Sink.Label}
		c.Transport = countingTransport{c.Transport.(*memberlist.MockTransport), &w.Bytes}
		w.Users[i].State = []byte{byte(i)}
		c.Delegate, c.Merge = &w.Users[i], &w.Users[i]
		if change != nil {
			change(i, c)
		}
	})
	for i := range 200 {
		Feed(w.A, Alive(CrowdMember(i, 1)))
		Feed(w.B, Alive(CrowdMember(i, 1)))
	}
	w.Forget()
	return w
}

func (w *Crowded) Forget() {
	synctest.Wait()
	w.Users[0].Take()
	w.Users[1].Take()
	w.Sink.Forget()
	w.Bytes.Store(0)
}

func SyncFrame(s wire.Sync) []byte { return wire.PushPullHeader{Sync: s.Append(nil)}.Append(nil) }

// BusySeed is a seed with more than 1,000 members. Only one has been a member long enough to take referrals.
type BusySeed struct {
	T            *testing.T
	network      memberlist.MockNetwork
	Seed, Member *memberlist.Memberlist
	Users        [2]UserDelegate
	newcomers    int
	Selection    memberlist.NodeSelectionDelegate // of the next new members
}

func NewBusySeed(t *testing.T) *BusySeed {
	w := &BusySeed{T: t}
	nodes := Group(t, &w.network, 2, func(i int, c *memberlist.Config) {
		Quiet(c)
		w.Users[i].State = []byte{byte(i)}
		c.ProbeInterval, c.Delegate, c.Merge = time.Minute, &w.Users[i], &w.Users[i]
	})
	w.Seed, w.Member = nodes[0], nodes[1]
	time.Sleep(time.Minute)
	for i := range 1000 {
		Feed(w.Seed, Alive(CrowdMember(i, 1)))
		Feed(w.Member, Alive(CrowdMember(i, 1)))
	}
	return w
}

// Join starts a new member. It returns the calls of the new member's delegates and of the seed's,
// and the new member's log.
func (w *BusySeed) Join() (own, seeds []string, log string) {
	w.T.Helper()
	w.newcomers++
	c, user, lines := MockConfig(&w.network, fmt.Sprint("new-", w.newcomers)), &UserDelegate{State: []byte{9}}, new(LogLines)
	Quiet(c)
	c.Delegate, c.Merge, c.Logger, c.LogOutput = user, user, nil, lines
	c.NodeSelection = w.Selection
	w.Users[0].Take()
	m := Start(w.T, c)
	Join(w.T, m, w.Seed)
	if seed := Find(m, w.Seed.LocalNode().Name); m.NumMembers() < 1003 || seed == nil || !bytes.Equal(seed.Meta, w.Seed.LocalNode().Meta) {
		w.T.Errorf("%s has %d members, and the seed as %#v", m.LocalNode().Name, m.NumMembers(), seed)
	}
	synctest.Wait()
	if Find(w.Seed, m.LocalNode().Name) == nil || Find(w.Member, m.LocalNode().Name) != nil {
		w.T.Errorf("%s has not joined the seed, or has joined the member", m.LocalNode().Name)
	}
	return user.Take(), w.Users[0].Take(), lines.Text()
}
