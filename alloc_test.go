// How often the packet path may allocate memory, and how much a node keeps.

package memberlist

import (
	"bytes"
	"fmt"
	"runtime"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/internal/shell/envelope"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
)

// budget fails the test when f allocates more than most times on average.
func budget(t *testing.T, what string, most float64, f func()) {
	t.Helper()
	if testkit.RaceEnabled {
		f() // under the race detector sync.Pool drops items
		return
	}
	if n := testing.AllocsPerRun(500, f); n > most {
		t.Errorf("%s: %v allocations, at most %v", what, n, most)
	}
}

// A packet that changes no member allocates nothing.
func TestPacketBudget(t *testing.T) {
	for _, config := range []struct {
		name string
		set  []func(*Config)
	}{
		{"plain", []func(*Config){uncompressed}},
		{"encrypted", []func(*Config){uncompressed, withKey}},
		{"default", nil},
		{"default, encrypted", []func(*Config){withKey}},
		{"label", []func(*Config){withLabel}},
	} {
		t.Run(config.name, func(t *testing.T) {
			n := newIdle(t, 100, config.set...)
			packet := func(what string, msg []byte) {
				t.Helper()
				p := bytes.Clone(n.sealed(msg))
				budget(t, what, 0, func() { n.handle(p) })
			}
			packet("ping and its ack", n.ping())
			if !n.answered() {
				t.Error("no ack")
			}
			packet("alive that says nothing new", n.alive(7, 1))
			packet("compound of 20 that say nothing new", n.compound())
			packet("ack that nobody waits for", wire.Ack{SeqNo: 1 << 30}.Append(nil))
		})
	}
}

// A new incarnation of a known member is stored and gossiped without an allocation.
func TestChangeBudget(t *testing.T) {
	n := newIdle(t, 100)
	incarnation := uint32(1)
	alive := func() {
		incarnation++
		n.handle(n.alive(7, incarnation))
	}
	makeMessage := testing.AllocsPerRun(100, func() { n.alive(7, incarnation) })
	budget(t, "alive with a higher incarnation", makeMessage, alive)
	if got := n.incarnation(7); got != incarnation {
		t.Errorf("incarnation %d, expected %d", got, incarnation)
	}
}

// A new member costs three allocations: its name, its record and its entry in the table.
// Growing the tables and the blocks of updates adds only a fraction of an allocation.
func TestJoinBudget(t *testing.T) {
	n := newIdle(t, 100)
	next, runs := 1000, 500
	packets := make([][]byte, runs+1) // AllocsPerRun makes one more call first
	for i := range packets {
		packets[i] = bytes.Clone(n.sealed(n.alive(next+i, 1)))
	}
	before := n.m.NumMembers()
	i := 0
	budget(t, "alive of an unknown member", 3, func() {
		n.handle(packets[i])
		i++
	})
	if got := n.m.NumMembers() - before; got != i {
		t.Errorf("%d members more, expected %d", got, i)
	}
}

// A suspicion and its refutation cost seven allocations, among them the suspicion, its
// first accuser and two records.
func TestSuspicionBudget(t *testing.T) {
	n := newIdle(t, 100)
	incarnation := uint32(1)
	messages := func() (suspect, alive []byte) {
		return wire.Suspect{Incarnation: incarnation, Node: idleName(7), From: idleName(8)}.Append(nil), n.alive(7, incarnation+1)
	}
	makeMessages := testing.AllocsPerRun(100, func() { messages() })
	budget(t, "suspect and the alive that refutes it", makeMessages+7, func() {
		suspect, alive := messages()
		n.handle(suspect)
		n.handle(alive)
		incarnation++
	})
	if got := n.incarnation(7); got != incarnation {
		t.Errorf("incarnation %d, expected %d", got, incarnation)
	}
}

// A user message costs one allocation: the copy that waits for NotifyMsg.
func TestUserBudget(t *testing.T) {
	got := make(chan struct{}, 1)
	n := newIdle(t, 10, func(c *Config) { c.Delegate = msgFunc(func([]byte) { got <- struct{}{} }) })
	p := bytes.Clone(n.sealed([]byte("\x08a message")))
	budget(t, "user message", 1, func() {
		n.handle(p)
		<-got
	})
}

// Short plain packets of the program share their allocations, and the text of the address is not
// made again.
func TestSendToAddressBudget(t *testing.T) {
	transport := &lastAddress{Transport: new(MockNetwork).NewTransport("a")}
	c := loopback("a")
	c.Transport, c.EnableCompression = transport, false
	m, to, msg := start(t, c), Address{Addr: "[2001:DB8::1]:7946"}, make([]byte, 100)
	budget(t, "SendToAddress", 0, func() { m.SendToAddress(to, msg) })
	if transport.addr != to.Addr {
		t.Errorf("the transport got the address %q", transport.addr)
	}
	c, transport = loopback("b"), &lastAddress{Transport: new(MockNetwork).NewTransport("b")}
	c.Transport, c.EnableCompression = transport, false
	withKey(c)
	if err := start(t, c).SendToAddress(to, msg); err != nil || bytes.Contains(transport.packet, msg) {
		t.Errorf("with a key the packet is %x, %v", transport.packet, err)
	}
}

type lastAddress struct {
	Transport
	addr   string
	packet []byte
}

