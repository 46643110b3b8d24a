package nodetest

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
)

// apiCalls holds calls of the main methods of a Memberlist. peer is node b.
var apiCalls = map[string]func(m, peer *memberlist.Memberlist){
	"getters": func(m, _ *memberlist.Memberlist) {
		m.Members()
		m.NumMembers()
		m.LocalNode()
		m.GetHealthScore()
		m.ProtocolVersion()
		m.Status()
		m.Subscribe(context.Background())
	},
	"Join":       func(m, peer *memberlist.Memberlist) { m.Join([]string{Address(peer)}) },
	"UpdateNode": func(m, _ *memberlist.Memberlist) { m.UpdateNode(0) },
	"Ping":       func(m, peer *memberlist.Memberlist) { m.Ping("b", MockAddrOf(peer)) },
	"sending packets": func(m, peer *memberlist.Memberlist) {
		m.SendBestEffort(peer.LocalNode(), []byte("x"))
		//lint:ignore SA1019 the deprecated methods must work too
		m.SendToUDP(peer.LocalNode(), []byte("x"))
		m.SendToAddress(peer.LocalNode().FullAddress(), []byte("x"))
		//lint:ignore SA1019 the deprecated methods must work too
		m.SendTo(MockAddrOf(peer), []byte("x"))
	},
	"sending on streams": func(m, peer *memberlist.Memberlist) {
		m.SendReliable(peer.LocalNode(), []byte("x"))
		//lint:ignore SA1019 the deprecated methods must work too
		m.SendToTCP(peer.LocalNode(), []byte("x"))
	},
	"Leave":              func(m, _ *memberlist.Memberlist) { m.Leave(0) },
	"Shutdown":           func(m, _ *memberlist.Memberlist) { m.Shutdown() },
	"Leave and Shutdown": func(m, _ *memberlist.Memberlist) { m.Leave(0); m.Leave(0); m.Shutdown(); m.Shutdown() },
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
func callInside(t *testing.T, callback string, call func(m, peer *memberlist.Memberlist)) {
	var network memberlist.MockNetwork
	d := &UserDelegate{State: []byte("state")}
	ca := MockConfig(&network, "a")
	d.ListenTo(ca)
	a := Start(t, ca)
	other := &UserDelegate{State: []byte("other"), Meta: []byte("1")}
	cb := MockConfig(&network, "b")
	cb.Delegate = other
	b := Start(t, cb)

	returned := make(chan struct{})
	entered := false // because the call may cause the same callback again
	d.SetOn(func(got string) {
		d.mu.Lock()
		first := !entered && strings.HasPrefix(got, callback)
		entered = entered || first
		d.mu.Unlock()
		if first {
			call(a, b)
			close(returned)
		}
	})

	b.Join([]string{Address(a)})
	time.Sleep(3 * time.Second) // probes
	other.SetMeta("2")
	b.UpdateNode(time.Minute)
	b.SendBestEffort(a.LocalNode(), []byte{1})
	b.SendReliable(a.LocalNode(), []byte{2})
	cc := MockConfig(&network, "b")
	c := Start(t, cc)
	c.Join([]string{Address(a)})
	time.Sleep(time.Second) // a pings the first b, then reports the conflict
	c.Shutdown()
	d.SetMeta("new")
	a.UpdateNode(time.Minute)
	b.Leave(time.Minute)
	a.Leave(time.Minute)
	time.Sleep(time.Minute)
	select {
	case <-returned:
	default:
		t.Fatalf("the call did not return, or the callback never came; calls: %q", d.Take())
	}
}

// X14: a method returns after its own events, even if it begins while a callback about another
// member runs.
func TestMethodsReturnAfterTheirEvents(t *testing.T) {
	for _, test := range []struct {
		name string
		call func(a, b *memberlist.Memberlist)
		want []string
	}{
		{"Join", func(a, b *memberlist.Memberlist) { a.Join([]string{Address(b)}) }, []string{"NotifyJoin friend", "NotifyJoin b", "MergeRemoteState 62"}},
		{"UpdateNode", func(a, _ *memberlist.Memberlist) { a.UpdateNode(time.Minute) }, []string{"NotifyJoin friend", "NotifyUpdate a"}},
		{"Leave", func(a, _ *memberlist.Memberlist) { a.Leave(time.Minute) }, []string{"NotifyJoin friend", "NotifyLeave a"}},
	} {
		synctest.Test(t, func(t *testing.T) {
			var network memberlist.MockNetwork
			ca, cb := MockConfig(&network, "a"), MockConfig(&network, "b")
			d := &UserDelegate{}
			ca.Delegate, ca.Events = d, d
			cb.Delegate = &UserDelegate{State: []byte("b")}
			Quiet(ca)
			Quiet(cb)
			a, b := Start(t, ca), Start(t, cb)
			d.Take()
			d.SetOn(func(call string) {
				if call == "NotifyJoin friend" {
					time.Sleep(CallersPatience - time.Second)
				}
			})
			d.SetMeta("new")
			Tell(a, Friend)
			synctest.Wait() // a is inside NotifyJoin
			test.call(a, b)
			got := slices.DeleteFunc(d.Take(), func(call string) bool { return strings.HasPrefix(call, "LocalState") })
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
		{"a goroutine further away", func(f func()) { go func() { go f() }() }, 2 * CallersPatience},
	} {
		synctest.Test(t, func(t *testing.T) {
			var network memberlist.MockNetwork
			ca, cb := MockConfig(&network, "a"), MockConfig(&network, "b")
			Quiet(ca)
			Quiet(cb)
			d := &UserDelegate{}
			ca.Delegate, ca.Events = d, d
			cb.Delegate = &UserDelegate{State: []byte("b")}
			a, b := Start(t, ca), Start(t, cb)
			d.Take()
			d.SetOn(func(call string) {
				if call != "NotifyJoin friend" {
					return
				}
				began, joined := time.Now(), make(chan struct{})
				test.run(func() {
					a.Join([]string{Address(b), Address(b), Address(b)})
					close(joined)
				})
				<-joined
				if took := time.Since(began); took > test.most {
					t.Errorf("%s: Join took %v, expected %v at most", test.name, took, test.most)
				}
			})
			Tell(a, Friend)
			time.Sleep(time.Minute)
			got := slices.DeleteFunc(d.Take(), func(call string) bool { return strings.HasPrefix(call, "LocalState") })
			if len(got) != 5 || got[1] != "NotifyJoin b" || got[2] != "MergeRemoteState 62" {
				t.Errorf("%s: the state of b must come after its join: %q", test.name, got)
			}
		})
	}
}

// R78: a callback that blocks delays only other calls of its own queue.
func TestBlockedCallbackStopsNothing(t *testing.T) {
	for _, callback := range []string{"NotifyJoin b", "NotifyMsg 01", "NotifyMsg 02", "MergeRemoteState"} {
		t.Run(callback, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var network memberlist.MockNetwork
				d := &UserDelegate{State: []byte("state")}
				ca := MockConfig(&network, "a")
				d.ListenTo(ca)
				a := Start(t, ca)
				release := make(chan struct{})
				blocked := make(chan struct{})
				d.SetOn(func(got string) {
					if strings.HasPrefix(got, callback) {
						d.SetOn(nil)
						close(blocked)
						<-release
					}
				})
				var peers []*memberlist.Memberlist
				watch := &UserDelegate{State: []byte("other")}
				for i := range 3 {
					c := MockConfig(&network, string(rune('b'+i)))
					if i == 0 {
						c.Delegate = watch
					}
					c.Events = watch
					p := Start(t, c)
					Join(t, p, a)
					peers = append(peers, p)
				}
				peers[0].SendBestEffort(a.LocalNode(), []byte{1})
				peers[0].SendReliable(a.LocalNode(), []byte{2})
				<-blocked
				began := time.Now()
				for time.Since(began) < time.Minute {
					for _, p := range peers {
						if _, err := p.Ping("a", MockAddrOf(a)); err != nil {
							t.Fatalf("after %v: %v", time.Since(began), err)
						}
					}
					time.Sleep(time.Second)
				}
				accuse(peers[1], a, 1)
				time.Sleep(5 * time.Second) // a refutes meanwhile
				for _, p := range peers {
					if n := Find(p, "a"); n == nil || n.State != memberlist.StateAlive {
						t.Errorf("%s sees a as %+v", p.LocalNode().Name, n)
					}
				}
				for _, call := range watch.Take() {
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
		var network memberlist.MockNetwork
		ca, cb := MockConfig(&network, "a"), MockConfig(&network, "b")
		var a *memberlist.Memberlist
		ready := make(chan struct{})
		d := &UserDelegate{}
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
		d.Broadcasts = func(int, int) [][]byte { read(); return nil }
		d.Refuse = func(string) error { read(); return nil }
		d.ListenTo(ca)
		a = Start(t, ca)
		close(ready)
		b := Start(t, cb)
		Join(t, b, a)
		time.Sleep(5 * time.Second)
		synctest.Wait()
		if asked.Load() == 0 {
			t.Error("no query was made")
		}
	})
}

// X11: when a callback blocks, one log line names it and says how long it has run.
func TestBlockedCallbackIsNamedOnce(t *testing.T) {
	testkit.Long(t)
	for callback, want := range map[string]string{
		"NotifyJoin b":         "NotifyJoin about b",
		"NotifyPingComplete b": "NotifyPingComplete about b",
		"NotifyAlive b":        "NotifyAlive about b",
		"NotifyMerge":          "NotifyMerge",
		"NotifyMsg 01":         "NotifyMsg",
		"MergeRemoteState":     "MergeRemoteState",
		"LocalState":           "LocalState",
	} {
		synctest.Test(t, func(t *testing.T) {
			var network memberlist.MockNetwork
			w := &LogLines{}
			d := &UserDelegate{State: []byte("state")}
			c := MockConfig(&network, "a")
			c.Logger.SetOutput(w)
			d.ListenTo(c)
			a := Start(t, c)
			release := make(chan struct{})
			d.SetOn(func(call string) {
				if strings.HasPrefix(call, callback) {
					d.SetOn(nil)
					<-release
				}
			})
			cb := MockConfig(&network, "b")
			cb.Delegate = &UserDelegate{State: []byte("other")}
			b := Start(t, cb)
			go b.Join([]string{Address(a)})
			time.Sleep(time.Second)
			b.SendBestEffort(a.LocalNode(), []byte{1})
			time.Sleep(8 * time.Second)
			if lines := Warnings(w); len(lines) != 0 {
				t.Errorf("%s: too soon: %q", callback, lines)
			}
			time.Sleep(9 * time.Minute)
			if s := a.Status(); s.Blocked != want || s.BlockedFor < 9*time.Minute {
				t.Errorf("%s: the longest call is %q, for %v", callback, s.Blocked, s.BlockedFor)
			}
			lines := Warnings(w)
			if len(lines) != 1 || !strings.HasPrefix(lines[0], "[WARN] memberlist: "+want+" has been running for 1") {
				t.Errorf("%s: after nine minutes: %q", callback, lines)
			}
			time.Sleep(11 * time.Minute)
			close(release)
			synctest.Wait()
			lines = Warnings(w)
			if len(lines) != 3 || !strings.HasPrefix(lines[2], "[INFO] memberlist: "+want+" has returned after 20m") {
				t.Errorf("%s: in the end: %q", callback, lines)
			}
		})
	}
}

// accuse makes m suspect another node, and gossip that.
func accuse(m, suspect *memberlist.Memberlist, incarnation uint32) {
	name := suspect.LocalNode().Name
	Tell(m, wire.Suspect{Incarnation: max(incarnation, IncarnationOf(m, name)), Node: []byte(name), From: []byte(m.LocalNode().Name)})
}
