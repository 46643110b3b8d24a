// What the library does with a Transport that is not its own, and what such a Transport
// may rely on.

package nodetest

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

func TestPacketsAreGivenAwayForGood(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network memberlist.MockNetwork
		c := MockConfig(&network, "a")
		var mu sync.Mutex
		var kept, same [][]byte
		c.Transport = &HookTransport{c.Transport.(*memberlist.MockTransport), func(b []byte, _ memberlist.Address) {
			mu.Lock()
			defer mu.Unlock()
			kept, same = append(kept, b), append(same, bytes.Clone(b))
		}}
		c.SecretKey = make([]byte, 16)
		cb := MockConfig(&network, "b")
		cb.SecretKey = c.SecretKey
		a, b := Start(t, c), Start(t, cb)
		Join(t, a, b)
		for range 20 {
			a.SendBestEffort(b.LocalNode(), []byte("message"))
			time.Sleep(time.Second)
		}
		mu.Lock()
		defer mu.Unlock()
		if len(kept) < 40 {
			t.Errorf("only %d packets", len(kept))
		}
		for i := range kept {
			if !bytes.Equal(kept[i], same[i]) {
				t.Fatalf("packet %d was modified after it was given away", i)
			}
		}
	})
}

// namesTransport counts packets and streams without a name. Its methods that take
// no name fail.
type namesTransport struct {
	*memberlist.MockTransport
	unnamed atomic.Int32
}

func (t *namesTransport) WriteTo([]byte, string) (time.Time, error) {
	t.unnamed.Add(1)
	return time.Time{}, errors.New("WriteTo")
}

func (t *namesTransport) DialTimeout(string, time.Duration) (net.Conn, error) {
	t.unnamed.Add(1)
	return nil, errors.New("DialTimeout")
}

func (t *namesTransport) WriteToAddress(b []byte, a memberlist.Address) (time.Time, error) {
	if a.Name == "" {
		t.unnamed.Add(1)
	}
	return t.MockTransport.WriteToAddress(b, a)
}

func (t *namesTransport) DialAddressTimeout(a memberlist.Address, d time.Duration) (net.Conn, error) {
	if a.Name == "" {
		t.unnamed.Add(1)
	}
	return t.MockTransport.DialAddressTimeout(a, d)
}

func TestNodeAwareTransportsAreAlwaysToldTheName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network memberlist.MockNetwork
		transports := make([]*namesTransport, 4)
		nodes := Group(t, &network, len(transports), func(i int, c *memberlist.Config) {
			transports[i] = &namesTransport{MockTransport: c.Transport.(*memberlist.MockTransport)}
			c.Transport, c.RequireNodeNames = transports[i], true
		})
		transports[1].Shutdown() // causes indirect pings and pings over streams
		time.Sleep(time.Minute)
		if nodes[0].NumMembers() != 3 {
			t.Errorf("%d members", nodes[0].NumMembers())
		}
		for i, nt := range transports {
			if n := nt.unnamed.Load(); n > 0 {
				t.Errorf("node %d: %d packets or streams without a name", i, n)
			}
		}
		const text = "memberlist: node names are required by configuration but one was not provided"
		nameless := *nodes[2].LocalNode()
		nameless.Name = ""
		for what, err := range map[string]error{
			"SendBestEffort": nodes[0].SendBestEffort(&nameless, nil),
			"SendReliable":   nodes[0].SendReliable(&nameless, []byte{1}),
			"SendToAddress":  nodes[0].SendToAddress(memberlist.Address{Addr: nameless.Address()}, nil),
			"Ping":           ErrOf(nodes[0].Ping("", MockAddrOf(nodes[2]))),
			"Join":           ErrOf(nodes[0].Join([]string{nameless.Address()})),
		} {
			if !errors.Is(err, memberlist.ErrNodeNameRequired) || !strings.Contains(err.Error(), text) {
				t.Errorf("%s: %v", what, err)
			}
		}
	})
}

func TestTransportsWithoutNamesWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network memberlist.MockNetwork
		var nodes []*memberlist.Memberlist
		for i := range 3 {
			c := MockConfig(&network, string(rune('a'+i)))
			c.Transport = struct{ memberlist.Transport }{c.Transport} // hides the methods that take a name
			nodes = append(nodes, Start(t, c))
			if n, err := nodes[i].Join([]string{nodes[0].LocalNode().Address()}); n != 1 || err != nil {
				t.Fatal(n, err)
			}
		}
		time.Sleep(time.Minute)
		for _, m := range nodes {
			if m.NumMembers() != 3 {
				t.Errorf("%s has %d members", m.LocalNode().Name, m.NumMembers())
			}
		}
	})
}

