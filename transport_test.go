// What the library does with a Transport that is not its own, and what such a Transport
// may rely on.

package memberlist

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestPacketsAreGivenAwayForGood(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network MockNetwork
		c := testConfig(&network, "a")
		var mu sync.Mutex
		var kept, same [][]byte
		c.Transport = &hookTransport{c.Transport.(*MockTransport), func(b []byte, _ Address) {
			mu.Lock()
			defer mu.Unlock()
			kept, same = append(kept, b), append(same, bytes.Clone(b))
		}}
		c.SecretKey = make([]byte, 16)
		cb := testConfig(&network, "b")
		cb.SecretKey = c.SecretKey
		a, b := start(t, c), start(t, cb)
		join(t, a, b)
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
	*MockTransport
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

func (t *namesTransport) WriteToAddress(b []byte, a Address) (time.Time, error) {
	if a.Name == "" {
		t.unnamed.Add(1)
	}
	return t.MockTransport.WriteToAddress(b, a)
}

func (t *namesTransport) DialAddressTimeout(a Address, d time.Duration) (net.Conn, error) {
	if a.Name == "" {
		t.unnamed.Add(1)
	}
	return t.MockTransport.DialAddressTimeout(a, d)
}

func TestNodeAwareTransportsAreAlwaysToldTheName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network MockNetwork
		transports := make([]*namesTransport, 4)
		nodes := group(t, &network, len(transports), func(i int, c *Config) {
			transports[i] = &namesTransport{MockTransport: c.Transport.(*MockTransport)}
			c.Transport, c.RequireNodeNames = transports[i], true
		})
		nodes[1].transport.Shutdown() // causes indirect pings and pings over streams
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
			"SendToAddress":  nodes[0].SendToAddress(Address{Addr: nameless.Address()}, nil),
			"Ping":           errOf(nodes[0].Ping("", mockAddrOf(nodes[2]))),
			"Join":           errOf(nodes[0].Join([]string{nameless.Address()})),
		} {
			if !errors.Is(err, ErrNodeNameRequired) || !strings.Contains(err.Error(), text) {
				t.Errorf("%s: %v", what, err)
			}
		}
	})
}

func TestTransportsWithoutNamesWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network MockNetwork
		var nodes []*Memberlist
		for i := range 3 {
			c := testConfig(&network, string(rune('a'+i)))
			c.Transport = struct{ Transport }{c.Transport} // hides the methods that take a name
			nodes = append(nodes, start(t, c))
			if n, err := nodes[i].Join([]string{nodes[0].LocalNode().Address()}); n != 1 || err != nil {
				t.Fatal(n, err)
			}
		}
		time.Sleep(time.Minute)
		for _, m := range nodes {
			if m.NumMembers() != 3 {
				t.Errorf("%s has %d members", m.name, m.NumMembers())
			}
		}
	})
}

func TestTransportsThatMisbehaveAreBorneWith(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, tap := tapConfig("a")
		c.CIDRsAllowed, _ = ParseCIDRs([]string{"0.0.0.0/0"})
		d := &userDelegate{}
		c.Delegate = d
		m := start(t, c)
		silence(m)
		tap.dialed = func(Address, time.Duration) (net.Conn, error) { return nil, nil }
		if _, err := m.Join([]string{"127.0.0.1:1"}); !errors.Is(err, errNoConnection) {
			t.Errorf("neither a connection nor an error: %v", err)
		}
		tap.packets <- nil
		tap.packets <- &Packet{}
		tap.packets <- &Packet{Buf: []byte{}}
		ping := []byte("\x00\x82\xa4Node\xa1a\xa5SeqNo\x01")
		tap.packets <- &Packet{Buf: append([]byte(nil), ping...)} // without From
		tap.packets <- &Packet{Buf: aliveMessage("b", 2)}
		tap.streams <- nil
		tap.packets <- &Packet{Buf: []byte("\x08x"), From: (*net.UDPAddr)(nil)}
		synctest.Wait()
		if calls := d.take(); len(calls) != 1 || m.NumMembers() != 1 {
			t.Errorf("calls %q, members %v", calls, m.Members())
		}
		close(tap.packets)
		close(tap.streams)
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
		c, tap := tapConfig("a")
		c.ProbeInterval = time.Second
		tap.write = func([]byte, Address) error { return fmt.Errorf("wrapped: %w", errors.New("no route")) }
		m := start(t, c)
		tap.packets <- packetOf(aliveMessage("b", 2))
		time.Sleep(3 * time.Second)
		if n := find(m, "b"); n == nil || n.State != StateSuspect {
			t.Errorf("b is %+v", n)
		}
		if _, err := m.Ping("b", &MockAddress{port: 1}); err == nil || !strings.Contains(err.Error(), "no route") {
			t.Error("Ping:", err)
		}
		time.Sleep(time.Minute)
		if m.NumMembers() != 1 {
			t.Errorf("members %v", m.Members())
		}
	})
}
