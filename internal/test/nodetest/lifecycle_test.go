// From Create to Shutdown: the methods of memberlist.go, what ends them, and what is left
// afterwards.

package nodetest

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"net"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/shell/driver"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

func TestLocalNodeWorksForEver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network memberlist.MockNetwork
		c := MockConfig(&network, "a")
		c.GossipToTheDeadTime = time.Second
		a, b := Start(t, c), Start(t, MockConfig(&network, "b"))
		Join(t, a, b)
		a.Leave(0)
		check := func(when string) {
			if n := a.LocalNode(); n == nil {
				t.Errorf("%s: LocalNode() = nil, want the node", when)
			} else if n.Name != "a" || n.State != memberlist.StateLeft || n.Port == 0 {
				t.Errorf("%s: LocalNode() has the name %q, state %v and port %d; want a, left and a port", when, n.Name, n.State, n.Port)
			}
			if a.NumMembers() != 1 || Find(a, "a") != nil {
				t.Errorf("%s: members %v", when, a.Members())
			}
		}
		check("after Leave")
		time.Sleep(time.Minute)
		check("a minute later")
		a.Shutdown()
		check("after Shutdown")
	})
}

func TestPingAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network memberlist.MockNetwork
		ca := MockConfig(&network, "a")
		ca.ProbeInterval = 0 // R104
		a, b := Start(t, ca), Start(t, MockConfig(&network, "b"))
		if rtt, err := a.Ping("b", MockAddrOf(b)); err != nil || rtt < 0 {
			t.Error(rtt, err)
		}
		b.Shutdown()
		var silence memberlist.NoPingResponseError
		if _, err := a.Ping("b", MockAddrOf(b)); !errors.As(err, &silence) || !errors.Is(err, memberlist.ErrTimeout) || err.Error() != "No response from node b" {
			t.Error(err)
		}
		ctx, cancel := context.WithCancel(context.Background())
		cancel()
		if _, err := a.PingContext(ctx, "b", MockAddrOf(b)); !errors.Is(err, context.Canceled) {
			t.Error(err)
		}
		if _, err := a.Ping("b", nil); err == nil {
			t.Error("a ping to no address")
		}
	})
}

func TestContextsEndWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		// mute returns a node that sends no updates, so that its calls wait for ever.
		mute := func() *memberlist.Memberlist {
			var network memberlist.MockNetwork
			c := MockConfig(&network, "a")
			c.GossipInterval, c.ProbeInterval = 0, 0
			a, b := Start(t, c), Start(t, MockConfig(&network, "b"))
			Join(t, a, b)
			b.Shutdown() // because Leave returns when b confirms the leave message
			return a
		}
		for name, call := range map[string]func(*memberlist.Memberlist, context.Context) error{
			"UpdateNode": (*memberlist.Memberlist).UpdateNodeContext,
			"Leave":      (*memberlist.Memberlist).LeaveContext,
		} {
			ctx, cancel := context.WithCancel(context.Background())
			time.AfterFunc(time.Second, cancel)
			if err := call(mute(), ctx); !isAll(err, context.Canceled, memberlist.ErrTimeout) {
				t.Errorf("%s cancelled: %v", name, err)
			}
			ctx, cancel = context.WithTimeout(context.Background(), time.Second)
			if err := call(mute(), ctx); !isAll(err, context.DeadlineExceeded, memberlist.ErrTimeout) {
				t.Errorf("%s at its deadline: %v", name, err)
			}
			cancel()
		}
		a := mute()
		if err := a.UpdateNode(time.Second); fmt.Sprint(err) != "timeout waiting for update broadcast" {
			t.Error(err)
		}
		if err := a.Leave(time.Second); fmt.Sprint(err) != "timeout waiting for leave broadcast" || !isAll(err, memberlist.ErrTimeout) {
			t.Error(err)
		}
		if err := a.Leave(time.Second); err != nil {
			t.Error("a second call after a timeout:", err)
		}
	})
}

func TestLeaveAndUpdateWaitWithoutLimitUnlessAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network memberlist.MockNetwork
		c := MockConfig(&network, "a")
		c.GossipInterval = time.Minute // the first rounds are a fortieth of this interval apart
		cb := MockConfig(&network, "b")
		Quiet(cb)
		c.ProbeInterval = 0 // because acks carry updates too
		a, b := Start(t, c), Start(t, cb)
		began := time.Now()
		if err := a.UpdateNode(0); err != nil || time.Since(began) > 0 {
			t.Errorf("alone: %v after %v", err, time.Since(began))
		}
		Join(t, a, b)
		if err := a.UpdateNode(0); err != nil || time.Since(began) < 5*time.Second {
			t.Errorf("UpdateNode: %v after %v", err, time.Since(began))
		}
		b.Shutdown() // because Leave returns when b confirms the leave message
		began = time.Now()
		if err := a.Leave(0); err != nil || time.Since(began) < 5*time.Second {
			t.Errorf("Leave: %v after %v", err, time.Since(began))
		}
		lone := Start(t, MockConfig(&network, "lone"))
		began = time.Now()
		if err := lone.Leave(0); err != nil || time.Since(began) > 0 {
			t.Errorf("Leave alone: %v after %v", err, time.Since(began))
		}
	})
}

