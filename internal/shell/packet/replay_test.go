package packet_test

import (
	"bytes"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/seal"
	"github.com/swimguard/memberlist/internal/shell/driver"
	"github.com/swimguard/memberlist/internal/shell/envelope"
	"github.com/swimguard/memberlist/internal/shell/packet"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
	"github.com/swimguard/memberlist/internal/test/metertest"
	"github.com/swimguard/memberlist/internal/test/nodetest"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
)

// The vectors of docs/formats.md. internal/seal shows that a sender makes these bytes.
func TestSealVersion2(t *testing.T) {
	for _, vector := range []string{
		"02adc3383f11223344556677886b49d2000000000143af1fb6233161cbf682a9d3a988454cb159c3a6932f",
		"03adc3383f11223344556677886b49d2000000000143af1fb62331915f9954561e313228882f637a441dae",
	} {
		t.Run(vector[:2], func(t *testing.T) {
			sink := metertest.NewSink(t)
			synctest.Test(t, func(t *testing.T) {
				time.Sleep(time.Until(time.Unix(1800000000, 0)))
				configure := func(c *memberlist.Config) {
					c.Label, c.SealPolicy = "blue", memberlist.SealRequired
					for i := range byte(32) {
						c.SecretKey = append(c.SecretKey, i)
					}
				}
				n2, n3 := nodetest.NewWiretap(t, "n2", sink, configure), nodetest.NewWiretap(t, "n3", sink, configure)
				packet := append(nodetest.LabelHeader("blue"), nodetest.Unhex(t, vector)...)
				for bit := range 8 * len(packet) {
					changed := bytes.Clone(packet)
					changed[bit/8] ^= 1 << (bit % 8)
					if sent := n2.Receives(changed); len(sent) > 0 || n2.Messages() > 0 || len(sink.Reasons()) != 1 {
						t.Errorf("bit %d: %d answers, dropped as %q", bit, len(sent), sink.Reasons())
					}
					sink.Forget()
				}
				n2.Receives(packet)
				if got := n2.User.Take(); !slices.Equal(got, []string{fmt.Sprintf("NotifyMsg %x", "hello")}) {
					t.Errorf("the Delegate got %q", got)
				}
				n2.Receives(packet)
				nodetest.WantReasons(t, sink, "replay")
				n3.Receives(packet)
				if got, named := n3.Messages(), vector[:2] == "03"; (got == 0) != named || n2.Messages() > 0 {
					t.Errorf("another node got %d messages, or the recipient got a second one", got)
				}
			})
		})
	}
	t.Run("allocations", func(t *testing.T) {
		m, peer := startAmong(t, 100, func(c *memberlist.Config) { c.SealPolicy, c.Label = memberlist.SealRequired, "cluster" })
		from := peer.LocalAddr().(*net.UDPAddr)
		ping := sealAndHandle(m, from, wire.Ping{
			SeqNo: 70000, Node: []byte("node-under-test"), SourceAddr: from.IP, SourcePort: uint16(from.Port), SourceNode: []byte("member-1"),
		}.Append(nil))
		if n := testing.AllocsPerRun(500, ping); n > 0 && !testkit.RaceEnabled { // under the race detector sync.Pool drops items
			t.Errorf("ping and its ack: %v allocations", n)
		}
		peer.SetReadDeadline(time.Now().Add(10 * time.Second))
		if n, err := peer.Read(make([]byte, 2048)); err != nil || n == 0 {
			t.Error("no ack")
		}
	})
}

func TestOnlyANewProofCounts(t *testing.T) {
	sink := metertest.NewSink(t)
	synctest.Test(t, func(t *testing.T) {
		a, b := nodetest.NewWiretap(t, "a", sink, nodetest.Required), nodetest.NewWiretap(t, "b", sink, nodetest.Required)
		nodetest.PartOf[envelope.Codec](a.Memberlist).Sealer.Shift(-time.Hour)
		packet := a.Packet(t)
		proof := a.Receives(b.Receives(packet)[0].Buf)[0].Buf

		restarted := nodetest.NewWiretap(t, "b", sink, nodetest.Required)
		restarted.Receives(packet)
		restarted.Receives(proof)
		nodetest.WantReasons(t, sink, "replay")

		time.Sleep((seal.ProofTime + 1) * time.Second)
		b.Receives(proof)
		nodetest.WantReasons(t, sink, "replay", "unproven")
		if b.Messages()+restarted.Messages() > 0 {
			t.Error("the packet was used")
		}

		challenge := b.Receives(packet)[0].Buf
		b.Receives(packet)
		b.Receives(a.Receives(challenge)[0].Buf)
		nodetest.WantReasons(t, sink, "replay")
		if b.Messages() != 1 {
			t.Error("two copies of the packet have waited, and not exactly one was used")
		}
	})
}

