package memberlist

import (
	"bytes"
	"context"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
)

// apiCalls holds calls of the main methods of a Memberlist. peer is node b.
var apiCalls = map[string]func(m, peer *Memberlist){
	"getters": func(m, _ *Memberlist) {
		m.Members()
		m.NumMembers()
		m.LocalNode()
		m.GetHealthScore()
		m.ProtocolVersion()
		m.Status()
		m.Subscribe(context.Background())
	},
	"Join":       func(m, peer *Memberlist) { m.Join([]string{address(peer)}) },
	"UpdateNode": func(m, _ *Memberlist) { m.UpdateNode(0) },
	"Ping":       func(m, peer *Memberlist) { m.Ping("b", mockAddrOf(peer)) },
	"sending packets": func(m, peer *Memberlist) {
		m.SendBestEffort(peer.LocalNode(), []byte("x"))
		m.SendToUDP(peer.LocalNode(), []byte("x"))
		m.SendToAddress(peer.LocalNode().FullAddress(), []byte("x"))
		m.SendTo(mockAddrOf(peer), []byte("x"))
	},
	"sending on streams": func(m, peer *Memberlist) {
		m.SendReliable(peer.LocalNode(), []byte("x"))
		m.SendToTCP(peer.LocalNode(), []byte("x"))
	},
	"Leave":              func(m, _ *Memberlist) { m.Leave(0) },
	"Shutdown":           func(m, _ *Memberlist) { m.Shutdown() },
	"Leave and Shutdown": func(m, _ *Memberlist) { m.Leave(0); m.Leave(0); m.Shutdown(); m.Shutdown() },
}

// R77 (ml#23, ml#237).
func TestEveryMethodWorksInsideEveryNotifyCallback(t *testing.T) {
	testkit.Slow(t)
	callbacks := []string{
		"NotifyJoin b", "NotifyUpdate b", "NotifyLeave b", "NotifyConflict", "NotifyPingComplete b",
		"NotifyMsg 01", "NotifyMsg 02", "MergeRemoteState", "NotifyLeave a", "NotifyUpdate a",
	}
	for _, callback := range callbacks {
		for name, call := range apiCalls {
			t.Run(callback+"/"+name, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { callInside(t, callback, call) })
			})
		}
	}
}

// callInside runs a scenario that causes every callback on node a. It makes the call
// inside the first callback whose record begins with the given text.
func callInside(t *testing.T, callback string, call func(m, peer *Memberlist)) {
	var network MockNetwork
	d := &userDelegate{state: []byte("state")}
	ca := testConfig(&network, "a")
	d.listenTo(ca)
	a := start(t, ca)
	other := &userDelegate{state: []byte("other"), meta: []byte("1")}
	cb := testConfig(&network, "b")
	cb.Delegate = other
	b := start(t, cb)

	returned := make(chan struct{})
	entered := false // because the call may cause the same callback again
	d.setOn(func(got string) {
		d.mu.Lock()
		first := !entered && strings.HasPrefix(got, callback)
		entered = entered || first
		d.mu.Unlock()
		if first {
			call(a, b)
			close(returned)
		}
	})

	b.Join([]string{address(a)})
	time.Sleep(3 * time.Second) // probes
	other.setMeta("2")
	b.UpdateNode(time.Minute)
	b.SendBestEffort(a.LocalNode(), []byte{1})
	b.SendReliable(a.LocalNode(), []byte{2})
	cc := testConfig(&network, "b")
	c := start(t, cc)
	c.Join([]string{address(a)})
	time.Sleep(time.Second) // a pings the first b, then reports the conflict
	c.Shutdown()
	d.setMeta("new")
	a.UpdateNode(time.Minute)
	b.Leave(time.Minute)
	a.Leave(time.Minute)
	time.Sleep(time.Minute)
	select {
	case <-returned:
	default:
		t.Fatalf("the call did not return, or the callback never came; calls: %q", d.take())
	}
}

// X14: a method returns after its own events, even if it begins while a callback about another
// member runs.
func TestMethodsReturnAfterTheirEvents(t *testing.T) {
	for _, test := range []struct {
		name string
		call func(a, b *Memberlist)
		want []string
	}{
		{"Join", func(a, b *Memberlist) { a.Join([]string{address(b)}) }, []string{"NotifyJoin friend", "NotifyJoin b", "MergeRemoteState 62"}},
		{"UpdateNode", func(a, _ *Memberlist) { a.UpdateNode(time.Minute) }, []string{"NotifyJoin friend", "NotifyUpdate a"}},
		{"Leave", func(a, _ *Memberlist) { a.Leave(time.Minute) }, []string{"NotifyJoin friend", "NotifyLeave a"}},
	} {
		synctest.Test(t, func(t *testing.T) {
			var network MockNetwork
			ca, cb := testConfig(&network, "a"), testConfig(&network, "b")
			d := &userDelegate{}
			ca.Delegate, ca.Events = d, d
			cb.Delegate = &userDelegate{state: []byte("b")}
			quiet(ca)
			quiet(cb)
			a, b := start(t, ca), start(t, cb)
			d.take()
			d.setOn(func(call string) {
				if call == "NotifyJoin friend" {
					time.Sleep(callersPatience - time.Second)
				}
			})
			d.setMeta("new")
			a.feed(alive(friend))
			synctest.Wait() // a is inside NotifyJoin
			test.call(a, b)
			got := slices.DeleteFunc(d.take(), func(call string) bool { return strings.HasPrefix(call, "LocalState") })
			if !slices.Equal(got, test.want) {
				t.Errorf("%s returned after %q, expected %q", test.name, got, test.want)
			}
		})
	}
}