// R35 (ml#140, ml#217): after Leave the node is no longer a member, but it still answers.
func TestAfterLeave(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network memberlist.MockNetwork
		d := &UserDelegate{}
		c := MockConfig(&network, "a")
		c.Delegate = d
		a, b := Start(t, c), Start(t, MockConfig(&network, "b"))
		Join(t, a, b)
		if err := a.Leave(0); err != nil {
			t.Fatal(err)
		}
		if _, err := a.Join([]string{Address(b)}); !errors.Is(err, memberlist.ErrLeft) {
			t.Error("Join:", err)
		}
		if err := a.UpdateNode(0); !errors.Is(err, memberlist.ErrLeft) {
			t.Error("UpdateNode:", err)
		}
		if err := a.Leave(0); err != nil {
			t.Error("Leave:", err)
		}
		if _, err := b.Ping("a", MockAddrOf(a)); err != nil {
			t.Error("Ping:", err)
		}
		if err := b.SendReliable(a.LocalNode(), []byte{1}); err != nil {
			t.Error("SendReliable:", err)
		}
		time.Sleep(time.Minute)
		if calls := d.Take(); !slices.Contains(calls, "NotifyMsg 01") {
			t.Errorf("calls %q", calls)
		}
	})
}

// R36 (mimir#2401, ml#215): a program may exit when Leave returns.
func TestLeaveIsOutWhenItReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network memberlist.MockNetwork
		nodes := Group(t, &network, 10, nil)
		time.Sleep(5 * time.Second)
		gone := nodes[5]
		if err := gone.Leave(0); err != nil {
			t.Fatal(err)
		}
		gone.Shutdown()
		time.Sleep(time.Minute)
		for _, m := range nodes {
			if m != gone && m.NumMembers() != 9 {
				t.Errorf("%s has %d members", m.LocalNode().Name, m.NumMembers())
			}
			if why, ok := m.Explain(gone.LocalNode().Name); ok && why.State != memberlist.StateLeft {
				t.Errorf("%s: state %d", m.LocalNode().Name, why.State)
			}
		}
	})
}

// The members that receive the leave message may not know the new member yet.
func TestLeaveRightAfterJoinIsNoFailure(t *testing.T) {
	for _, members := range []int{1, 3, 10} {
		synctest.Test(t, func(t *testing.T) {
			var network memberlist.MockNetwork
			nodes := Group(t, &network, members, nil)
			time.Sleep(5 * time.Second)
			brief := Start(t, MockConfig(&network, "brief"))
			Join(t, brief, nodes[0])
			if err := brief.Leave(0); err != nil {
				t.Fatal(err)
			}
			brief.Shutdown()
			time.Sleep(20 * time.Second)
			for _, m := range nodes {
				if why, known := m.Explain("brief"); known && why.State != memberlist.StateLeft {
					t.Errorf("%s of %d: state %d", m.LocalNode().Name, members, why.State)
				}
			}
		})
	}
}

// Leave returns when another member confirms the leave message, although other packets still
// wait for the transport, such as gossip to a dead member.
func TestConfirmedLeaveDoesNotWaitForTheTransport(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network memberlist.MockNetwork
		a := Start(t, MockConfig(&network, "a"))
		c := MockConfig(&network, "b")
		c.Transport = &HookTransport{c.Transport.(*memberlist.MockTransport), func(_ []byte, to memberlist.Address) {
			if to.Addr == "10.0.0.9:7946" {
				time.Sleep(2 * time.Second)
			}
		}}
		b := Start(t, c)
		Join(t, b, a)
		Tell(b, testkit.Alive("dead", 1, 9), dead("dead", 1))
		time.Sleep(5 * time.Second)
		began := time.Now()
		if err := b.Leave(time.Minute); err != nil || time.Since(began) > time.Second {
			t.Errorf("%v after %v", err, time.Since(began))
		}
		b.Shutdown()
		time.Sleep(5 * time.Minute) // until the transport has sent the other packets
	})
}

