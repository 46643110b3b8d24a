// Rules that existing programs rely on although the API does not promise them.
// docs/compatibility.md lists them.

package memberlist

import (
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/internal/wire"
)

func TestCreateHasDeliveredNotifyJoinForItself(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network MockNetwork
		d := &userDelegate{meta: []byte("role=db")}
		c := testConfig(&network, "a")
		d.listenTo(c)
		var seen *Node
		c.Events = joinFunc(func(n *Node) { seen = n })
		m := start(t, c)
		if seen == nil || string(seen.Meta) != "role=db" || seen.Addr == nil || seen.Port == 0 || seen.PMax != ProtocolVersionMax {
			t.Errorf("NotifyJoin got %+v", seen)
		}
		if m.NumMembers() != 1 || len(m.Members()) != 1 || m.LocalNode().Name != "a" {
			t.Errorf("%d members: %v", m.NumMembers(), m.Members())
		}
		if calls := d.take(); !slices.Equal(calls, []string{"NotifyAlive a"}) {
			t.Errorf("calls before Create returned: %q", calls)
		}
	})
}

type joinFunc func(n *Node)

func (f joinFunc) NotifyJoin(n *Node) { f(n) }
func (f joinFunc) NotifyLeave(*Node)  {}
func (f joinFunc) NotifyUpdate(*Node) {}

func TestChangesBecomeVisibleWhenTheirEventHasBeenDelivered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network MockNetwork
		d := &userDelegate{}
		c := testConfig(&network, "a")
		c.Events = d
		a, b := start(t, c), start(t, testConfig(&network, "b"))
		release := make(chan struct{})
		d.setOn(func(string) { <-release })
		join(t, b, a)
		synctest.Wait() // a is inside NotifyJoin
		if a.NumMembers() != 1 || len(a.Members()) != 1 || a.Status().EventBacklog != 0 {
			t.Errorf("before delivery: %d members, backlog %d", a.NumMembers(), a.Status().EventBacklog)
		}
		b.UpdateNode(0)
		synctest.Wait()
		b.Leave(0)
		time.Sleep(time.Second)
		if a.NumMembers() != 1 || a.Status().EventBacklog == 0 {
			t.Errorf("still before delivery: %d members, backlog %d", a.NumMembers(), a.Status().EventBacklog)
		}
		release <- struct{}{} // NotifyJoin returns; a is now inside NotifyLeave
		synctest.Wait()
		if a.NumMembers() != 2 {
			t.Errorf("after the join was delivered: %d members", a.NumMembers())
		}
		close(release)
		synctest.Wait()
		if a.NumMembers() != 1 || a.Status().EventBacklog != 0 {
			t.Errorf("in the end: %d members, backlog %d", a.NumMembers(), a.Status().EventBacklog)
		}
		if calls := d.take(); !slices.Equal(calls, []string{"NotifyJoin a", "NotifyJoin b", "NotifyLeave b"}) {
			t.Errorf("calls %q", calls)
		}
	})
}

func TestJoinReturnsWhenEverythingIsMergedAndDelivered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network MockNetwork
		da := &userDelegate{state: []byte("of a")}
		ca := testConfig(&network, "a")
		quiet(ca)
		da.listenTo(ca)
		a := start(t, ca)
		db := &userDelegate{state: []byte("of b")}
		cb := testConfig(&network, "b")
		quiet(cb)
		db.listenTo(cb)
		b := start(t, cb)
		da.take()
		db.take()
		db.setOn(func(string) { time.Sleep(time.Second) }) // Join waits for the callbacks
		n, err := b.Join([]string{address(a)})
		if n != 1 || err != nil {
			t.Fatal(n, err)
		}
		want := []string{"LocalState true", "NotifyMerge 1", "NotifyAlive a", "NotifyJoin a", fmt.Sprintf("MergeRemoteState %x", "of a")}
		if calls := db.take(); !slices.Equal(calls, want) {
			t.Errorf("on the joining side\n%q, want\n%q", calls, want)
		}
		if b.NumMembers() != 2 {
			t.Errorf("%d members", b.NumMembers())
		}
		synctest.Wait()
		want = []string{"LocalState true", "NotifyMerge 1", "NotifyAlive b", "NotifyJoin b", fmt.Sprintf("MergeRemoteState %x", "of b")}
		if calls := da.take(); !slices.Equal(calls, want) {
			t.Errorf("on the other side\n%q, want\n%q", calls, want)
		}
	})
}

func TestGettersDoNotWaitForCallbacks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network MockNetwork
		var users sync.Mutex // a lock of the program, which NotifyJoin takes too
		c := testConfig(&network, "a")
		blocked, release := make(chan struct{}), make(chan struct{})
		c.Events = joinFunc(func(n *Node) {
			if n.Name == "b" {
				close(blocked)
				<-release
				users.Lock()
				defer users.Unlock()
			}
		})
		a, b := start(t, c), start(t, testConfig(&network, "b"))
		join(t, b, a)
		<-blocked
		users.Lock()
		a.GetHealthScore()
		a.NumMembers()
		a.Members()
		a.LocalNode()
		users.Unlock()
		close(release)
	})
}