// A callback may wait for a method that waits for events, whichever goroutine calls it.
func TestCallbackMayWaitForAnotherGoroutine(t *testing.T) {
	for _, test := range []struct {
		name string
		run  func(f func())
		most time.Duration
	}{
		{"the callback itself", func(f func()) { f() }, 0},
		{"a goroutine that it starts", func(f func()) { go f() }, 0},
		{"a goroutine further away", func(f func()) { go func() { go f() }() }, 2 * callersPatience},
	} {
		synctest.Test(t, func(t *testing.T) {
			var network MockNetwork
			ca, cb := testConfig(&network, "a"), testConfig(&network, "b")
			quiet(ca)
			quiet(cb)
			d := &userDelegate{}
			ca.Delegate, ca.Events = d, d
			cb.Delegate = &userDelegate{state: []byte("b")}
			a, b := start(t, ca), start(t, cb)
			d.take()
			d.setOn(func(call string) {
				if call != "NotifyJoin friend" {
					return
				}
				began, joined := time.Now(), make(chan struct{})
				test.run(func() {
					a.Join([]string{address(b), address(b), address(b)})
					close(joined)
				})
				<-joined
				if took := time.Since(began); took > test.most {
					t.Errorf("%s: Join took %v, expected %v at most", test.name, took, test.most)
				}
			})
			a.feed(alive(friend))
			time.Sleep(time.Minute)
			got := slices.DeleteFunc(d.take(), func(call string) bool { return strings.HasPrefix(call, "LocalState") })
			if len(got) != 5 || got[1] != "NotifyJoin b" || got[2] != "MergeRemoteState 62" {
				t.Errorf("%s: the state of b must come after its join: %q", test.name, got)
			}
		})
	}
}

// X14: a callback starts a goroutine and returns. The goroutine does not count as a part of later
// callbacks, so its UpdateNode waits for events.
func TestGoroutineOfAnEarlierCallbackWaitsForEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network MockNetwork
		c := testConfig(&network, "a")
		quiet(c)
		d := &userDelegate{}
		c.Delegate, c.Events = d, d
		a := start(t, c)
		updated := make(chan struct{})
		d.setOn(func(call string) {
			switch call {
			case "NotifyJoin friend":
				go func() {
					time.Sleep(time.Second) // until the next callback runs
					d.setMeta("new")
					a.UpdateNode(time.Minute)
					if got := string(a.LocalNode().Meta); got != "new" {
						t.Errorf("after UpdateNode the metadata is %q", got)
					}
					close(updated)
				}()
			case "NotifyJoin other":
				time.Sleep(callersPatience / 2)
			}
		})
		a.feed(alive(friend))
		a.feed(alive(*testkit.Alive("other", 1, 9)))
		<-updated
	})
}

// A failed assertion in a callback of a program's test calls runtime.Goexit.
func TestCallbackMayEndItsGoroutine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := tapConfig("a")
		c.Events = joinFunc(func(n *Node) { runtime.Goexit() })
		m := start(t, c)
		m.feed(alive(friend))
		synctest.Wait()
		if n := m.NumMembers(); n != 2 {
			t.Errorf("%d members, expected 2", n)
		}
	})
}

// R78: a callback that blocks delays only other calls of its own queue.
func TestBlockedCallbackStopsNothing(t *testing.T) {
	for _, callback := range []string{"NotifyJoin b", "NotifyMsg 01", "NotifyMsg 02", "MergeRemoteState"} {
		t.Run(callback, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var network MockNetwork
				d := &userDelegate{state: []byte("state")}
				ca := testConfig(&network, "a")
				d.listenTo(ca)
				a := start(t, ca)
				release := make(chan struct{})
				blocked := make(chan struct{})
				d.setOn(func(got string) {
					if strings.HasPrefix(got, callback) {
						d.setOn(nil)
						close(blocked)
						<-release
					}
				})
				var peers []*Memberlist
				watch := &userDelegate{state: []byte("other")}
				for i := range 3 {
					c := testConfig(&network, string(rune('b'+i)))
					if i == 0 {
						c.Delegate = watch
					}
					c.Events = watch
					p := start(t, c)
					join(t, p, a)
					peers = append(peers, p)
				}
				peers[0].SendBestEffort(a.LocalNode(), []byte{1})
				peers[0].SendReliable(a.LocalNode(), []byte{2})
				<-blocked
				began := time.Now()
				for time.Since(began) < time.Minute {
					for _, p := range peers {
						if _, err := p.Ping("a", mockAddrOf(a)); err != nil {
							t.Fatalf("after %v: %v", time.Since(began), err)
						}
					}
					time.Sleep(time.Second)
				}
				accuse(peers[1], a, 1)
				time.Sleep(5 * time.Second) // a refutes meanwhile
				for _, p := range peers {
					if n := find(p, "a"); n == nil || n.State != StateAlive {
						t.Errorf("%s sees a as %+v", p.name, n)
					}
				}
				for _, call := range watch.take() {
					if call == "NotifyLeave a" {
						t.Error("a was declared dead")
					}
				}
				close(release)
			})
		})
	}
}

