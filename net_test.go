package memberlist

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
)

func TestEncryptionIsRolledOutStepByStep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, tap := tapConfig("a")
		c.SecretKey = make([]byte, 16)
		c.GossipVerifyIncoming, c.GossipVerifyOutgoing = false, false
		m := start(t, c)
		silence(m)
		tap.packets <- pingPacket("a", 1)
		synctest.Wait()
		sent := tap.take()
		if len(sent) != 1 || wire.Type(sent[0].buf[0]) != wire.TypeAck {
			t.Fatalf("a plaintext ping got %v", sent)
		}
		sealed, err := c.Keyring.primary().seal(nil, sealUnpadded, pingPacket("a", 2).Buf, nil)
		if err != nil {
			t.Fatal(err)
		}
		tap.packets <- packetOf(sealed)
		synctest.Wait()
		if sent := tap.take(); len(sent) != 1 || wire.Type(sent[0].buf[0]) != wire.TypeAck {
			t.Fatalf("a sealed ping got %v", sent)
		}
		// A failed decryption destroys a packet longer than scratchSize, so the node must
		// try it on a copy.
		long := append([]byte{byte(wire.TypeUser)}, make([]byte, scratchSize)...)
		d := &userDelegate{}
		c.Delegate = d
		tap.packets <- packetOf(wire.AppendCompound(nil, [][]byte{long[:40000], long[:40000]}))
		synctest.Wait()
		if calls := d.take(); len(calls) != 2 {
			t.Errorf("%d messages from a large plaintext packet", len(calls))
		}
	})
}

func TestAliveRecordsAreFilteredBeforeTheyAreUsed(t *testing.T) {
	t.Run("long", func(t *testing.T) { testAliveRecordsAreFiltered(t, wire.Alive.Append) })
	t.Run("short", func(t *testing.T) {
		testAliveRecordsAreFiltered(t, func(a wire.Alive, dst []byte) []byte {
			a.Vsn = append(a.Vsn, wire.FlagShort)
			return a.AppendShort(dst)
		})
	})
}

func testAliveRecordsAreFiltered(t *testing.T, encode func(wire.Alive, []byte) []byte) {
	aliveMessage := func(name string, x byte) []byte { return encode(*testkit.Alive(name, 1, x), nil) }
	synctest.Test(t, func(t *testing.T) {
		c, tap := tapConfig("a")
		d := &userDelegate{refuse: func(call string) error {
			if call == "NotifyAlive bad" {
				return errors.New("bad")
			}
			return nil
		}}
		c.Alive = d
		c.CIDRsAllowed, _ = ParseCIDRs([]string{"10.0.0.0/8", "127.0.0.0/8"})
		m := start(t, c)
		d.take()
		far := &net.UDPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 1}
		near := &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 1} // the host of a
		livingAfar, short := testkit.Alive("living afar", 1, 1), testkit.Alive("short", 1, 9)
		livingAfar.Addr = []byte{192, 0, 2, 2}
		short.Vsn = short.Vsn[:3]
		for _, p := range []*Packet{
			{Buf: aliveMessage("good", 2), From: near},
			{Buf: aliveMessage("bad", 3), From: near},
			{Buf: aliveMessage("from afar", 4), From: far},
			{Buf: aliveMessage("from nobody", 4)},
			{Buf: encode(*livingAfar, nil), From: near},
			{Buf: short.Append(nil), From: near},
			{Buf: wire.AppendCompound(nil, [][]byte{aliveMessage("bad", 5), aliveMessage("also good", 6)}), From: near},
		} {
			tap.packets <- p
			synctest.Wait()
		}
		var names []string
		for _, n := range m.Members() {
			names = append(names, n.Name)
		}
		slices.Sort(names)
		if want := []string{"a", "also good", "good"}; !slices.Equal(names, want) {
			t.Errorf("members %q, want %q", names, want)
		}
		if calls := d.take(); !slices.Equal(calls, []string{"NotifyAlive good", "NotifyAlive bad", "NotifyAlive bad", "NotifyAlive also good"}) {
			t.Errorf("calls %q", calls)
		}
	})
}

// held starts a node, blocks its packetLoop in a callback, and queues the waiting packets.
// release lets the loop go on.
func held(t *testing.T, c *Config, tap *tapTransport, waiting ...*Packet) (m *Memberlist, release func()) {
	t.Helper()
	tap.packets = make(chan *Packet, len(waiting))
	gate := make(chan struct{})
	c.Delegate.(*userDelegate).broadcasts = func(int, int) [][]byte { <-gate; return nil }
	m = start(t, c)
	befriend(m)
	silence(m)
	tap.packets <- pingPacket("a", 0)
	time.Sleep(time.Second)
	for _, p := range waiting {
		tap.packets <- p
	}
	return m, func() { close(gate) }
}

