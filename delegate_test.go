package memberlist_test

import (
	"bytes"
	"fmt"
	"net"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	metrics "github.com/hashicorp/go-metrics"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/metertest"
	"github.com/swimguard/memberlist/internal/test/nodetest"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

// X18: Create waits until the program receives the node's own join from the channel. The log says so.
func TestCreateSaysThatNobodyReadsTheChannel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := nodetest.TapConfig("a")
		w := &nodetest.LogLines{}
		c.Logger.SetOutput(w)
		events := make(chan memberlist.NodeEvent)
		c.Events = &memberlist.ChannelEventDelegate{Ch: events}
		created := make(chan *memberlist.Memberlist, 1)
		go func() {
			m, _ := memberlist.Create(c)
			created <- m
		}()
		time.Sleep(time.Minute)
		lines := nodetest.Warnings(w)
		if len(lines) != 1 || !strings.Contains(lines[0], "NotifyJoin about a has been running for 10s. Nobody receives from the channel") {
			t.Errorf("after a minute: %q", lines)
		}
		if e := <-events; e.Event != memberlist.NodeJoin || e.Node.Name != "a" {
			t.Errorf("got %+v", e)
		}
		m := <-created
		m.Shutdown()
	})
}

// The log says nothing about a callback that still runs after Shutdown.
func TestNothingIsLoggedAfterShutdown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := nodetest.TapConfig("a")
		w := &nodetest.LogLines{}
		c.Logger.SetOutput(w)
		release := make(chan struct{})
		c.Events = nodetest.JoinFunc(func(n *memberlist.Node) {
			if n.Name == string(nodetest.Friend.Node) {
				<-release
			}
		})
		m := nodetest.Start(t, c)
		nodetest.Tell(m, nodetest.Friend)
		m.Shutdown()
		before := w.Text()
		time.Sleep(time.Hour)
		close(release)
		synctest.Wait()
		if after := w.Text(); after != before {
			t.Errorf("after Shutdown: %q", strings.TrimPrefix(after, before))
		}
	})
}

// A program may call Shutdown while it holds the lock that its delegates wait for.
func TestShutdownLeavesABlockedCallbackBehind(t *testing.T) {
	run := func(t *testing.T, c *memberlist.Config, send func(*memberlist.Memberlist, []byte)) {
		d := &nodetest.UserDelegate{}
		c.Alive = d
		m := nodetest.Start(t, c)
		blocked, release := make(chan struct{}), make(chan struct{})
		defer close(release)
		d.SetOn(func(string) {
			close(blocked)
			<-release
		})
		send(m, nodetest.AliveMessage("b", 2))
		<-blocked
		done := make(chan struct{})
		go func() {
			m.Shutdown()
			close(done)
		}()
		select {
		case <-done:
		case <-time.After(10 * time.Second):
			t.Error("Shutdown waits for NotifyAlive")
		}
	}
	synctest.Test(t, func(t *testing.T) {
		c, tap := nodetest.TapConfig("a")
		run(t, c, func(_ *memberlist.Memberlist, b []byte) { tap.Packets <- nodetest.PacketOf(b) })
	})
	// A NetTransport calls the delegate on a goroutine of its own.
	run(t, nodetest.Loopback("a"), func(m *memberlist.Memberlist, b []byte) {
		conn, err := net.Dial("udp", m.LocalNode().Address())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		conn.Write(b)
	})
}

// The node times a batch of NotifyMsg calls as one call. Several slow calls must not look like a blocked call.
func TestSlowMessagesAreNoBlockedCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network memberlist.MockNetwork
		w, d := &nodetest.LogLines{}, &nodetest.UserDelegate{}
		c := nodetest.MockConfig(&network, "a")
		c.Logger.SetOutput(w)
		c.Delegate = d
		a := nodetest.Start(t, c)
		d.SetOn(func(call string) {
			if strings.HasPrefix(call, "NotifyMsg") {
				time.Sleep(3 * time.Second)
			}
		})
		for range messageBatch {
			a.SendBestEffort(a.LocalNode(), []byte{1})
		}
		time.Sleep(messageBatch*3*time.Second + time.Second)
		if lines := nodetest.Warnings(w); len(lines) != 0 {
			t.Errorf("warnings = %q, want none", lines)
		}
	})
}

// X14: a callback starts a goroutine and returns. The goroutine does not count as a part of later
// callbacks, so its UpdateNode waits for events.
func TestGoroutineOfAnEarlierCallbackWaitsForEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network memberlist.MockNetwork
		c := nodetest.MockConfig(&network, "a")
		nodetest.Quiet(c)
		d := &nodetest.UserDelegate{}
		c.Delegate, c.Events = d, d
		a := nodetest.Start(t, c)
		updated := make(chan struct{})
		d.SetOn(func(call string) {
			switch call {
			case "NotifyJoin friend":
				go func() {
					time.Sleep(time.Second) // until the next callback runs
					d.SetMeta("new")
					a.UpdateNode(time.Minute)
					if got := string(a.LocalNode().Meta); got != "new" {
						t.Errorf("after UpdateNode the metadata is %q", got)
					}
					close(updated)
				}()
			case "NotifyJoin other":
				time.Sleep(nodetest.CallersPatience / 2)
			}
		})
		nodetest.Tell(a, nodetest.Friend)
		nodetest.Tell(a, testkit.Alive("other", 1, 9))
		<-updated
	})
}

