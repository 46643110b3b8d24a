// Rules that existing programs rely on although the API does not promise them.
// docs/compatibility.md lists them.

package memberlist_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/nodetest"
	"github.com/swimguard/memberlist/internal/wire"
)

func TestCreateHasDeliveredNotifyJoinForItself(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network memberlist.MockNetwork
		d := &nodetest.UserDelegate{Meta: []byte("role=db")}
		c := nodetest.MockConfig(&network, "a")
		d.ListenTo(c)
		var seen *memberlist.Node
		c.Events = nodetest.JoinFunc(func(n *memberlist.Node) { seen = n })
		m := nodetest.Start(t, c)
		if seen == nil {
			t.Error("Create has returned before NotifyJoin was called")
		} else if string(seen.Meta) != "role=db" {
			t.Errorf("NotifyJoin got the metadata %q, want role=db", seen.Meta)
		} else if seen.Addr == nil || seen.Port == 0 {
			t.Errorf("NotifyJoin got the address %v and port %d, want both set", seen.Addr, seen.Port)
		} else if seen.PMax != memberlist.ProtocolVersionMax {
			t.Errorf("NotifyJoin got PMax = %d, want %d", seen.PMax, memberlist.ProtocolVersionMax)
		}
		if m.NumMembers() != 1 || len(m.Members()) != 1 || m.LocalNode().Name != "a" {
			t.Errorf("%d members: %v", m.NumMembers(), m.Members())
		}
		if calls := d.Take(); !slices.Equal(calls, []string{"NotifyAlive a"}) {
			t.Errorf("calls before Create returned: %q", calls)
		}
	})
}

func TestChangesBecomeVisibleWhenTheirEventHasBeenDelivered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network memberlist.MockNetwork
		d := &nodetest.UserDelegate{}
		c := nodetest.MockConfig(&network, "a")
		c.Events = d
		a, b := nodetest.Start(t, c), nodetest.Start(t, nodetest.MockConfig(&network, "b"))
		entered := make(chan int)
		var delivered atomic.Int64
		d.SetOn(func(string) {
			entered <- a.NumMembers()
			time.Sleep(90 * time.Millisecond)
			delivered.Add(1)
		})
		nodetest.Join(t, b, a)
		if inside, outside := <-entered, a.NumMembers(); inside != 1 || outside != 2 || delivered.Load() != 1 {
			t.Errorf("NotifyJoin sees %d members, others see %d after %d events", inside, outside, delivered.Load())
		}
		b.UpdateNode(0)
		b.Leave(0)
		if inside, outside := <-entered, len(a.Members()); inside != 2 || outside != 1 || delivered.Load() != 2 {
			t.Errorf("NotifyLeave sees %d members, others see %d after %d events", inside, outside, delivered.Load())
		}
		if calls := d.Take(); !slices.Equal(calls, []string{"NotifyJoin a", "NotifyJoin b", "NotifyLeave b"}) {
			t.Errorf("calls %q", calls)
		}
	})
}

func TestJoinReturnsWhenEverythingIsMergedAndDelivered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network memberlist.MockNetwork
		da := &nodetest.UserDelegate{State: []byte("of a")}
		ca := nodetest.MockConfig(&network, "a")
		nodetest.Quiet(ca)
		da.ListenTo(ca)
		a := nodetest.Start(t, ca)
		db := &nodetest.UserDelegate{State: []byte("of b")}
		cb := nodetest.MockConfig(&network, "b")
		nodetest.Quiet(cb)
		db.ListenTo(cb)
		b := nodetest.Start(t, cb)
		da.Take()
		db.Take()
		db.SetOn(func(string) { time.Sleep(time.Second) }) // Join waits for the callbacks
		n, err := b.Join([]string{nodetest.Address(a)})
		if n != 1 || err != nil {
			t.Fatal(n, err)
		}
		want := []string{"LocalState true", "NotifyMerge 1", "NotifyAlive a", "NotifyJoin a", fmt.Sprintf("MergeRemoteState %x", "of a")}
		if calls := db.Take(); !slices.Equal(calls, want) {
			t.Errorf("on the joining side\n%q, want\n%q", calls, want)
		}
		if b.NumMembers() != 2 {
			t.Errorf("%d members", b.NumMembers())
		}
		synctest.Wait()
		want = []string{"LocalState true", "NotifyMerge 1", "NotifyAlive b", "NotifyJoin b", fmt.Sprintf("MergeRemoteState %x", "of b")}
		if calls := da.Take(); !slices.Equal(calls, want) {
			t.Errorf("on the other side\n%q, want\n%q", calls, want)
		}
	})
}