func TestUserMessagesArriveOneAtATimeAndTheLastOfAPacketFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, tap := tapConfig("a")
		d := &userDelegate{}
		c.Delegate = d
		var inside atomic.Int32
		d.on = func(string) {
			if inside.Add(1) != 1 {
				t.Error("NotifyMsg runs concurrently with itself")
			}
			time.Sleep(time.Millisecond)
			inside.Add(-1)
		}
		start(t, c)
		var want []string
		for p := range byte(3) {
			msgs := [][]byte{{8, p, 0}, {8, p, 1}, {8, p, 2}}
			tap.packets <- packetOf(wire.AppendCompound(nil, msgs))
			for i := byte(3); i > 0; i-- {
				want = append(want, fmt.Sprintf("NotifyMsg %02x%02x", p, i-1))
			}
		}
		time.Sleep(time.Second)
		if calls := d.take(); !slices.Equal(calls, want) {
			t.Errorf("got %q, want %q", calls, want)
		}
	})
}

func TestCrashIsReportedAndGossipArrivesAsFastAsBefore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network MockNetwork
		config := func(name string) (*Config, *userDelegate) {
			d := &userDelegate{}
			c := testConfig(&network, name)
			c.GossipInterval, c.ProbeInterval, c.ProbeTimeout = 5*time.Millisecond, 50*time.Millisecond, 25*time.Millisecond
			c.TCPTimeout, c.SuspicionMult, c.RequireNodeNames = 100*time.Millisecond, 1, true
			c.PushPullInterval = 0 // a push/pull would add a call of LocalState
			c.Delegate, c.Events = d, d
			return c, d
		}
		ca, da := config("a")
		cb, db := config("b")
		queued := atomic.Bool{}
		db.broadcasts = func(int, int) [][]byte {
			if queued.CompareAndSwap(true, false) {
				return [][]byte{[]byte("event")}
			}
			return nil
		}
		a, b := start(t, ca), start(t, cb)
		join(t, a, b)
		time.Sleep(time.Second)
		da.take()

		queued.Store(true)
		time.Sleep(10 * time.Millisecond)
		if calls := da.take(); !slices.Equal(calls, []string{fmt.Sprintf("NotifyMsg %x", "event")}) {
			t.Errorf("within 10 ms: %q", calls)
		}
		b.Shutdown()
		time.Sleep(250 * time.Millisecond)
		if calls := da.take(); !slices.Equal(calls, []string{"NotifyLeave b"}) {
			t.Errorf("within 250 ms of the crash: %q", calls)
		}
	})
}

// Programs read the port and the keyring from their Config after Create.
func TestCreateWritesWhatItChoseIntoTheConfig(t *testing.T) {
	for _, test := range []struct {
		name              string
		advertise         string
		advertisePort     int
		keepAdvertisePort bool
	}{
		{name: "port chosen", advertisePort: 7946},
		{name: "advertised elsewhere", advertise: "127.0.0.2", advertisePort: 4444, keepAdvertisePort: true},
		{name: "advertise port forgotten", advertise: "127.0.0.2"},
		{name: "advertise port of the default Config", advertise: "127.0.0.2", advertisePort: 7946}, // X10
	} {
		t.Run(test.name, func(t *testing.T) {
			c := loopback("a")
			c.AdvertiseAddr, c.AdvertisePort = test.advertise, test.advertisePort
			c.SecretKey = make([]byte, 32)
			m := start(t, c)
			if c.BindPort == 0 || c.Transport != nil {
				t.Errorf("BindPort %d, Transport %v", c.BindPort, c.Transport)
			}
			want := c.BindPort
			if test.keepAdvertisePort {
				want = test.advertisePort
			}
			if c.AdvertisePort != want || int(m.LocalNode().Port) != want {
				t.Errorf("AdvertisePort %d, advertised %d, want %d", c.AdvertisePort, m.LocalNode().Port, want)
			}
			if c.Keyring == nil || !slices.Equal(c.Keyring.GetPrimaryKey(), c.SecretKey) || !c.EncryptionEnabled() {
				t.Error("the keyring was not written back")
			}
		})
	}
}

// Programs sort the slice and delete themselves from it.
func TestMembersReturnsAFreshSlice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, _ := pair(t, nil)
		members := a.Members()
		members[0], members[1] = nil, nil
		members = append(members[:1], &Node{Name: "mine"})
		for _, n := range a.Members() {
			if n == nil || n.Name == "mine" {
				t.Errorf("a caller's change is visible to others: %v", n)
			}
		}
		if len(a.Members()) != 2 || members[1].Name != "mine" {
			t.Error("the slices are not separate")
		}
	})
}

// Status pages encode a Memberlist as JSON.
func TestMemberlistJSONIsEmpty(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, _ := pair(t, nil)
		//lint:ignore SA9005 the test is about a struct without fields to encode
		if got, err := json.Marshal(a); err != nil || string(got) != "{}" {
			t.Errorf("got %s, %v", got, err)
		}
	})
}

// The library reads the delegates from the Config of the program at each use.
func TestDelegatesCanBeReplacedAfterCreate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network MockNetwork
		first, second := &userDelegate{}, &userDelegate{}
		c := testConfig(&network, "a")
		c.Events = first
		a, b := start(t, c), start(t, testConfig(&network, "b"))
		synctest.Wait() // so that no goroutine reads c.Events
		c.Events = second
		join(t, a, b)
		before, after := first.take(), second.take()
		if !slices.Equal(before, []string{"NotifyJoin a"}) || !slices.Equal(after, []string{"NotifyJoin b"}) {
			t.Errorf("first %q, second %q", before, after)
		}
	})
}