func TestEverythingFailsCleanlyAfterShutdown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network memberlist.MockNetwork
		a, b := Start(t, MockConfig(&network, "a")), Start(t, MockConfig(&network, "b"))
		Join(t, a, b)
		a.Shutdown()
		a.Shutdown()
		peer := b.LocalNode()
		for what, err := range map[string]error{
			"Join":           ErrOf(a.Join([]string{Address(b)})),
			"Leave":          a.Leave(0),
			"UpdateNode":     a.UpdateNode(0),
			"Ping":           ErrOf(a.Ping("b", MockAddrOf(b))),
			"SendBestEffort": a.SendBestEffort(peer, []byte("x")),
			"SendReliable":   a.SendReliable(peer, []byte("x")),
			"SendToAddress":  a.SendToAddress(peer.FullAddress(), []byte("x")),
			//lint:ignore SA1019 the deprecated methods must work too
			"SendTo": a.SendTo(MockAddrOf(b), []byte("x")),
		} {
			if !errors.Is(err, memberlist.ErrShutdown) {
				t.Errorf("%s: %v", what, err)
			}
		}
		if a.LocalNode().Name != "a" || a.NumMembers() != len(a.Members()) {
			t.Error("the getters are broken")
		}
	})
}

// dialCounter counts dials, also those that fail.
type dialCounter struct {
	*memberlist.MockTransport
	dials atomic.Int64
}

func (t *dialCounter) DialAddressTimeout(a memberlist.Address, timeout time.Duration) (net.Conn, error) {
	t.dials.Add(1)
	return t.MockTransport.DialAddressTimeout(a, timeout)
}

// R84, H26.
func TestPushPullAloneStopsWithShutdown(t *testing.T) {
	testkit.Slow(t)
	synctest.Test(t, func(t *testing.T) {
		var network memberlist.MockNetwork
		c := MockConfig(&network, "a")
		c.ProbeInterval, c.GossipInterval = 0, 0
		c.PushPullInterval = time.Second
		counter := &dialCounter{MockTransport: c.Transport.(*memberlist.MockTransport)}
		c.Transport = counter
		a, b := Start(t, c), Start(t, MockConfig(&network, "b"))
		Join(t, a, b)
		counter.dials.Store(0)
		time.Sleep(10 * time.Second)
		a.Shutdown()
		if n := counter.dials.Swap(0); n < 5 {
			t.Errorf("%d dials in the ten seconds before Shutdown, want about 10", n)
		}
		time.Sleep(10 * time.Second)
		if n := counter.dials.Load(); n != 0 {
			t.Errorf("%d dials after Shutdown", n)
		}
		if left := testkit.Goroutines(); CallsIn(left, (*driver.Driver).Run) != 1 { // that of b
			t.Errorf("left:\n%s", left)
		}
	})
}

// H39, R82: Shutdown at a random moment of joins, push/pulls, probes, messages and
// leaving. Every call returns, no callback starts afterwards, and no goroutine is left.
func TestShutdownAtEveryPoint(t *testing.T) {
	testkit.Slow(t)
	for seed := range testkit.SampleUnlessRace[uint64](t, 150, 30) {
		synctest.Test(t, func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 1))
			var network memberlist.MockNetwork
			d := &UserDelegate{State: []byte("state")}
			var over atomic.Bool
			d.SetOn(func(call string) {
				if over.Load() {
					t.Errorf("seed %d: %s after Shutdown", seed, call)
				}
			})
			ca := MockConfig(&network, "a")
			ca.ProbeInterval, ca.PushPullInterval = 50*time.Millisecond, 70*time.Millisecond
			d.ListenTo(ca)
			a, b, c := Start(t, ca), Start(t, MockConfig(&network, "b")), Start(t, MockConfig(&network, "c"))
			Join(t, c, b)
			ends := make(chan error, 4)
			peer := b.LocalNode()
			go func() { ends <- ErrOf(a.Join([]string{Address(b), "127.0.0.1:99"})) }()
			go func() { ends <- a.SendReliable(peer, []byte("hello")) }()
			go func() { ends <- ErrOf(a.Ping("c", MockAddrOf(c))) }()
			go func() { _ = b.SendBestEffort(a.LocalNode(), []byte("gossip")); ends <- nil }()
			if rng.IntN(2) == 0 {
				time.Sleep(time.Duration(rng.Int64N(int64(200 * time.Millisecond))))
			} else {
				for range rng.IntN(50) {
					runtime.Gosched()
				}
			}
			left := make(chan error, 1)
			if rng.IntN(2) == 0 {
				go func() { left <- a.Leave(0) }()
				time.Sleep(time.Duration(rng.Int64N(int64(3 * time.Millisecond))))
			} else {
				left <- nil
			}
			a.Shutdown()
			over.Store(true)
			for range cap(ends) {
				<-ends
			}
			if err := <-left; err != nil && !errors.Is(err, memberlist.ErrShutdown) {
				t.Errorf("seed %d: Leave: %v", seed, err)
			}
			time.Sleep(5 * time.Second)
			b.Shutdown()
			c.Shutdown()
			synctest.Wait()
			if left := testkit.Goroutines(); left != "" {
				t.Fatalf("seed %d: left:\n%s", seed, left)
			}
		})
	}
}

