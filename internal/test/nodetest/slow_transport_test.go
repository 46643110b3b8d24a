package nodetest

import (
	"encoding/hex"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

// These tests cover "A slow transport" in docs/protocol.md.

// slowConfig returns the Config of a node whose transport takes 200 ms for each packet,
// like a transport that dials for each packet.
func slowConfig(network *memberlist.MockNetwork, name string) *memberlist.Config {
	c := MockConfig(network, name)
	c.Transport = &HookTransport{c.Transport.(*memberlist.MockTransport), func([]byte, memberlist.Address) { time.Sleep(200 * time.Millisecond) }}
	c.DisableTcpPings = true
	return c
}

// stopSlowly shuts nodes down, and waits until their transports have finished sending.
func stopSlowly(nodes ...*memberlist.Memberlist) {
	for _, m := range nodes {
		m.Shutdown()
	}
	time.Sleep(time.Second)
}

// X19: pings and acks do not wait behind gossip, so no healthy member is declared dead.
func TestSlowTransportKillsNobody(t *testing.T) {
	testkit.Long(t)
	for _, n := range testkit.Size([]int{2, 3, 8}, []int{2, 3}) {
		synctest.Test(t, func(t *testing.T) {
			var network memberlist.MockNetwork
			var leaves atomic.Int32
			unwell := 0 // samples; a probe fails now and then when two pings and two acks wait in turn
			var nodes []*memberlist.Memberlist
			for i := range n {
				c := slowConfig(&network, string(rune('a'+i)))
				d := &UserDelegate{}
				d.SetOn(func(call string) {
					if call[:min(len(call), 11)] == "NotifyLeave" {
						leaves.Add(1)
					}
				})
				c.Events = d
				c.Delegate = d
				changing := fmt.Sprint(i)
				d.SetMeta(changing)
				nodes = append(nodes, Start(t, c))
				Join(t, nodes[i], nodes[0])
			}
			for range 300 {
				time.Sleep(time.Second)
				for _, m := range nodes { // updates all the time
					unwell += min(1, m.GetHealthScore())
					if err := m.UpdateNode(time.Minute); err != nil {
						t.Fatal(err)
					}
				}
			}
			if leaves.Load() > 0 {
				t.Errorf("%d members: %d failures reported", n, leaves.Load())
			}
			for _, m := range nodes {
				if m.NumMembers() != n {
					t.Errorf("%d members: %s sees %d", n, m.LocalNode().Name, m.NumMembers())
				}
			}
			if unwell > 300*n/20 {
				t.Errorf("%d members: the health score was above 0 in %d of %d samples", n, unwell, 300*n)
			}
			stopSlowly(nodes...)
		})
	}
}

// X20.
func TestManyPingsAtOnceAreAllAnswered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := Pair(t, nil)
		var pings sync.WaitGroup
		var failed atomic.Int32
		for range 1000 {
			pings.Go(func() {
				if _, err := a.Ping("b", MockAddrOf(b)); err != nil {
					failed.Add(1)
				}
			})
		}
		pings.Wait()
		if failed.Load() > 0 {
			t.Errorf("%d of 1000 pings failed", failed.Load())
		}
	})
}

// X21: the node asks for broadcasts only when the transport can take them, because the queue
// counts each broadcast that it returns as sent.
func TestBroadcastsWaitForASlowTransport(t *testing.T) {
	testkit.Slow(t)
	synctest.Test(t, func(t *testing.T) {
		const messages = 4000
		var network memberlist.MockNetwork
		queue := memberlist.TransmitLimitedQueue{NumNodes: NumNodes(2), RetransmitMult: 1}
		from, to := slowConfig(&network, "from"), slowConfig(&network, "to")
		from.Delegate = &UserDelegate{Broadcasts: queue.GetBroadcasts}
		to.HandoffQueueDepth = messages
		var arrived atomic.Int32
		to.Delegate = MsgFunc(func(b []byte) { arrived.Add(1) })
		a, b := Start(t, from), Start(t, to)
		Join(t, b, a)
		for i := range messages {
			queue.QueueBroadcast(Unique(fmt.Sprintf("message %d of some hundred bytes %070d", i, 0)))
		}
		for queue.NumQueued() > 0 {
			time.Sleep(time.Second)
		}
		time.Sleep(time.Minute)
		if n := arrived.Load(); n != messages {
			t.Errorf("%d of %d broadcasts arrived", n, messages)
		}
		stopSlowly(a, b)
	})
}