func TestProofReleasesOnlyThePacketsOfItsSender(t *testing.T) {
	sink := metertest.NewSink(t)
	synctest.Test(t, func(t *testing.T) {
		b := nodetest.NewWiretap(t, "b", sink, func(c *memberlist.Config) {
			nodetest.Required(c)
			c.EnableCompression = true
			c.Name = strings.Repeat("b", 100) // its challenges would shrink if they were compressed
		})
		nodetest.PartOf[envelope.Codec](b.Memberlist).Sealer.Shift(time.Hour)
		var proofs [][]byte
		for _, name := range []string{"a", "c"} {
			sender := nodetest.NewWiretap(t, name, sink, nodetest.Required)
			challenge := b.Receives(sealAs(sender.Memberlist, swim.SealNew, "", userMessage(name)))[0].Buf
			proofs = append(proofs, sender.Receives(challenge)[0].Buf)
		}
		for i, proof := range proofs {
			b.Receives(proof)
			if n := b.Messages(); n != 1 {
				t.Errorf("proof %d has released %d messages", i, n)
			}
		}
		if held, size := nodetest.PartOf[packet.Reader](b.Memberlist).Held(); held != 0 || size != 0 {
			t.Errorf("%d packets with %d bytes still wait", held, size)
		}
	})
}

func TestHeldPacketIsScreenedByItsOwnSource(t *testing.T) {
	sink := metertest.NewSink(t)
	synctest.Test(t, func(t *testing.T) {
		a := nodetest.NewWiretap(t, "a", sink, nodetest.Required)
		b := nodetest.NewWiretap(t, "b", sink, func(c *memberlist.Config) {
			nodetest.Required(c)
			c.CIDRsAllowed, _ = memberlist.ParseCIDRs([]string{"127.0.0.0/8"})
		})
		nodetest.PartOf[envelope.Codec](a.Memberlist).Sealer.Shift(time.Hour)
		alive := sealAs(a.Memberlist, swim.SealNew, "b", nodetest.Friend.Append(nil))
		from := &net.UDPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 1}
		nodetest.Deliver(b.Memberlist, &memberlist.Packet{Buf: alive, From: from})
		copy(from.IP, net.IPv4(127, 0, 0, 1)) // a NetTransport uses the address again
		b.Receives(a.Receives(b.Tap.Take()[0].Buf)[0].Buf)
		nodetest.WantReasons(t, sink, "address")
	})
}

func TestLostOrMisdirectedChallengeIsRepeated(t *testing.T) {
	sink := metertest.NewSink(t)
	synctest.Test(t, func(t *testing.T) {
		b := nodetest.NewWiretap(t, "b", sink, nodetest.Required)
		late := sealAs(b.Memberlist, swim.SealNew, "b", userMessage("m"))
		time.Sleep(time.Minute)
		for range 2 {
			for _, from := range []net.Addr{nodetest.MockAddr(1), nodetest.MockAddr(2)} {
				nodetest.Deliver(b.Memberlist, &memberlist.Packet{Buf: bytes.Clone(late), From: from})
				if sent := b.Tap.Take(); len(sent) != 1 {
					t.Errorf("%d challenges to %v", len(sent), from)
				}
			}
			time.Sleep(time.Second)
		}
	})
}

func TestAnswersToAReplay(t *testing.T) {
	sink := metertest.NewSink(t)
	ping := nodetest.PingPacket("b", 1).Buf
	beforeDeath := func(node, from string) []byte {
		return wire.AppendCompound(nil, [][]byte{ping, wire.Dead{Node: []byte(node), From: []byte(from)}.Append(nil)})
	}
	for name, tc := range map[string]struct {
		msg     []byte
		answers int // acks, and one challenge
		dropped []string
	}{
		"many pings":              {wire.AppendCompound(nil, slices.Repeat([][]byte{ping}, 10)), 4 + 1, nil},
		"the sender leaves":       {beforeDeath("friend", "friend"), 1, nil},
		"the sender is suspected": {beforeDeath("friend", "c"), 1 + 1, nil},
		"cut ping":                {ping[:len(ping)-1], 1, []string{"malformed"}},
		"cut challenge":           {[]byte{byte(wire.TypeChallenge)}, 0, []string{"malformed"}},
		"cut proof":               {[]byte{byte(wire.TypeProof)}, 0, []string{"replay"}},
	} {
		synctest.Test(t, func(t *testing.T) {
			b := nodetest.NewWiretap(t, "b", sink, nodetest.Required)
			recorded := sealAs(b.Memberlist, swim.SealNew, "b", tc.msg)
			time.Sleep(time.Minute)
			sink.Forget()
			if sent := b.Receives(recorded); len(sent) != tc.answers || !slices.Equal(sink.Reasons(), tc.dropped) {
				t.Errorf("%s: %d answers, dropped as %q", name, len(sent), sink.Reasons())
			}
		})
	}
}

