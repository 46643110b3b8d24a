// From Create to Shutdown: the methods of memberlist.go, what ends them, and what is left
// afterwards.

package memberlist

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/internal/test/testkit"
)

func TestLocalNodeWorksForEver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network MockNetwork
		c := testConfig(&network, "a")
		c.GossipToTheDeadTime = time.Second
		a, b := start(t, c), start(t, testConfig(&network, "b"))
		join(t, a, b)
		a.Leave(0)
		check := func(when string) {
			if n := a.LocalNode(); n == nil || n.Name != "a" || n.State != StateLeft || n.Port == 0 {
				t.Errorf("%s: %+v", when, n)
			}
			if a.NumMembers() != 1 || find(a, "a") != nil {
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

func TestIdleNodeHasFewGoroutines(t *testing.T) {
	testkit.Slow(t)
	c := loopback("a")
	d := &userDelegate{}
	d.listenTo(c)
	m := start(t, c)
	if _, err := m.Join([]string{m.LocalNode().Address()}); err != nil {
		t.Fatal(err)
	}
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	var ours string
	for range 400 {
		if ours = testkit.Goroutines(); strings.Count(ours, "\ngoroutine ")+1 <= 5 {
			return
		}
		<-tick.C
	}
	t.Errorf("more than two goroutines of the transport and three others:\n%s", ours)
}

func TestPingAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network MockNetwork
		ca := testConfig(&network, "a")
		ca.ProbeInterval = 0 // R104
		a, b := start(t, ca), start(t, testConfig(&network, "b"))
		if rtt, err := a.Ping("b", mockAddrOf(b)); err != nil || rtt < 0 {
			t.Error(rtt, err)
		}
		b.Shutdown()
		var silence NoPingResponseError
		if _, err := a.Ping("b", mockAddrOf(b)); !errors.As(err, &silence) || !errors.Is(err, ErrTimeout) || err.Error() != "No response from node b" {
			t.Error(err)
		}
		ctx, cancel := context.WithCancel(context.Background())
		cancel()
		if _, err := a.PingContext(ctx, "b", mockAddrOf(b)); !errors.Is(err, context.Canceled) {
			t.Error(err)
		}
		if _, err := a.Ping("b", nil); err == nil {
			t.Error("a ping to no address")
		}
	})
}

func TestContextsEndWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		// mute returns a node that sends no news, so that its calls wait for ever.
		mute := func() *Memberlist {
			var network MockNetwork
			c := testConfig(&network, "a")
			c.GossipInterval, c.ProbeInterval = 0, 0
			a, b := start(t, c), start(t, testConfig(&network, "b"))
			join(t, a, b)
			b.Shutdown() // because Leave returns when b confirms the goodbye
			return a
		}
		for name, call := range map[string]func(*Memberlist, context.Context) error{
			"UpdateNode": (*Memberlist).UpdateNodeContext,
			"Leave":      (*Memberlist).LeaveContext,
		} {
			ctx, cancel := context.WithCancel(context.Background())
			time.AfterFunc(time.Second, cancel)
			if err := call(mute(), ctx); !isAll(err, context.Canceled, ErrTimeout) {
				t.Errorf("%s cancelled: %v", name, err)
			}
			ctx, cancel = context.WithTimeout(context.Background(), time.Second)
			if err := call(mute(), ctx); !isAll(err, context.DeadlineExceeded, ErrTimeout) {
				t.Errorf("%s at its deadline: %v", name, err)
			}
			cancel()
		}
		a := mute()
		if err := a.UpdateNode(time.Second); fmt.Sprint(err) != "timeout waiting for update broadcast" {
			t.Error(err)
		}
		if err := a.Leave(time.Second); fmt.Sprint(err) != "timeout waiting for leave broadcast" || !isAll(err, ErrTimeout) {
			t.Error(err)
		}
		if err := a.Leave(time.Second); err != nil {
			t.Error("a second call after a timeout:", err)
		}
	})
}

func TestLeaveAndUpdateWaitWithoutLimitUnlessAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network MockNetwork
		c := testConfig(&network, "a")
		c.GossipInterval = time.Minute // the first rounds are a fortieth of this interval apart
		cb := testConfig(&network, "b")
		quiet(cb)
		c.ProbeInterval = 0 // because acks carry news too
		a, b := start(t, c), start(t, cb)
		began := time.Now()
		if err := a.UpdateNode(0); err != nil || time.Since(began) > 0 {
			t.Errorf("alone: %v after %v", err, time.Since(began))
		}
		join(t, a, b)
		if err := a.UpdateNode(0); err != nil || time.Since(began) < 5*time.Second {
			t.Errorf("UpdateNode: %v after %v", err, time.Since(began))
		}
		b.Shutdown() // because Leave returns when b confirms the goodbye
		began = time.Now()
		if err := a.Leave(0); err != nil || time.Since(began) < 5*time.Second {
			t.Errorf("Leave: %v after %v", err, time.Since(began))
		}
		lone := start(t, testConfig(&network, "lone"))
		began = time.Now()
		if err := lone.Leave(0); err != nil || time.Since(began) > 0 {
			t.Errorf("Leave alone: %v after %v", err, time.Since(began))
		}
	})
}

func TestMetadataLimitOfUpdateNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := tapConfig("a")
		d := &userDelegate{meta: []byte("old")}
		c.Delegate = d
		m := start(t, c)
		d.meta = make([]byte, MetaMaxSize+1)
		if err := m.UpdateNode(0); !errors.Is(err, ErrMetaTooLarge) {
			t.Error(err)
		}
		if got := string(m.LocalNode().Meta); got != "old" {
			t.Errorf("metadata is now %q", got)
		}
		d.meta = make([]byte, MetaMaxSize)
		if err := m.UpdateNode(0); err != nil || len(m.LocalNode().Meta) != MetaMaxSize {
			t.Errorf("%v, %d bytes", err, len(m.LocalNode().Meta))
		}
		d.meta[0] = 'x' // the slice belongs to the program again
		if m.LocalNode().Meta[0] == 'x' {
			t.Error("the user's slice was published")
		}
	})
}

func TestUpdateNodeCanBeRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := tapConfig("a")
		d := &userDelegate{}
		d.listenTo(c)
		m := start(t, c)
		no := errors.New("no")
		d.refuse = func(string) error { return no }
		d.meta = []byte("new")
		if err := m.UpdateNode(0); !errors.Is(err, no) || len(m.LocalNode().Meta) > 0 {
			t.Errorf("%v, metadata %q", err, m.LocalNode().Meta)
		}
	})
}

// H17: the node announces the last answer of NodeMeta, even if an older call returns
// later.
func TestConcurrentUpdatesAnnounceTheNewestMetadata(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := tapConfig("a")
		slow := make(chan struct{})
		asked := make(chan struct{}, 1)
		version := byte(1)
		hold := false
		c.Delegate = metaFunc{meta: func() []byte {
			meta := []byte{version}
			if hold {
				hold = false
				asked <- struct{}{}
				<-slow
			}
			return meta
		}}
		m := start(t, c)
		hold = true
		first := make(chan error, 1)
		go func() { first <- m.UpdateNode(0) }()
		<-asked // the first call has read version 1 and waits
		version = 2
		if err := m.UpdateNode(0); err != nil {
			t.Error(err)
		}
		close(slow)
		if err := <-first; err != nil {
			t.Error(err)
		}
		if got := m.LocalNode().Meta; len(got) != 1 || got[0] != 2 {
			t.Errorf("announced %v", got)
		}
	})
}

type metaFunc struct {
	msgFunc
	meta func() []byte
}

func (d metaFunc) NodeMeta(int) []byte { return d.meta() }

// R35 (ml#140, ml#217): after Leave the node is no longer a member, but it still answers.
func TestAfterLeave(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network MockNetwork
		d := &userDelegate{}
		c := testConfig(&network, "a")
		c.Delegate = d
		a, b := start(t, c), start(t, testConfig(&network, "b"))
		join(t, a, b)
		if err := a.Leave(0); err != nil {
			t.Fatal(err)
		}
		if _, err := a.Join([]string{address(b)}); !errors.Is(err, ErrLeft) {
			t.Error("Join:", err)
		}
		if err := a.UpdateNode(0); !errors.Is(err, ErrLeft) {
			t.Error("UpdateNode:", err)
		}
		if err := a.Leave(0); err != nil {
			t.Error("Leave:", err)
		}
		if _, err := b.Ping("a", mockAddrOf(a)); err != nil {
			t.Error("Ping:", err)
		}
		if err := b.SendReliable(a.LocalNode(), []byte{1}); err != nil {
			t.Error("SendReliable:", err)
		}
		time.Sleep(time.Minute)
		if calls := d.take(); !slices.Contains(calls, "NotifyMsg 01") {
			t.Errorf("calls %q", calls)
		}
	})
}

// R36 (mimir#2401, ml#215): a program may exit when Leave returns.
func TestLeaveIsOutWhenItReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network MockNetwork
		nodes := group(t, &network, 10, nil)
		time.Sleep(5 * time.Second)
		gone := nodes[5]
		if err := gone.Leave(0); err != nil {
			t.Fatal(err)
		}
		gone.Shutdown()
		time.Sleep(time.Minute)
		for _, m := range nodes {
			if m != gone && m.NumMembers() != 9 {
				t.Errorf("%s has %d members", m.name, m.NumMembers())
			}
			if why, ok := m.Explain(gone.name); ok && why.State != StateLeft {
				t.Errorf("%s: state %d", m.name, why.State)
			}
		}
	})
}