// X23: what a Delegate returns beyond its limit goes into further packets.
func TestBroadcastsBeyondTheLimitAreSent(t *testing.T) {
	const messages, size = 1000, 1000
	for _, custom := range []bool{false, true} {
		t.Run(fmt.Sprint("custom=", custom), func(t *testing.T) {
			var network memberlist.MockNetwork
			conf := func(name string) *memberlist.Config {
				if custom {
					return MockConfig(&network, name)
				}
				return Loopback(name)
			}
			var handedOut atomic.Bool
			from := conf("from")
			from.GossipInterval = 20 * time.Millisecond
			from.Delegate = &UserDelegate{Broadcasts: func(int, int) (msgs [][]byte) {
				if !handedOut.Swap(true) {
					for i := range messages {
						msgs = append(msgs, fmt.Appendf(nil, "%0*d", size, i))
					}
				}
				return msgs
			}}
			handedOut.Store(true)
			to := conf("to")
			to.HandoffQueueDepth = messages
			arrived := make(chan string, messages)
			to.Delegate = MsgFunc(func(b []byte) { arrived <- string(b) })
			Join(t, Start(t, from), Start(t, to))
			handedOut.Store(false)
			got := map[string]bool{}
			for timeout := time.After(3 * time.Second); len(got) < messages; {
				select {
				case msg := <-arrived:
					got[msg] = true
				case <-timeout:
					t.Fatalf("%d of %d messages arrived", len(got), messages)
				}
			}
		})
	}
}

// X42: the multiplier that the documentation of TransmitLimitedQueue recommends brings each
// message to all members.
func TestRecommendedMultiplierReachesEverybody(t *testing.T) {
	testkit.Long(t)
	testkit.Heavy(t)
	synctest.Test(t, func(t *testing.T) {
		const members = 9
		messages := 2000
		var network memberlist.MockNetwork
		var arrived atomic.Int32
		var queues [members]memberlist.TransmitLimitedQueue
		Group(t, &network, members, func(i int, c *memberlist.Config) {
			q := &queues[i]
			q.NumNodes = NumNodes(members)
			q.RetransmitMult = 12
			seen := map[string]bool{}
			d := &UserDelegate{Broadcasts: q.GetBroadcasts}
			d.SetOn(func(call string) {
				if msg, ok := strings.CutPrefix(call, "NotifyMsg "); ok && !seen[msg] {
					seen[msg] = true
					arrived.Add(1)
					raw, _ := hex.DecodeString(msg)
					q.QueueBroadcast(Unique(string(raw)))
				}
			})
			c.Delegate = d
		})
		time.Sleep(time.Minute)
		for i := range messages {
			queues[i%members].QueueBroadcast(Unique(fmt.Sprint("message ", i)))
			time.Sleep(time.Second)
		}
		time.Sleep(time.Minute)
		// The sender of a message counts too, because other members send the message back to it.
		if n := int(arrived.Load()); n != members*messages {
			t.Errorf("%d of %d deliveries are missing", members*messages-n, members*messages)
		}
	})
}