func TestDoubtfulUpdatesCountOnlyWithIdentitiesAndVersion2(t *testing.T) {
	sink := metertest.NewSink(t)
	own, friend := &memberlist.Identity{Key: nodetest.OwnKey(1)}, &memberlist.Identity{Key: nodetest.OwnKey(2)}
	const high = 1 << 20 // above the first incarnation, which comes from the clock
	suspect := wire.Suspect{Incarnation: high, Node: []byte("b"), From: []byte("friend")}.Append(nil)
	dead := wire.Dead{Incarnation: high, Node: []byte("b"), From: []byte("friend")}.Append(nil)
	for name, tc := range map[string]struct {
		msg      []byte
		about    string
		identity *memberlist.Identity
		sealing  swim.Sealing
		used     bool
	}{
		"suspect":     {suspect, "b", own, swim.SealNew, true},
		"dead":        {dead, "b", own, swim.SealNew, true},
		"refutation":  {nodetest.SignedRecord("friend", 2, friend).Append(nil), "friend", own, swim.SealNew, true},
		"version 1":   {suspect, "b", own, swim.SealOld, false},
		"no identity": {suspect, "b", nil, swim.SealNew, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			b := nodetest.NewWiretap(t, "b", sink, func(c *memberlist.Config) {
				nodetest.Required(c)
				c.Identity = tc.identity
			})
			recorded := sealAs(b.Memberlist, tc.sealing, "b", tc.msg)
			b.Receives(sealAs(b.Memberlist, swim.SealNew, "b", nodetest.SignedRecord("friend", 1, friend).Append(nil)))
			time.Sleep(time.Minute)
			before := nodetest.IncarnationInTable(b.Memberlist, tc.about)
			b.Receives(recorded)
			if after := nodetest.IncarnationInTable(b.Memberlist, tc.about); (after > before) != tc.used {
				t.Errorf("%s: the incarnation went from %d to %d", name, before, after)
			}
		})
	}
}

// sealAs returns msg as a packet of m for the named node.
func sealAs(m *memberlist.Memberlist, sealing swim.Sealing, to string, msg []byte) []byte {
	b, _, err := nodetest.PartOf[envelope.Codec](m).WrapPacket(new(envelope.Buffers), nil, [][]byte{msg}, &swim.Datagram{To: swim.Endpoint{Name: to}, Sealing: sealing})
	if err != nil {
		panic(err)
	}
	return b
}

// A node that is flooded with one replayed packet keeps little memory, and sends fewer bytes than
// it receives.
func TestReplaysCostLittle(t *testing.T) {
	sink := metertest.NewSink(t)
	ping := nodetest.PingPacket("b", 1<<30).Buf
	for name, tc := range map[string]struct {
		sealing swim.Sealing
		msg     []byte
		most    float64 // bytes sent for each byte received
	}{
		"ping":              {swim.SealNew, ping, 0.6},
		"ping in version 1": {swim.SealOld, ping, 0.6},
		"ack":               {swim.SealNew, wire.Ack{}.Append(nil), 0.02},
		"large message":     {swim.SealNew, append([]byte{byte(wire.TypeUser)}, make([]byte, 10<<10)...), 0.001},
	} {
		synctest.Test(t, func(t *testing.T) {
			recorded := sealAs(nodetest.NewWiretap(t, "a", sink, nodetest.Required).Memberlist, tc.sealing, "b", tc.msg)
			time.Sleep(time.Hour)
			b := nodetest.NewWiretap(t, "b", sink, func(c *memberlist.Config) {
				nodetest.Required(c)
				c.Delegate = &nodetest.UserDelegate{Meta: make([]byte, memberlist.MetaMaxSize)}
			})
			nodetest.Feed(b.Memberlist, nodetest.Alive(nodetest.Friend))
			const copies = 1000
			sent := 0
			for range copies {
				for _, p := range b.Receives(recorded) {
					sent += len(p.Buf)
				}
				time.Sleep(time.Millisecond)
			}
			if ratio := float64(sent) / float64(copies*len(recorded)); ratio > tc.most || sent == 0 {
				t.Errorf("%s: %.3f bytes sent for each one received", name, ratio)
			}
			if held, size := nodetest.PartOf[packet.Reader](b.Memberlist).Held(); held > packet.MaxHeld || size > packet.MaxHeldBytes {
				t.Errorf("%s: %d packets with %d bytes wait", name, held, size)
			}
		})
	}
}