// The members that receive the goodbye may not know the new member yet.
func TestLeaveRightAfterJoinIsNoFailure(t *testing.T) {
	for _, members := range []int{1, 3, 10} {
		synctest.Test(t, func(t *testing.T) {
			var network MockNetwork
			nodes := group(t, &network, members, nil)
			time.Sleep(5 * time.Second)
			brief := start(t, testConfig(&network, "brief"))
			join(t, brief, nodes[0])
			if err := brief.Leave(0); err != nil {
				t.Fatal(err)
			}
			brief.Shutdown()
			time.Sleep(20 * time.Second)
			for _, m := range nodes {
				if why, known := m.Explain("brief"); known && why.State != StateLeft {
					t.Errorf("%s of %d: state %d", m.name, members, why.State)
				}
			}
		})
	}
}

// Leave returns when another member confirms the goodbye, although other packets still
// wait for the transport, such as gossip to a dead member.
func TestConfirmedLeaveDoesNotWaitForTheTransport(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network MockNetwork
		a := start(t, testConfig(&network, "a"))
		c := testConfig(&network, "b")
		c.Transport = &hookTransport{c.Transport.(*MockTransport), func(_ []byte, to Address) {
			if to.Addr == "10.0.0.9:7946" {
				time.Sleep(2 * time.Second)
			}
		}}
		b := start(t, c)
		join(t, b, a)
		b.feed(alive(*testkit.Alive("dead", 1, 9)), dead("dead", 1))
		time.Sleep(5 * time.Second)
		began := time.Now()
		if err := b.Leave(time.Minute); err != nil || time.Since(began) > time.Second {
			t.Errorf("%v after %v", err, time.Since(began))
		}
		b.Shutdown()
		time.Sleep(5 * time.Minute) // until the transport has sent the other packets
	})
}

func TestShutdownEndsALeaveThatTheTransportHoldsUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, tap := tapConfig("a")
		c.GossipInterval = time.Second
		stuck := make(chan struct{})
		defer close(stuck)
		tap.write = func([]byte, Address) error { <-stuck; return nil }
		m := start(t, c)
		befriend(m)
		left := make(chan error, 1)
		go func() { left <- m.Leave(0) }()
		time.Sleep(time.Minute)
		m.Shutdown()
		synctest.Wait()
		select {
		case <-left:
		default:
			t.Error("Leave still waits")
		}
	})
}

func TestShutdownFreesThePortAtOnce(t *testing.T) {
	c := loopback("a")
	for range 5 {
		m, err := Create(c) // binds the port that the first Create wrote into c
		if err != nil {
			t.Fatal(err)
		}
		if n, err := m.Join([]string{m.LocalNode().Address()}); n != 1 || err != nil {
			t.Error(n, err)
		}
		m.Shutdown()
		if left := testkit.Goroutines(); left != "" {
			t.Fatalf("after Shutdown:\n%s", left)
		}
	}
}

// R82 to R86: Shutdown ends everything in progress, and every call returns.
func TestShutdownWithEverythingInFlight(t *testing.T) {
	testkit.Slow(t)
	synctest.Test(t, func(t *testing.T) {
		c, tap := tapConfig("a")
		c.ProbeInterval, c.PushPullInterval, c.GossipInterval = time.Second, time.Second, 100*time.Millisecond
		d := &userDelegate{state: []byte("state")}
		d.listenTo(c)
		tap.dialed = func(Address, time.Duration) (net.Conn, error) {
			near, far := net.Pipe() // the other end never answers
			t.Cleanup(func() { far.Close() })
			return near, nil
		}
		m := start(t, c)
		release := make(chan struct{})
		d.setOn(func(call string) {
			if strings.HasPrefix(call, "NotifyJoin") || strings.HasPrefix(call, "NotifyMsg") {
				<-release
			}
		})
		for i := range 5 {
			tap.packets <- packetOf(aliveMessage(fmt.Sprint("peer", i), byte(10+i)))
		}
		tap.packets <- packetOf([]byte("\x08one"))
		silent, far := net.Pipe()
		defer silent.Close()
		tap.streams <- far
		joined := make(chan error, 1)
		go func() { joined <- errOf(m.Join([]string{"10.0.0.1:1", "10.0.0.2:1"})) }()
		reliable := make(chan error, 1)
		go func() { reliable <- m.SendReliable(&Node{Name: "x", Addr: net.IPv4(10, 0, 0, 9)}, []byte("hello")) }()
		pinged := make(chan error, 1)
		go func() { pinged <- errOf(m.Ping("x", &MockAddress{port: 9})) }()
		time.Sleep(400 * time.Millisecond)
		left := make(chan error, 1)
		go func() { left <- m.Leave(0) }()
		synctest.Wait()

		began := time.Now()
		m.Shutdown()
		if took := time.Since(began); took > 10*shutdownGrace {
			t.Errorf("Shutdown took %v", took)
		}
		for what, result := range map[string]chan error{"Join": joined, "SendReliable": reliable, "Ping": pinged, "Leave": left} {
			synctest.Wait()
			select {
			case err := <-result:
				if !errors.Is(err, ErrShutdown) {
					t.Errorf("%s: %v", what, err)
				}
			default:
				t.Errorf("%s is still waiting", what)
			}
		}
		calls := len(d.take())
		// Two callbacks still block. No other callback starts after Shutdown has
		// returned.
		if left := testkit.Goroutines(); strings.Count(left, "goroutine ") == 0 || strings.Contains(left, "timerLoop") || strings.Contains(left, "runDial") {
			t.Errorf("after Shutdown:\n%s", left)
		}
		close(release)
		synctest.Wait()
		if left := testkit.Goroutines(); left != "" {
			t.Errorf("in the end:\n%s", left)
		}
		if more := d.take(); len(more) > 0 {
			t.Errorf("after %d calls, once Shutdown had returned: %q", calls, more)
		}
		if !tap.down {
			t.Error("the transport is still up")
		}
	})
}