// H37: a delegate that is asked something may call every method that does not wait.
func TestReadingMethodsWorkInsideQueries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network MockNetwork
		ca, cb := testConfig(&network, "a"), testConfig(&network, "b")
		var a *Memberlist
		ready := make(chan struct{})
		d := &userDelegate{}
		var asked atomic.Int64 // atomic because two queries may run at the same time
		read := func() {
			select {
			case <-ready:
			default:
				return
			}
			asked.Add(1)
			a.Members()
			a.NumMembers()
			a.LocalNode()
			a.GetHealthScore()
			a.SendBestEffort(a.LocalNode(), []byte("x"))
		}
		d.broadcasts = func(int, int) [][]byte { read(); return nil }
		d.refuse = func(string) error { read(); return nil }
		d.listenTo(ca)
		a = start(t, ca)
		close(ready)
		b := start(t, cb)
		join(t, b, a)
		time.Sleep(5 * time.Second)
		synctest.Wait()
		if asked.Load() == 0 {
			t.Error("no query was made")
		}
	})
}

func TestSlowQueriesAreCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, tap := tapConfig("a")
		w := &logLines{}
		c.Logger.SetOutput(w)
		c.Delegate = &userDelegate{broadcasts: func(int, int) [][]byte { time.Sleep(2 * slowQuery); return nil }}
		m := start(t, c)
		befriend(m)
		tap.packets <- pingPacket("a", 1)
		time.Sleep(time.Second)
		if n := m.slowQueries.Load(); n != 1 {
			t.Errorf("%d counted", n)
		}
		if all := w.text(); !strings.Contains(all, "GetBroadcasts took 200ms") {
			t.Errorf("log:\n%s", all)
		}
	})
}

// X15: a program may use the memory of its answers again at once.
func TestAnswersOfDelegatesAreCopied(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, tap := tapConfig("a")
		buf := []byte("0")
		answer := func() []byte { buf[0]++; return buf }
		c.Ping = ackFunc(answer)
		m := start(t, c)
		silence(m)
		// Two pings in one packet are answered in one step.
		ping := func(seq uint32) []byte { return pingPacket("a", seq).Buf }
		tap.packets <- packetOf(wire.AppendCompound(nil, [][]byte{ping(1), ping(2)}))
		synctest.Wait()
		acks := tap.take()
		if len(acks) != 2 {
			t.Errorf("%d packets sent, want 2 acks", len(acks))
		}
		for i, p := range acks {
			var ack wire.Ack
			if _, err := ack.Decode(p.buf[1:]); err != nil || string(ack.Payload) != string(rune('1'+i)) {
				t.Errorf("ack %d has payload %q, %v", i, ack.Payload, err)
			}
		}
		c.Delegate = stateFunc(answer)
		first, second := m.localMessage(false, false, nil), m.localMessage(false, false, nil)
		if a, b := first.appendTo(nil), second.appendTo(nil); a[len(a)-1] != '3' || b[len(b)-1] != '4' {
			t.Errorf("user states %q and %q", a[len(a)-1], b[len(b)-1])
		}
	})
}

type stateFunc func() []byte

func (f stateFunc) LocalState(bool) []byte          { return f() }
func (f stateFunc) NodeMeta(int) []byte             { return nil }
func (f stateFunc) NotifyMsg([]byte)                {}
func (f stateFunc) GetBroadcasts(int, int) [][]byte { return nil }
func (f stateFunc) MergeRemoteState([]byte, bool)   {}

func TestAckPayloadIsAskedForPingsToThisNodeOnly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, tap := tapConfig("a")
		asked := 0
		c.Ping = ackFunc(func() []byte { asked++; return []byte("payload") })
		m := start(t, c)
		silence(m)
		for i, name := range []string{"a", "other", ""} {
			tap.packets <- pingPacket(name, uint32(i))
			synctest.Wait()
		}
		sent := tap.take()
		if asked != 2 || len(sent) != 2 || !bytes.Contains(sent[0].buf, []byte("payload")) {
			t.Errorf("asked %d times, sent %v", asked, sent)
		}
	})
}

type ackFunc func() []byte

func (f ackFunc) AckPayload() []byte { return f() }

func (f ackFunc) NotifyPingComplete(*Node, time.Duration, []byte) {}