func TestTransportsThatMisbehaveAreBorneWith(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, tap := TapConfig("a")
		c.CIDRsAllowed, _ = memberlist.ParseCIDRs([]string{"0.0.0.0/0"})
		d := &UserDelegate{}
		c.Delegate = d
		m := Start(t, c)
		tap.Dialed = func(memberlist.Address, time.Duration) (net.Conn, error) { return nil, nil }
		if _, err := m.Join([]string{"127.0.0.1:1"}); !strings.Contains(ErrorText(err), "the transport returned neither a connection nor an error") {
			t.Errorf("neither a connection nor an error: %v", err)
		}
		tap.Packets <- nil
		tap.Packets <- &memberlist.Packet{}
		tap.Packets <- &memberlist.Packet{Buf: []byte{}}
		ping := []byte("\x00\x82\xa4Node\xa1a\xa5SeqNo\x01")
		tap.Packets <- &memberlist.Packet{Buf: append([]byte(nil), ping...)} // without From
		tap.Packets <- &memberlist.Packet{Buf: AliveMessage("b", 2)}
		tap.Streams <- nil
		tap.Packets <- &memberlist.Packet{Buf: []byte("\x08x"), From: (*net.UDPAddr)(nil)}
		synctest.Wait()
		if calls := d.Take(); len(calls) != 1 || m.NumMembers() != 1 {
			t.Errorf("calls %q, members %v", calls, m.Members())
		}
		close(tap.Packets)
		close(tap.Streams)
		synctest.Wait()
		if err := m.UpdateNode(0); err != nil {
			t.Error(err)
		}
		m.Shutdown()
	})
}

// R22: an error of WriteTo is a failed probe, whatever its type.
func TestFailedWritesMakeThePeerSuspect(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, tap := TapConfig("a")
		c.ProbeInterval = time.Second
		tap.Write = func([]byte, memberlist.Address) error { return fmt.Errorf("wrapped: %w", errors.New("no route")) }
		m := Start(t, c)
		tap.Packets <- PacketOf(AliveMessage("b", 2))
		time.Sleep(3 * time.Second)
		if n := Find(m, "b"); n == nil || n.State != memberlist.StateSuspect {
			t.Errorf("b is %+v", n)
		}
		if _, err := m.Ping("b", FriendAddr); err == nil || !strings.Contains(err.Error(), "no route") {
			t.Error("Ping:", err)
		}
		time.Sleep(time.Minute)
		if m.NumMembers() != 1 {
			t.Errorf("members %v", m.Members())
		}
	})
}

func TestSkipInboundLabelCheckAcceptsAnyLabelOrNone(t *testing.T) {
	for _, key := range [][]byte{nil, make([]byte, 16)} {
		synctest.Test(t, func(t *testing.T) {
			var network memberlist.MockNetwork
			labels := []string{"blue", "", "green", "blue"}
			users := make([]*UserDelegate, len(labels))
			nodes := Group(t, &network, len(labels), func(i int, c *memberlist.Config) {
				users[i] = new(UserDelegate)
				c.Delegate, c.Label, c.SecretKey, c.SkipInboundLabelCheck = users[i], labels[i], key, true
			})
			time.Sleep(time.Minute)
			for i, to := range nodes {
				users[i].Take()
				var want []string
				for _, from := range nodes {
					want = append(want, fmt.Sprintf("NotifyMsg %x", from.LocalNode().Name+" packet"), fmt.Sprintf("NotifyMsg %x", from.LocalNode().Name+" stream"))
					if err := from.SendBestEffort(to.LocalNode(), []byte(from.LocalNode().Name+" packet")); err != nil {
						t.Error(err)
					}
					if err := from.SendReliable(to.LocalNode(), []byte(from.LocalNode().Name+" stream")); err != nil {
						t.Error(err)
					}
				}
				synctest.Wait()
				got := slices.DeleteFunc(users[i].Take(), func(call string) bool { return !strings.HasPrefix(call, "NotifyMsg") })
				slices.Sort(got)
				slices.Sort(want)
				if !slices.Equal(got, want) {
					t.Errorf("key %x: %s, with label %q, got %q, want %q", key, to.LocalNode().Name, labels[i], got, want)
				}
				if to.NumMembers() != len(nodes) || to.GetHealthScore() != 0 {
					t.Errorf("key %x: %s has %d members and a health score of %d", key, to.LocalNode().Name, to.NumMembers(), to.GetHealthScore())
				}
			}
		})
	}
}

// Two clusters share a host. A member of the first cluster stops, and a node of the second gets its
// port. The first cluster still gossips to that port.
func TestClustersOnOneHostStayApartWhenAPortIsReused(t *testing.T) {
	a, b, other := Start(t, Loopback("a")), Start(t, Loopback("b")), Start(t, Loopback("x"))
	Join(t, b, a)
	testkit.Await(t, "b to join", time.Millisecond, time.Minute, func() (any, bool) { return a.Members(), a.NumMembers() == 2 })
	c := Loopback("y")
	c.BindPort = int(b.LocalNode().Port)
	b.Shutdown()
	successor := Start(t, c)
	Join(t, successor, other)
	if err := a.UpdateNode(time.Minute); err != nil {
		t.Fatal(err)
	}
	// The ack shows that the successor has read the gossip.
	testkit.Await(t, "an ack", time.Millisecond, time.Minute, func() (any, bool) {
		_, err := a.Ping("y", &net.UDPAddr{IP: successor.LocalNode().Addr, Port: c.BindPort})
		return err, err == nil
	})
	if Find(successor, "a") != nil {
		t.Errorf("the members of the second cluster are %v", successor.Members())
	}
}