func TestEverythingFailsCleanlyAfterShutdown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network MockNetwork
		a, b := start(t, testConfig(&network, "a")), start(t, testConfig(&network, "b"))
		join(t, a, b)
		a.Shutdown()
		a.Shutdown()
		peer := b.LocalNode()
		for what, err := range map[string]error{
			"Join":           errOf(a.Join([]string{address(b)})),
			"Leave":          a.Leave(0),
			"UpdateNode":     a.UpdateNode(0),
			"Ping":           errOf(a.Ping("b", mockAddrOf(b))),
			"SendBestEffort": a.SendBestEffort(peer, []byte("x")),
			"SendReliable":   a.SendReliable(peer, []byte("x")),
			"SendToAddress":  a.SendToAddress(peer.FullAddress(), []byte("x")),
			"SendTo":         a.SendTo(mockAddrOf(b), []byte("x")),
		} {
			if !errors.Is(err, ErrShutdown) {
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
	*MockTransport
	dials atomic.Int64
}

func (t *dialCounter) DialAddressTimeout(a Address, timeout time.Duration) (net.Conn, error) {
	t.dials.Add(1)
	return t.MockTransport.DialAddressTimeout(a, timeout)
}

// R84, H26.
func TestPushPullAloneStopsWithShutdown(t *testing.T) {
	testkit.Slow(t)
	synctest.Test(t, func(t *testing.T) {
		var network MockNetwork
		c := testConfig(&network, "a")
		c.ProbeInterval, c.GossipInterval = 0, 0
		c.PushPullInterval = time.Second
		counter := &dialCounter{MockTransport: c.Transport.(*MockTransport)}
		c.Transport = counter
		a, b := start(t, c), start(t, testConfig(&network, "b"))
		join(t, a, b)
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
		if left := testkit.Goroutines(); strings.Count(left, "timerLoop") > 1 {
			t.Errorf("left:\n%s", left)
		}
	})
}

// H39, R82: Shutdown at a random moment of joins, push/pulls, probes, messages and
// leaving. Every call returns, no callback starts afterwards, and no goroutine is left.
func TestShutdownAtEveryPoint(t *testing.T) {
	testkit.Slow(t)
	for seed := range uint64(150) {
		synctest.Test(t, func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 1))
			var network MockNetwork
			d := &userDelegate{state: []byte("state")}
			var over atomic.Bool
			d.setOn(func(call string) {
				if over.Load() {
					t.Errorf("seed %d: %s after Shutdown", seed, call)
				}
			})
			ca := testConfig(&network, "a")
			ca.ProbeInterval, ca.PushPullInterval = 50*time.Millisecond, 70*time.Millisecond
			d.listenTo(ca)
			a, b, c := start(t, ca), start(t, testConfig(&network, "b")), start(t, testConfig(&network, "c"))
			join(t, c, b)
			ends := make(chan error, 4)
			peer := b.LocalNode()
			go func() { ends <- errOf(a.Join([]string{address(b), "127.0.0.1:99"})) }()
			go func() { ends <- a.SendReliable(peer, []byte("hello")) }()
			go func() { ends <- errOf(a.Ping("c", mockAddrOf(c))) }()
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
			if err := <-left; err != nil && !errors.Is(err, ErrShutdown) {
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