// The program always has one broadcast.
func TestCongestedTransportGetsFewerPackets(t *testing.T) {
	for _, tt := range []struct {
		takes    time.Duration
		size     int // of a broadcast
		perRound int
	}{{0, 10, 3}, {150 * time.Millisecond, 10, 1}, {150 * time.Millisecond, 1000, 3}} {
		synctest.Test(t, func(t *testing.T) {
			var packets atomic.Int32
			nodes := Group(t, new(memberlist.MockNetwork), 5, func(i int, c *memberlist.Config) {
				c.ProbeInterval, c.GossipInterval = 0, 200*time.Millisecond
				if i == 0 {
					c.Delegate = chatter{size: tt.size}
					c.Transport = &HookTransport{c.Transport.(*memberlist.MockTransport), func([]byte, memberlist.Address) {
						packets.Add(1)
						time.Sleep(tt.takes)
					}}
				}
			})
			time.Sleep(time.Minute)
			packets.Store(0)
			const rounds = 100
			time.Sleep(rounds * 200 * time.Millisecond)
			if got := (int(packets.Load()) + rounds/2) / rounds; got != tt.perRound {
				t.Errorf("%+v: %d packets in each round", tt, got)
			}
			stopSlowly(nodes...)
		})
	}
}

type chatter struct {
	memberlist.NopDelegate
	size int
}

func (c chatter) GetBroadcasts(int, int) [][]byte { return [][]byte{make([]byte, c.size)} }

// The third member takes all transmissions of the broadcasts while a write to the second one blocks.
func TestMemberBehindBlockedWriteGetsBroadcasts(t *testing.T) {
	const messages = 5
	for _, tt := range []struct {
		blocks     time.Duration
		size, want int
	}{
		{5 * time.Second, 10, messages},
		{5 * time.Second, 1000, messages}, // a packet each
		{missedLife + 5*time.Second, 10, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			var armed atomic.Bool
			var arrived sync.Map
			var last atomic.Value
			blocked := make(chan struct{})
			queue := memberlist.TransmitLimitedQueue{NumNodes: NumNodes(3), RetransmitMult: 2}
			var behind string
			Group(t, new(memberlist.MockNetwork), 3, func(i int, c *memberlist.Config) {
				c.ProbeInterval, c.PushPullInterval, c.GossipInterval = 0, 0, 200*time.Millisecond
				switch i {
				case 0:
					c.Delegate = &UserDelegate{Broadcasts: queue.GetBroadcasts}
					c.Transport = &HookTransport{c.Transport.(*memberlist.MockTransport), func(_ []byte, to memberlist.Address) {
						if armed.Load() && to.Name == behind && armed.Swap(false) {
							close(blocked)
							time.Sleep(tt.blocks)
						}
					}}
				case 1:
					behind = c.Name
					c.Delegate = MsgFunc(func(b []byte) { arrived.Store(string(b), true); last.Store(string(b)) })
				}
			})
			time.Sleep(time.Minute)
			armed.Store(true)
			queue.QueueBroadcast(Unique("first")) // its round has a packet for each member
			<-blocked
			time.Sleep(time.Second / 2)
			message := func(i int) string { return fmt.Sprintf("%0*d", tt.size, i) }
			for i := range messages {
				if i == messages-1 {
					time.Sleep(2 * time.Second) // until the others have been sent
				}
				queue.QueueBroadcast(Unique(message(i)))
			}
			time.Sleep(2 * time.Second)
			if n := queue.NumQueued(); n > 0 {
				t.Errorf("%+v: %d broadcasts wait for the blocked write", tt, n)
			}
			time.Sleep(tt.blocks)
			got := 0
			for i := range messages {
				if _, ok := arrived.Load(message(i)); ok {
					got++
				}
			}
			if got > 0 && tt.size < 100 && last.Load() != message(messages-1) {
				t.Errorf("%+v: %s arrived after the newest broadcast", tt, last.Load())
			}
			if got != tt.want {
				t.Errorf("%+v: %d broadcasts arrived", tt, got)
			}
		})
	}
}

// missedLife is how long a broadcast is kept for a member whose write blocks.
const missedLife = 10 * time.Second