// The replay of a large compressed message must not use up what the node may decompress in a
// second.
func TestReplaysKeepNoLargeMessageOut(t *testing.T) {
	sink := metertest.NewSink(t)
	large := wire.AppendCompressed(nil, append([]byte{byte(wire.TypeUser)}, make([]byte, packet.Expansion-1)...))
	for _, sealing := range []swim.Sealing{swim.SealOld, swim.SealNew} {
		synctest.Test(t, func(t *testing.T) {
			a := nodetest.NewWiretap(t, "a", sink, nodetest.Required)
			recorded := sealAs(a.Memberlist, sealing, "b", large)
			time.Sleep(time.Hour)
			b := nodetest.NewWiretap(t, "b", sink, nodetest.Required)
			for range packet.DecompressRate / packet.Expansion {
				b.Receives(recorded)
			}
			b.Receives(sealAs(a.Memberlist, swim.SealNew, "b", large))
			if b.Messages() != 1 || slices.Contains(sink.Reasons(), "malformed") {
				t.Errorf("the new message was not used, or a replay counts as malformed: %q", sink.Reasons())
			}
		})
	}
}

// startAmong starts a node with a key on real sockets, which begins nothing by itself. Its other members are
// member-1 and so on. All live at peer, so that every packet to them arrives.
func startAmong(tb testing.TB, members int, configure func(*memberlist.Config)) (m *memberlist.Memberlist, peer *net.UDPConn) {
	tb.Helper()
	c := nodetest.Loopback("node-under-test")
	c.ProbeInterval, c.GossipInterval, c.PushPullInterval, c.RetransmitMult = 0, 0, 0, 0
	c.SecretKey = []byte("0123456789abcdef")
	configure(c)
	m = nodetest.Start(tb, c)
	peer, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { peer.Close() })
	at := peer.LocalAddr().(*net.UDPAddr)
	var others []wire.Alive
	for i := 1; i < members; i++ {
		others = append(others, wire.Alive{Node: fmt.Append(nil, "member-", i), Addr: at.IP, Port: uint16(at.Port), Incarnation: 1, Vsn: []byte{1, 5, 5, 0, 0, 0}})
	}
	nodetest.MergeTable(tb, m, true, true, others...)
	if m.NumMembers() != members {
		tb.Fatalf("%d members, expected %d", m.NumMembers(), members)
	}
	nodetest.PartOf[driver.Driver](m).Read((*core.Core).ForgetUpdates) // so that packets carry only what the test is about
	return m, peer
}

// sealAndHandle returns a function that makes a new packet of msg, as a member would, and lets m handle it.
func sealAndHandle(m *memberlist.Memberlist, from net.Addr, msg []byte) func() {
	codec, r := nodetest.PartOf[envelope.Codec](m), nodetest.PartOf[packet.Reader](m)
	buffers, parts, d := new(envelope.Buffers), [][]byte{msg}, &swim.Datagram{To: swim.Endpoint{Name: m.LocalNode().Name}}
	p := &packet.Packet{From: from, Timestamp: time.Unix(1, 0)}
	return func() {
		p.Buf, _, _ = codec.WrapPacket(buffers, p.Buf[:0], parts, d)
		r.Receive(p)
	}
}

// BenchmarkSealing measures the sender and the receiver of a packet together, without sockets. The message is an
// ack that nobody waits for, so that the encryption is most of the work.
func BenchmarkSealing(b *testing.B) {
	for _, size := range []int{100, 1350} {
		for i, policy := range []memberlist.SealPolicy{memberlist.SealCompatible, memberlist.SealRequired} {
			b.Run(fmt.Sprintf("%d bytes/version %d", size, i+1), func(b *testing.B) {
				m, peer := startAmong(b, 2, func(c *memberlist.Config) { c.SealPolicy, c.EnableCompression = policy, false })
				handle := sealAndHandle(m, peer.LocalAddr(), wire.Ack{SeqNo: 1, Payload: make([]byte, size-19)}.Append(nil))
				b.ReportAllocs()
				for b.Loop() {
					handle()
				}
			})
		}
	}
}

func TestDroppedReplayIsFreed(t *testing.T) {
	sink := metertest.NewSink(t)
	synctest.Test(t, func(t *testing.T) {
		b := nodetest.NewWiretap(t, "b", sink, nodetest.Required)
		recorded := sealAs(b.Memberlist, swim.SealNew, "b", userMessage("old"))
		time.Sleep(time.Minute)
		b.Receives(recorded)
		body := nodetest.PartOf[packet.Reader](b.Memberlist).OldestHeld()
		time.Sleep((seal.ProofTime + 1) * time.Second)
		b.Receives(sealAs(b.Memberlist, swim.SealNew, "b", userMessage("new")))
		if *body != nil {
			t.Error("the dropped packet is still in memory")
		}
	})
}