func TestGettersDoNotWaitForCallbacks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network memberlist.MockNetwork
		var users sync.Mutex // a lock of the program, which NotifyJoin takes too
		c := nodetest.MockConfig(&network, "a")
		blocked, release := make(chan struct{}), make(chan struct{})
		c.Events = nodetest.JoinFunc(func(n *memberlist.Node) {
			if n.Name == "b" {
				close(blocked)
				<-release
				users.Lock()
				defer users.Unlock()
			}
		})
		a, b := nodetest.Start(t, c), nodetest.Start(t, nodetest.MockConfig(&network, "b"))
		nodetest.Join(t, b, a)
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
		c, tap := nodetest.TapConfig("a")
		d := &nodetest.UserDelegate{}
		c.Delegate = d
		var inside atomic.Int32
		d.On = func(string) {
			if inside.Add(1) != 1 {
				t.Error("NotifyMsg runs concurrently with itself")
			}
			time.Sleep(time.Millisecond)
			inside.Add(-1)
		}
		nodetest.Start(t, c)
		var want []string
		for p := range byte(3) {
			msgs := [][]byte{{8, p, 0}, {8, p, 1}, {8, p, 2}}
			tap.Packets <- nodetest.PacketOf(wire.AppendCompound(nil, msgs))
			for i := byte(3); i > 0; i-- {
				want = append(want, fmt.Sprintf("NotifyMsg %02x%02x", p, i-1))
			}
		}
		time.Sleep(time.Second)
		if calls := d.Take(); !slices.Equal(calls, want) {
			t.Errorf("got %q, want %q", calls, want)
		}
	})
}

func TestCrashIsReportedAndGossipArrivesAsFastAsBefore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network memberlist.MockNetwork
		config := func(name string) (*memberlist.Config, *nodetest.UserDelegate) {
			d := &nodetest.UserDelegate{}
			c := nodetest.MockConfig(&network, name)
			c.GossipInterval, c.ProbeInterval, c.ProbeTimeout = 5*time.Millisecond, 50*time.Millisecond, 25*time.Millisecond
			c.TCPTimeout, c.SuspicionMult, c.RequireNodeNames = 100*time.Millisecond, 1, true
			c.PushPullInterval = 0 // a push/pull would add a call of LocalState
			c.Delegate, c.Events = d, d
			return c, d
		}
		ca, da := config("a")
		cb, db := config("b")
		queued := atomic.Bool{}
		db.Broadcasts = func(int, int) [][]byte {
			if queued.CompareAndSwap(true, false) {
				return [][]byte{[]byte("event")}
			}
			return nil
		}
		a, b := nodetest.Start(t, ca), nodetest.Start(t, cb)
		nodetest.Join(t, a, b)
		time.Sleep(time.Second)
		da.Take()

		queued.Store(true)
		time.Sleep(10 * time.Millisecond)
		if calls := da.Take(); !slices.Equal(calls, []string{fmt.Sprintf("NotifyMsg %x", "event")}) {
			t.Errorf("within 10 ms: %q", calls)
		}
		b.Shutdown()
		time.Sleep(250 * time.Millisecond)
		if calls := da.Take(); !slices.Equal(calls, []string{"NotifyLeave b"}) {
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
			c := nodetest.Loopback("a")
			c.AdvertiseAddr, c.AdvertisePort = test.advertise, test.advertisePort
			c.SecretKey = make([]byte, 32)
			m := nodetest.Start(t, c)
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
		a, _ := nodetest.Pair(t, nil)
		members := a.Members()
		members[0], members[1] = nil, nil
		members = append(members[:1], &memberlist.Node{Name: "mine"})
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
		a, _ := nodetest.Pair(t, nil)
		//lint:ignore SA9005 the test is about a struct without fields to encode
		if got, err := json.Marshal(a); err != nil || string(got) != "{}" {
			t.Errorf("got %s, %v", got, err)
		}
	})
}

// The library reads the delegates from the Config of the program at each use.
func TestDelegatesCanBeReplacedAfterCreate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network memberlist.MockNetwork
		first, second := &nodetest.UserDelegate{}, &nodetest.UserDelegate{}
		c := nodetest.MockConfig(&network, "a")
		c.Events = first
		a, b := nodetest.Start(t, c), nodetest.Start(t, nodetest.MockConfig(&network, "b"))
		synctest.Wait() // so that no goroutine reads c.Events
		c.Events = second
		nodetest.Join(t, a, b)
		before, after := first.Take(), second.Take()
		if !slices.Equal(before, []string{"NotifyJoin a"}) || !slices.Equal(after, []string{"NotifyJoin b"}) {
			t.Errorf("first %q, second %q", before, after)
		}
	})
}