func (t *lastAddress) WriteTo(b []byte, addr string) (time.Time, error) {
	t.addr, t.packet = addr, b
	return time.Time{}, nil
}

// A push/pull that says nothing new allocates buffers, but nothing for each member.
func TestPushPullBudget(t *testing.T) {
	n := newIdle(t, 2000)
	message := n.m.pushPull.LocalMessage(false, false, nil).AppendTo(nil)
	budget(t, "a push/pull of 2,000 known members", 150, func() {
		r, remote := readPushPull(t, n.m, message)
		n.m.pushPull.LocalMessage(false, false, nil).AppendTo(nil)
		n.m.pushPull.Merge(remote)
		r.Release()
	})
}

// The list of members grows once for each push/pull, by as many members as are new.
func TestMergeMakesRoomOnce(t *testing.T) {
	n := newIdle(t, 1)
	for _, table := range []struct{ from, to, members int }{
		{1, 5_000, 5_000},       // all are new
		{2_500, 5_000, 5_000},   // none is new
		{3_000, 9_000, 9_000},   // two thirds are new
		{9_000, 20_000, 20_000}, // all are new
	} {
		n.meet(t, table.from, table.to)
		if got := n.m.NumMembers(); got != table.members {
			t.Fatalf("%d members, want %d", got, table.members)
		}
		most := table.members + table.members/32 + 64
		if room := n.m.inbox.Room(); room > most {
			t.Errorf("room for %d members, %d are there", room, table.members)
		}
	}
}

// A round of gossip over UDP allocates nothing.
func TestGossipBudget(t *testing.T) {
	gossiping := func(c *Config) { c.GossipInterval, c.RetransmitMult = time.Hour, 1<<20 }
	for _, config := range []struct {
		name string
		set  func(*Config)
	}{
		{"plain", uncompressed},
		{"encrypted", withKey},
		{"default", func(*Config) {}},
	} {
		t.Run(config.name, func(t *testing.T) {
			n := newIdle(t, 100, gossiping, config.set)
			for i := 1; i < 100; i++ {
				n.handle(n.sealed(n.alive(i, 2)))
			}
			budget(t, "a round", 0, func() {
				n.m.driver.Step(func(s *core.Core, _ time.Time) { s.Expire(s.NextDeadline()) })
			})
			if !n.answered() {
				t.Error("no gossip was sent")
			}
		})
	}
}

// A packet for a custom transport is one allocation of exactly its length, because the
// transport may keep it.
func TestFrameTakesNoMoreThanItNeeds(t *testing.T) {
	for _, config := range []struct {
		name string
		set  []func(*Config)
	}{
		{"plain", []func(*Config){uncompressed}},
		{"encrypted", []func(*Config){uncompressed, withKey}},
		{"label", []func(*Config){uncompressed, withLabel}},
		{"encrypted with a label", []func(*Config){uncompressed, withKey, withLabel}},
	} {
		n := newIdle(t, 1, config.set...)
		for _, parts := range [][][]byte{{[]byte("one")}, {[]byte("one"), []byte("of"), []byte("three")}} {
			for _, checksum := range []bool{false, true} {
				b, _, err := n.m.codec.WrapPacket(new(envelope.Buffers), nil, parts, &swim.Datagram{Checksum: checksum})
				if err != nil {
					t.Fatal(err)
				}
				if cap(b) != len(b) {
					t.Errorf("%s, %d parts, checksum %v: %d bytes for %d", config.name, len(parts), checksum, cap(b), len(b))
				}
			}
		}
	}
}

// X48: a node that has lived in a cluster keeps little besides its members. After ten minutes its log of probes is full.
func TestRunningNodeKeepsLittle(t *testing.T) {
	testkit.Long(t)
	if testkit.RaceEnabled {
		t.Skip("the race detector changes what a node keeps")
	}
	const nodes = 64
	const most = 40_000 // far above the need, so that only an accident fails
	// The runtime never frees the record of a goroutine. With too few spare ones, a burst of timers would count as memory of the nodes.
	synctest.Test(t, func(*testing.T) {
		for range 16 * nodes {
			go time.Sleep(time.Second)
		}
		time.Sleep(time.Minute)
	})
	for _, test := range []struct {
		size int
		age  time.Duration
	}{
		{64, 2 * time.Minute},
		{8, 12 * time.Minute},
	} {
		synctest.Test(t, func(t *testing.T) {
			var network MockNetwork
			configs := make([]*Config, nodes)
			for i := range configs {
				configs[i] = testConfig(&network, fmt.Sprintf("node-%02d", i)) // the network's memory is not measured
			}
			before := heapInUse()
			for cluster := range slices.Chunk(configs, test.size) {
				first := start(t, cluster[0])
				for _, c := range cluster[1:] {
					join(t, start(t, c), first)
				}
			}
			time.Sleep(test.age)
			synctest.Wait()
			each := (heapInUse() - before) / nodes
			t.Logf("after %v among %d, a node keeps %d bytes", test.age, test.size, each)
			if each > most {
				t.Errorf("%d bytes are more than the limit of %d", each, most)
			}
		})
	}
}

// heapInUse returns the size of what is reachable.
func heapInUse() int64 {
	for range 3 {
		runtime.GC()
	}
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}