// The protocol multiplies durations and numbers. A product that overflows is a deadline
// in the past, which would keep the node in a loop that holds its lock.
func TestNoNumberIsTooLarge(t *testing.T) {
	testkit.Long(t)
	testkit.Heavy(t)
	fields := reflect.TypeFor[memberlist.Config]()
	for _, f := range reflect.VisibleFields(fields) {
		largest := int64(math.MaxInt64)
		switch f.Type {
		case reflect.TypeFor[time.Duration]():
		case reflect.TypeFor[int]():
			largest = math.MaxInt
			if strings.HasSuffix(f.Name, "Port") {
				continue
			}
		default:
			continue
		}
		t.Run(f.Name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				network, w := new(memberlist.MockNetwork), new(LogLines)
				c := MockConfig(network, "a")
				c.Logger.SetOutput(w)
				reflect.ValueOf(c).Elem().FieldByIndex(f.Index).SetInt(largest)
				a := Start(t, c)
				const others = 40 // PushPullInterval is multiplied beyond 32 members
				var b *memberlist.Memberlist
				for i := range others {
					b = Start(t, MockConfig(network, fmt.Sprint("b", i)))
					Join(t, b, a)
				}
				time.Sleep(20 * time.Second)
				b.Shutdown()
				time.Sleep(time.Minute)
				want := others
				if f.Name == "ProbeTimeout" {
					want++ // b stays, because a's final probe of it never times out
				}
				if n := a.NumMembers(); n != want {
					t.Errorf("%d members, want %d", n, want)
				}
				if strings.Contains(w.Text(), "did not run") {
					t.Error("the node logs that it did not run: a deadline has overflowed")
				}
			})
		})
	}
}

func TestRefusedNodeWorksWithoutBeingAMember(t *testing.T) {
	var admits atomic.Bool
	refusals := map[string]func(c *memberlist.Config, d *UserDelegate){
		"by the AliveDelegate": func(c *memberlist.Config, d *UserDelegate) {
			d.Refuse = func(call string) error {
				if call == "NotifyAlive a" && !admits.Load() {
					return errors.New("not you")
				}
				return nil
			}
		},
		"by CIDRsAllowed": func(c *memberlist.Config, d *UserDelegate) {
			c.CIDRsAllowed, _ = memberlist.ParseCIDRs([]string{"10.0.0.0/8"})
		},
	}
	for name, refuse := range refusals {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var network memberlist.MockNetwork
				d := &UserDelegate{}
				c := MockConfig(&network, "a")
				d.ListenTo(c)
				refuse(c, d)
				a, b := Start(t, c), Start(t, MockConfig(&network, "b"))
				if a.NumMembers() != 0 || len(a.Members()) != 0 {
					t.Errorf("members: %v", a.Members())
				}
				for _, call := range d.Take() {
					if strings.HasPrefix(call, "NotifyJoin") {
						t.Errorf("got the call %q, want no NotifyJoin for a refused node", call)
					}
				}
				if n := a.LocalNode(); n == nil || n.Name != "a" || n.Port == 0 {
					t.Errorf("LocalNode: %+v", n)
				}
				Join(t, a, b)
				time.Sleep(time.Minute)
				if b.NumMembers() != 1 {
					t.Errorf("b has %d members", b.NumMembers())
				}
				// X17: an alive message with the name of the refused node does not change LocalNode.
				self := a.LocalNode()
				admits.Store(true) // so that no refusal keeps the message from the protocol
				Deliver(a, &memberlist.Packet{Buf: testkit.Alive("a", 7, 66).Append(nil), From: &net.UDPAddr{IP: net.IPv4(10, 0, 0, 66), Port: 7946}, Timestamp: time.Now()})
				admits.Store(false)
				if got := a.LocalNode(); got != self {
					t.Errorf("LocalNode has become %+v", got)
				}
				if err := a.UpdateNode(0); !errors.Is(err, memberlist.ErrNotMember) {
					t.Error("UpdateNode:", err)
				}
				if err := a.Leave(0); !errors.Is(err, memberlist.ErrNotMember) {
					t.Error("Leave:", err)
				}
			})
		})
	}
}
