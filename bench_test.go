// Benchmarks of the packet path, of reading members and of merging a table, and the node
// that they and alloc_test.go measure.

package memberlist

import (
	"bytes"
	"fmt"
	"net"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/seal"
	"github.com/swimguard/memberlist/internal/shell/driver"
	"github.com/swimguard/memberlist/internal/shell/envelope"
	"github.com/swimguard/memberlist/internal/shell/packet"
	"github.com/swimguard/memberlist/internal/swim/core"
	"github.com/swimguard/memberlist/internal/wire"
)

// idle is a node that begins nothing by itself. Tests call the reader of its packets
// directly, so that neither the transport nor the wake-up of a goroutine is measured.
//
// The other members are member-000001 and so on. All live at the address of peer, so that
// every packet to them arrives.
type idle struct {
	m      *Memberlist
	peer   *net.UDPConn
	from   *net.UDPAddr // the address of peer
	packet packet.Packet
	buf    []byte // of packet
	out    []byte // what sealed returned last
}

func newIdle(tb testing.TB, members int, set ...func(*Config)) *idle {
	tb.Helper()
	c := loopback("node-under-test")
	c.ProbeInterval, c.GossipInterval, c.PushPullInterval, c.RetransmitMult = 0, 0, 0, 0
	for _, f := range set {
		f(c)
	}
	m, err := Create(c)
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { m.Shutdown() })
	peer, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { peer.Close() })
	n := &idle{m: m, peer: peer, from: peer.LocalAddr().(*net.UDPAddr)}
	n.meet(tb, 1, members)
	if got := m.NumMembers(); got != members {
		tb.Fatalf("%d members, expected %d", got, members)
	}
	m.driver.Read((*core.Core).ForgetUpdates) // so that packets carry only what the test is about
	return n
}

// Settings to measure under. By default packets are compressed.
func withKey(c *Config)      { c.SecretKey = []byte("0123456789abcdef") }
func withLabel(c *Config)    { c.Label = "cluster" }
func uncompressed(c *Config) { c.EnableCompression = false }

// meet adds the members with numbers in [from, to). It uses a push/pull, because by gossip the node
// accepts only 4096 new members a minute.
func (n *idle) meet(tb testing.TB, from, to int) {
	tb.Helper()
	message := wire.PushPullHeader{Nodes: to - from}.Append(nil)
	for i := from; i < to; i++ {
		state := wire.NodeState{Name: idleName(i), Addr: n.from.IP, Port: uint16(n.from.Port), Incarnation: 1, Vsn: []byte{1, 5, 5, 0, 0, 0}}
		message = state.Append(message)
	}
	r, remote := readPushPull(tb, n.m, framed(tb, n.m, envelope.Whole(message)))
	remote.Asked, remote.Join = true, true // a join brings any number of members
	n.m.pushPull.Merge(remote)
	r.Release()
}

// handle handles a copy of a packet, because the reader decrypts packets in place.
func (n *idle) handle(b []byte) {
	n.buf = append(n.buf[:0], b...)
	n.packet = packet.Packet{Buf: n.buf, From: n.from, Timestamp: time.Unix(1, 0)}
	n.m.reader.Receive(&n.packet)
}

// sealed returns msg as a packet of another member. The next call overwrites it.
func (n *idle) sealed(msg []byte) []byte {
	b := append(n.out[:0], n.m.codec.LabelHeader()...)
	if ring := n.m.config.Keyring.keys(); ring.Enabled() {
		var err error
		b, err = ring.Primary().SealOld(b, seal.Unpadded, msg, []byte(n.m.config.Label))
		if err != nil {
			panic(err)
		}
	} else {
		b = append(b, msg...)
	}
	n.out = b
	return b
}

// answered reports whether peer receives a packet within ten seconds.
func (n *idle) answered() bool {
	n.peer.SetReadDeadline(time.Now().Add(10 * time.Second))
	k, err := n.peer.Read(make([]byte, 2048))
	return err == nil && k > 0
}

// incarnation returns the incarnation under which the node knows member i.
func (n *idle) incarnation(i int) uint32 {
	return driver.Get(n.m.driver, func(s *core.Core) uint32 { return s.Member(string(idleName(i))).Incarnation })
}

func idleName(i int) []byte { return fmt.Appendf(nil, "member-%06d", i) }

func (n *idle) alive(i int, incarnation uint32) []byte {
	a := wire.Alive{
		Incarnation: incarnation, Node: idleName(i), Addr: n.from.IP, Port: uint16(n.from.Port), Vsn: []byte{1, 5, 5, 0, 0, 0},
	}
	return a.Append(nil)
}

func (n *idle) ping() []byte {
	return wire.Ping{
		SeqNo: 70000, Node: []byte("node-under-test"),
		SourceAddr: n.from.IP, SourcePort: uint16(n.from.Port), SourceNode: idleName(1),
	}.Append(nil)
}

// compound returns a compound of 20 messages that say nothing new.
func (n *idle) compound() []byte {
	var msgs [][]byte
	for i := 1; i <= 20; i++ {
		if i%3 == 0 {
			msgs = append(msgs, wire.Suspect{Node: idleName(i), From: idleName(i + 1)}.Append(nil))
		} else {
			msgs = append(msgs, n.alive(i, 1))
		}
	}
	return wire.AppendCompound(nil, msgs)
}

func BenchmarkPacketIn(b *testing.B) {
	for _, config := range []struct {
		name string
		set  []func(*Config)
	}{{"plain", []func(*Config){uncompressed}}, {"encrypted", []func(*Config){uncompressed, withKey}}, {"default", nil}} {
		for _, work := range []struct {
			name string
			msg  func(*idle) []byte
		}{
			{"ping", (*idle).ping},
			{"stale", func(n *idle) []byte { return n.alive(7, 1) }},
			{"compound20", (*idle).compound},
		} {
			b.Run(work.name+"/"+config.name, func(b *testing.B) {
				n := newIdle(b, 1000, config.set...)
				packet := bytes.Clone(n.sealed(work.msg(n)))
				b.ReportAllocs()
				for b.Loop() {
					n.handle(packet)
				}
			})
		}
	}
}

func BenchmarkEmptyStep(b *testing.B) {
	n := newIdle(b, 1)
	b.ReportAllocs()
	for b.Loop() {
		n.m.driver.Step(func(*core.Core, time.Time) {})
	}
}

func BenchmarkMembers(b *testing.B) {
	for _, members := range []int{10, 1000, 10000} {
		b.Run(fmt.Sprint(members), func(b *testing.B) {
			n := newIdle(b, members)
			b.ReportAllocs()
			for b.Loop() {
				n.m.Members()
			}
		})
	}
}

func BenchmarkNumMembers(b *testing.B) {
	n := newIdle(b, 1000)
	for b.Loop() {
		n.m.NumMembers()
	}
}

// BenchmarkMerge merges a push/pull that says nothing new.
func BenchmarkMerge(b *testing.B) {
	for _, members := range []int{100, 1000} {
		b.Run(fmt.Sprint(members), func(b *testing.B) {
			m := newIdle(b, members, uncompressed).m
			frame := framed(b, m, m.pushPull.LocalMessage(false, false, nil))
			b.ReportAllocs()
			for b.Loop() {
				r, remote := readPushPull(b, m, frame)
				m.pushPull.Merge(remote)
				r.Release()
			}
		})
	}
}