// Packets that wait share a step of the protocol. Their answers keep the order of the
// packets.
func TestPacketsThatWaitKeepTheirOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, tap := tapConfig("a")
		d := &userDelegate{}
		c.Delegate = d
		const n = 5 * packetBurst
		var waiting []*Packet
		var want []string
		for i := 1; i <= n; i++ {
			p := pingPacket("a", uint32(i))
			switch i % 20 {
			case 3:
				p.Buf = wire.AppendCompound(nil, [][]byte{p.Buf, {byte(wire.TypeUser), byte(i)}})
				want = append(want, fmt.Sprintf("NotifyMsg %02x", i))
			case 7: // more messages than one step handles
				p.Buf = wire.AppendCompound(nil, append(slices.Repeat([][]byte{friend.Append(nil)}, packetBatch), p.Buf))
			}
			waiting = append(waiting, p)
		}
		_, release := held(t, c, tap, waiting...)
		d.take()
		release()
		synctest.Wait()
		sent := readBack(t, c, tap.take())
		if len(sent) != 1+n {
			t.Fatalf("%d packets, want %d", len(sent), 1+n)
		}
		for i, packet := range sent {
			if !slices.Equal(packet.acks, []uint32{uint32(i)}) {
				t.Fatalf("packet %d acknowledges %v", i, packet.acks)
			}
		}
		if calls := d.take(); !slices.Equal(calls, want) {
			t.Errorf("%q, want %q", calls, want)
		}
	})
}

// A member checks a goodbye by sending it to the node together with a ping. A node that is not leaving
// answers each such packet at once with its refutation, even if many members ask.
func TestQuestionsAboutALeaveGetTheRefutation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, tap := tapConfig("a")
		m := start(t, c)
		befriend(m)
		silence(m)
		goodbye := wire.Dead{Incarnation: 1, Node: []byte("a"), From: []byte("a")}.Append(nil)
		for seq := range uint32(40) {
			tap.packets <- packetOf(wire.AppendCompound(nil, [][]byte{goodbye, pingPacket("a", seq).Buf}))
			synctest.Wait()
			sent := readBack(t, c, tap.take())
			if !slices.ContainsFunc(sent, func(r received) bool { return slices.Contains(r.alive, 2) }) {
				t.Fatalf("question %d got %+v", seq, sent)
			}
		}
	})
}

// A packet for which a slow delegate is called does not delay the answers to the packets
// before it.
func TestSlowUserCodeDoesNotDelayWhatCameBefore(t *testing.T) {
	const slow = 2 * slowQuery
	for _, test := range []struct {
		name string
		set  func(*Config)
		last *Packet
		want []time.Duration // when the acks are sent
	}{
		{
			"AliveDelegate", func(c *Config) { c.Alive = slowAlive(slow) },
			packetOf(friend.Append(nil)),
			[]time.Duration{0, 0, 0},
		},
		{
			"PingDelegate", func(c *Config) { c.Ping = ackFunc(func() []byte { time.Sleep(slow); return nil }) },
			pingPacket("a", 3),
			[]time.Duration{0, slow, 2 * slow, 3 * slow},
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, tap := tapConfig("a")
				c.Delegate = &userDelegate{}
				test.set(c)
				var released time.Time
				var sent []time.Duration
				tap.write = func([]byte, Address) error { sent = append(sent, time.Since(released)); return nil }
				_, release := held(t, c, tap, pingPacket("a", 1), pingPacket("a", 2), test.last)
				released = time.Now()
				release()
				time.Sleep(time.Second)
				synctest.Wait()
				if !slices.Equal(sent, test.want) {
					t.Errorf("acks after %v, want %v", sent, test.want)
				}
			})
		})
	}
}

type slowAlive time.Duration

func (d slowAlive) NotifyAlive(*Node) error { time.Sleep(time.Duration(d)); return nil }

func TestCIDRsRefuseMembershipAndNotStreams(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network MockNetwork
		ca := testConfig(&network, "a")
		ca.CIDRsAllowed, _ = ParseCIDRs([]string{"10.0.0.0/8"})
		a, b := start(t, ca), start(t, testConfig(&network, "b"))
		join(t, b, a) // succeeds, and b lists a
		time.Sleep(time.Minute)
		if a.NumMembers() != 0 {
			t.Errorf("members %v", a.Members())
		}
	})
}