// A failed assertion in a callback of a program's test calls runtime.Goexit.
func TestCallbackMayEndItsGoroutine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := nodetest.TapConfig("a")
		c.Events = nodetest.JoinFunc(func(n *memberlist.Node) { runtime.Goexit() })
		m := nodetest.Start(t, c)
		nodetest.Tell(m, nodetest.Friend)
		synctest.Wait()
		if n := m.NumMembers(); n != 2 {
			t.Errorf("%d members, expected 2", n)
		}
	})
}

func TestSlowQueriesAreCounted(t *testing.T) {
	sink := metertest.NewSink(t)
	synctest.Test(t, func(t *testing.T) {
		c, tap := nodetest.TapConfig("a")
		c.MetricLabels = []metrics.Label{sink.Label}
		w := &nodetest.LogLines{}
		c.Logger.SetOutput(w)
		c.Delegate = &nodetest.UserDelegate{Broadcasts: func(int, int) [][]byte { time.Sleep(2 * nodetest.SlowQuery); return nil }}
		m := nodetest.Start(t, c)
		nodetest.Befriend(m)
		tap.Packets <- nodetest.PingPacket("a", 1)
		time.Sleep(time.Second)
		if n := nodetest.Total(sink, "memberlist.slow_callback"); n != 1 {
			t.Errorf("%d counted", n)
		}
		if all := w.Text(); !strings.Contains(all, "GetBroadcasts took 200ms") || !strings.Contains(all, "CPU-throttled during the call") {
			t.Errorf("log:\n%s", all)
		}
	})
}

func TestAckPayloadIsAskedForPingsToThisNodeOnly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, tap := nodetest.TapConfig("a")
		asked := 0
		c.Ping = nodetest.AckFunc(func() []byte { asked++; return []byte("payload") })
		nodetest.Start(t, c)
		for i, name := range []string{"a", "other", ""} {
			tap.Packets <- nodetest.PingPacket(name, uint32(i))
			synctest.Wait()
		}
		sent := tap.Take()
		if asked != 2 || len(sent) != 2 || !bytes.Contains(sent[0].Buf, []byte("payload")) {
			t.Errorf("asked %d times, sent %v", asked, sent)
		}
	})
}

func TestChannelEventDelegateKeepsOrderAndCopies(t *testing.T) {
	ch := make(chan memberlist.NodeEvent, 3)
	d := &memberlist.ChannelEventDelegate{Ch: ch}
	n := &memberlist.Node{Name: "a", Meta: []byte("m")}
	d.NotifyJoin(n)
	d.NotifyUpdate(n)
	d.NotifyLeave(n)
	for _, want := range []memberlist.NodeEventType{memberlist.NodeJoin, memberlist.NodeUpdate, memberlist.NodeLeave} {
		got := <-ch
		if got.Event != want || got.Node.Name != "a" || got.Node == n {
			t.Errorf("got %+v, want event %d with a copy", got, want)
		}
		got.Node.Name = "mine"
	}
	if n.Name != "a" {
		t.Error("a receiver's change reached the published node")
	}
}

func TestChannelEventDelegateWaitsForTheReceiver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ch := make(chan memberlist.NodeEvent)
		sent := false
		go func() {
			(&memberlist.ChannelEventDelegate{Ch: ch}).NotifyJoin(&memberlist.Node{})
			sent = true
		}()
		synctest.Wait()
		if sent {
			t.Error("the event was dropped")
		}
		<-ch
		synctest.Wait()
		if !sent {
			t.Error("the event is still being sent")
		}
	})
}

func TestNodeEventIsReadable(t *testing.T) {
	a, left := &memberlist.Node{Name: "a", State: memberlist.StateDead}, &memberlist.Node{Name: "a", State: memberlist.StateLeft}
	got := fmt.Sprint([]memberlist.NodeEvent{{memberlist.NodeJoin, a}, {memberlist.NodeUpdate, a}, {memberlist.NodeLeave, a}, {memberlist.NodeLeave, left}, {}})
	if want := "[join a update a fail a leave a no event]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// Inside NotifyJoin the list does not hold the new member yet. So its join is the subscription's first event.
func TestSubscribeInsideACallback(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, tap := nodetest.TapConfig("a")
		var m *memberlist.Memberlist
		var got *[]string
		c.Events = nodetest.JoinFunc(func(n *memberlist.Node) {
			if n.Name == "friend" {
				got = nodetest.Follow(t.Context(), m)
				synctest.Wait()
				if len(*got) != 1 {
					t.Errorf("before NotifyJoin returns: %q", *got)
				}
			}
		})
		m = nodetest.Start(t, c)
		tap.Packets <- nodetest.PacketOf(nodetest.Friend.Append(nil))
		time.Sleep(time.Second) // lets the callback call synctest.Wait first
		synctest.Wait()
		if want := []string{"a", "+friend"}; !slices.Equal(*got, want) {
			t.Errorf("got %q, expected %q", *got, want)
		}
	})
}

// messageBatch is how many user messages are taken from the queue at once.
const messageBatch = 32
