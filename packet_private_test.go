package memberlist

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/internal/meter"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/metertest"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
)

func mockAddrOf(m *Memberlist) *MockAddress { return &MockAddress{port: int(m.LocalNode().Port)} }

// H3: a compressed message that is broken at its end counts against the limits like an intact
// message.
func TestDecompressionInVainCounts(t *testing.T) {
	for name, compress := range map[string]func(dst, src []byte) []byte{"lzw": wire.AppendCompressed, "snappy": wire.AppendSnappy} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const size = 1 << 20
				user := append([]byte{byte(wire.TypeUser)}, make([]byte, size-1)...)
				var whole wire.Compressed
				if _, err := whole.Decode(compress(nil, user)[1:]); err != nil {
					t.Fatal(err)
				}
				cut := whole.Buf[:len(whole.Buf)-3]
				broken := append([]byte{byte(wire.TypeCompress)}, canonicalCompressed...)
				broken[len("\x09\x82\xa4Algo")] = whole.Algo
				broken = binary.BigEndian.AppendUint16(append(broken, 0xda), uint16(len(cut)))
				broken = append(broken, cut...)

				c, _ := tapConfig("a")
				m := start(t, c)
				// The limit for one packet is reached before the sixth message.
				packet := wire.AppendCompound(nil, [][]byte{broken, broken, broken, broken, broken, broken})
				room := max(packetExpansion, packetExpansionFactor*len(packet))
				m.receive(packetOf(packet))
				if used := decompressRate - m.reader.budget.left(time.Now()); used > room || used < 3*size {
					t.Errorf("%d bytes used up, room for %d", used, room)
				}
				for range decompressRate/size + 1 {
					m.receive(packetOf(bytes.Clone(broken)))
				}
				if left := m.reader.budget.left(time.Now()); left > size/8 {
					t.Errorf("%d bytes left", left)
				}
			})
		})
	}
}

// Members announce their addresses without a zone, and the system reports senders with one.
func TestLinkLocalSenderIsKnownWithoutItsZone(t *testing.T) {
	from := &net.UDPAddr{IP: net.ParseIP("fe80::2"), Port: 7946, Zone: "eth0"}
	for own, want := range map[string]string{
		"fe80::1":     "[fe80::2]:7946",
		"2001:db8::1": "[fe80::2%eth0]:7946", // no bound address could supply the zone of an answer
	} {
		c := loopback("a")
		c.AdvertiseAddr = own
		r := packetReader{m: start(t, c)}
		if r.begin(&Packet{From: from}); r.from.Addr != netip.MustParseAddrPort(want) {
			t.Errorf("at %s the sender is %v, want %s", own, r.from.Addr, want)
		}
	}
}

func TestMissedBroadcastsAreBounded(t *testing.T) {
	var missed missedBroadcasts
	now, message := time.Now(), func(i int) []byte { return fmt.Appendf(nil, "%0100d", i) }
	const messages = 2000
	for i := range messages {
		now = now.Add(time.Microsecond)
		missed.add(now, [][]byte{message(i), message(i)})
	}
	missed.add(now, [][]byte{make([]byte, missedBytes)})
	kept := missed.since(time.Time{})
	if size := len(kept) * (100 + missedCost); size < missedBytes/2 || size > missedBytes {
		t.Fatalf("%d broadcasts are kept", len(kept))
	}
	for i, msg := range kept {
		if want := message(messages - len(kept) + i); msg != string(want) {
			t.Fatalf("broadcast %d is %s, want %s", i, msg, want)
		}
	}
}

func TestPeerThatBlocksTheTransportHoldsUpNobodyElse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network MockNetwork
		ca := testConfig(&network, "a")
		b, c := start(t, testConfig(&network, "b")), start(t, testConfig(&network, "c"))
		stuck, stop := b.LocalNode().Address(), make(chan struct{})
		ca.Transport = &hookTransport{ca.Transport.(*MockTransport), func(_ []byte, to Address) {
			if to.Addr == stuck {
				<-stop
			}
		}}
		a := start(t, ca)
		join(t, a, b)
		join(t, a, c)
		for range 60 {
			time.Sleep(time.Second)
			if _, err := c.Ping("a", mockAddrOf(a)); err != nil {
				t.Fatal(err)
			}
		}
		if err := a.pushPacket(&outPacket{route: route{to: swim.Endpoint{Host: "new"}}, buf: make([]byte, outboxBytes+1)}); err != nil {
			t.Error("the first packet to a destination was refused:", err)
		}
		if find(c, "a") == nil {
			t.Error("c lost a")
		}
		a.Shutdown()
		close(stop)
	})
}

func TestWaitingPacketsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, tap := tapConfig("a")
		stop := make(chan struct{})
		tap.write = func([]byte, Address) error { <-stop; return nil }
		m := start(t, c)
		const size = 1 << 20
		fill := func(host string) (n int) { // until the queue of a destination is full
			for ; n < 1000; n++ {
				err := m.pushPacket(&outPacket{route: route{to: swim.Endpoint{Host: host}}, buf: make([]byte, size)})
				time.Sleep(20 * outboxPatience) // until there is a writer
				if err != nil {
					if !errors.Is(err, errOutboxFull) {
						t.Error(err)
					}
					break
				}
			}
			return n
		}
		const each = outboxWriterBytes / size // including the packet that the transport is writing
		if n := fill("x"); n != each {
			t.Errorf("%d packets for one destination, want %d", n, each)
		}
		for i := range 2 * outboxBytes / outboxWriterBytes {
			if n := fill(fmt.Sprint(i)); n < 2 {
				t.Errorf("destination %d took %d packets, want one to write and one to wait", i, n)
			}
		}
		if most := outboxBytes + 2*outboxBytes/outboxWriterBytes*size; m.outbox.line.bytes+m.outbox.leftBytes > most {
			t.Errorf("%d bytes wait, want %d at most", m.outbox.line.bytes+m.outbox.leftBytes, most)
		}
		close(stop)
		m.outbox.flush(context.Background())
		if n := fill("x"); n != 1000 {
			t.Errorf("%d packets after it got going again", n)
		}
	})
}

func TestWritersAreBounded(t *testing.T) {
	testkit.Heavy(t)
	synctest.Test(t, func(t *testing.T) {
		c, tap := tapConfig("a")
		stop := make(chan struct{})
		tap.write = func([]byte, Address) error { <-stop; return nil }
		m := start(t, c)
		for i := range outboxWriters + 10 {
			if err := m.pushPacket(&outPacket{route: route{to: swim.Endpoint{Host: fmt.Sprint(i)}}, buf: []byte("x")}); err != nil {
				t.Fatalf("%d destinations: %v", i+1, err)
			}
		}
		time.Sleep(30 * outboxPatience)
		if n := writersOf(m); n != outboxWriters {
			t.Errorf("%d writers for %d destinations that block", n, outboxWriters+10)
		}
		close(stop)
		m.outbox.flush(context.Background())
		if n := len(tap.take()); n != outboxWriters+10 {
			t.Errorf("%d packets written", n)
		}
	})
}

// writersOf returns how many goroutines write packets of m.
func writersOf(m *Memberlist) int {
	m.outbox.mu.Lock()
	defer m.outbox.mu.Unlock()
	return len(m.outbox.writers)
}

// One writer is enough for any number of destinations, until the transport blocks. Then
// the number of writers doubles every outboxPatience.
func TestWritersGrowOnlyWhileTheTransportBlocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, tap := tapConfig("a")
		var pause atomic.Int64
		var written atomic.Int32
		tap.write = func([]byte, Address) error { time.Sleep(time.Duration(pause.Load())); written.Add(1); return nil }
		m := start(t, c)
		send := func() {
			for i := range 1000 {
				if err := m.pushPacket(&outPacket{route: route{to: swim.Endpoint{Host: fmt.Sprint(i)}}, buf: []byte("x")}); err != nil {
					t.Fatal(err)
				}
			}
			synctest.Wait()
		}
		send()
		if n := writersOf(m); n != 0 || written.Load() != 1000 {
			t.Errorf("a fast transport: %d writers wrote %d packets", n, written.Load())
		}
		pause.Store(int64(time.Minute))
		send()
		time.Sleep(20 * outboxPatience)
		if n := writersOf(m); n != 1000 {
			t.Errorf("%d writers for 1000 destinations that block", n)
		}
		time.Sleep(2 * time.Minute)
		if n := writersOf(m); n != 0 || written.Load() != 2000 {
			t.Errorf("afterwards: %d writers, %d packets written", n, written.Load())
		}
	})
}

func TestPacketsToOneDestinationKeepTheirOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, tap := tapConfig("a")
		tap.write = func([]byte, Address) error { time.Sleep(3 * outboxPatience); return nil }
		m := start(t, c)
		for i := range 300 {
			to := route{to: swim.Endpoint{Host: fmt.Sprint(i % 3)}}
			if err := m.pushPacket(&outPacket{route: to, buf: []byte{byte(i / 3)}}); err != nil {
				t.Fatal(err)
			}
		}
		m.outbox.flush(context.Background())
		next := map[string]byte{}
		for _, p := range tap.take() {
			if p.buf[0] != next[p.to.Addr] {
				t.Fatalf("packet %d to %s comes after %d", p.buf[0], p.to.Addr, next[p.to.Addr])
			}
			next[p.to.Addr]++
		}
		if next["0"] != 100 || next["1"] != 100 || next["2"] != 100 {
			t.Errorf("packets written: %v", next)
		}
	})
}

// X51.
func TestNoPacketAfterShutdown(t *testing.T) {
	t.Run("waiting", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			c, tap := tapConfig("a")
			var begun atomic.Int32
			tap.write = func([]byte, Address) error { begun.Add(1); time.Sleep(100 * time.Millisecond); return nil }
			m := start(t, c)
			for range 100 {
				if err := m.pushPacket(&outPacket{route: route{to: swim.Endpoint{Host: "x"}}, buf: []byte("x")}); err != nil {
					t.Fatal(err)
				}
			}
			time.Sleep(time.Second)
			m.Shutdown()
			before := begun.Load()
			time.Sleep(time.Minute)
			if after := begun.Load() - before; after > 0 {
				t.Errorf("%d packets written before Shutdown returned, %d afterwards", before, after)
			}
		})
	})
	t.Run("racing", func(t *testing.T) {
		for range 50 {
			synctest.Test(t, func(t *testing.T) {
				c, tap := tapConfig("a")
				var down atomic.Bool
				var late atomic.Int32
				tap.write = func([]byte, Address) error {
					if down.Load() {
						late.Add(1)
					}
					time.Sleep(time.Microsecond)
					return nil
				}
				m := start(t, c)
				var senders sync.WaitGroup
				for range 4 {
					senders.Go(func() {
						for m.SendToAddress(Address{Addr: "10.0.0.1:1"}, []byte("x")) == nil {
							tap.take()
						}
					})
				}
				time.Sleep(100 * time.Microsecond)
				m.Shutdown()
				down.Store(true)
				senders.Wait()
				if late.Load() > 0 {
					t.Fatalf("%d packets after Shutdown has returned", late.Load())
				}
			})
		}
	})
}

// sinkTransport forgets what is written.
type sinkTransport struct{ *tapTransport }

func (sinkTransport) WriteToAddress([]byte, Address) (time.Time, error) { return time.Time{}, nil }

// X52: a packet allocates no more with many destinations, as in a real cluster, than with one destination.
func TestPacketsToManyDestinationsAllocateNothing(t *testing.T) {
	c, tap := tapConfig("a")
	c.Transport = sinkTransport{tap}
	m := start(t, c)
	var routes [1000]route
	for i := range routes {
		routes[i].to.Addr = netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, byte(i >> 8), byte(i)}), 7946)
	}
	buf := []byte("x")
	send := func() {
		for i := range routes {
			if err := m.pushPacket(&outPacket{route: routes[i], buf: buf}); err != nil {
				t.Fatal(err)
			}
		}
		m.outbox.flush(context.Background())
	}
	for range 2 { // after outboxBusy packets the outbox remembers the texts of addresses
		send()
	}
	if n := testing.AllocsPerRun(20, send); n > 10 && !testkit.RaceEnabled {
		t.Errorf("%v allocations for %d packets", n, len(routes))
	}
}

// noise returns messages of these lengths that do not shrink.
func noise(sizes ...int) (msgs [][]byte) {
	random := rand.NewChaCha8([32]byte{})
	for _, size := range sizes {
		msg := make([]byte, size)
		random.Read(msg)
		msgs = append(msgs, msg)
	}
	return msgs
}

func TestLongPacketsAreSplit(t *testing.T) {
	locked := func(c *Config) { c.SecretKey, c.Label = make([]byte, 32), strings.Repeat("l", 100) }
	for _, tc := range []struct {
		name    string
		change  func(*Config)
		msgs    [][]byte
		packets int
		tooLong int
	}{
		{"the longest safe packet", nil, noise(612, 612), 1, 0},
		{"a byte more", nil, noise(612, 613), 2, 0},
		{"key and label count", locked, noise(400, 400, 400), 2, 0},
		{"many short messages", nil, noise(slices.Repeat([]int{50}, 26)...), 2, 0},
		{"the length after compression counts", func(c *Config) { c.EnableCompression = true }, [][]byte{make([]byte, 690), make([]byte, 690)}, 1, 0},
		{"a long message takes no other with it", nil, noise(1300, 20, 20), 3, 1},
		{"a larger UDPBufferSize", func(c *Config) { c.UDPBufferSize++ }, noise(690, 690), 1, 1},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, tap := tapConfig("a")
				if c.EnableCompression = false; tc.change != nil {
					tc.change(c)
				}
				m := start(t, c)
				var parts [][]byte
				for _, msg := range tc.msgs {
					parts = append(parts, append([]byte{byte(wire.TypeUser)}, msg...))
				}
				d := &swim.Datagram{To: parseEndpoint("10.0.0.2:7946", "b"), Gossip: true}
				if err := m.sendParts(new(packetBuffers), d, parts, false); err != nil {
					t.Fatal(err)
				}
				synctest.Wait()
				sent, tooLong := tap.take(), 0
				var got [][]byte // the reverse of the order of delivery
				for i, p := range readBack(t, c, sent) {
					if got = append(p.user, got...); len(sent[i].buf) > safePacket {
						tooLong++
					}
				}
				if len(sent) != tc.packets || tooLong != tc.tooLong {
					t.Errorf("%d packets, %d of them too long", len(sent), tooLong)
				}
				if !slices.EqualFunc(got, tc.msgs, slices.Equal) {
					t.Error("the messages or their order have changed")
				}
			})
		})
	}
}

// sealAs returns msg as a packet of m for the named node.
func sealAs(m *Memberlist, sealing swim.Sealing, to string, msg []byte) []byte {
	b, _, err := m.encodePacket(new(packetBuffers), nil, [][]byte{msg}, &swim.Datagram{To: swim.Endpoint{Name: to}, Sealing: sealing})
	if err != nil {
		panic(err)
	}
	return b
}

// A node that is flooded with one recording keeps little memory, and sends fewer bytes than it receives.
func TestRecordingsCostLittle(t *testing.T) {
	sink := metertest.NewSink(t)
	ping := pingPacket("b", 1<<30).Buf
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
			recorded := sealAs(newWiretap(t, "a", sink, required).Memberlist, tc.sealing, "b", tc.msg)
			time.Sleep(time.Hour)
			b := newWiretap(t, "b", sink, func(c *Config) { required(c); c.Delegate = &userDelegate{meta: make([]byte, MetaMaxSize)} })
			befriend(b.Memberlist)
			const copies = 1000
			sent := 0
			for range copies {
				for _, p := range b.receives(recorded) {
					sent += len(p.buf)
				}
				time.Sleep(time.Millisecond)
			}
			if ratio := float64(sent) / float64(copies*len(recorded)); ratio > tc.most || sent == 0 {
				t.Errorf("%s: %.3f bytes sent for each one received", name, ratio)
			}
			if g := b.reader.guard; g != nil && (len(g.held) > maxHeld || g.heldBytes > maxHeldBytes) {
				t.Errorf("%s: %d packets with %d bytes wait", name, len(g.held), g.heldBytes)
			}
		})
	}
}

// The recording of a large compressed message must not use up what the node may decompress in a second.
func TestRecordingsKeepNoLargeMessageOut(t *testing.T) {
	sink := metertest.NewSink(t)
	large := wire.AppendCompressed(nil, append([]byte{byte(wire.TypeUser)}, make([]byte, packetExpansion-1)...))
	for _, sealing := range []swim.Sealing{swim.SealOld, swim.SealNew} {
		synctest.Test(t, func(t *testing.T) {
			a := newWiretap(t, "a", sink, required)
			recorded := sealAs(a.Memberlist, sealing, "b", large)
			time.Sleep(time.Hour)
			b := newWiretap(t, "b", sink, required)
			for range decompressRate / packetExpansion {
				b.receives(recorded)
			}
			if b.receives(sealAs(a.Memberlist, swim.SealNew, "b", large)); b.messages() != 1 || slices.Contains(sink.Reasons(), "malformed") {
				t.Errorf("the new message was not used, or a recording counts as malformed: %q", sink.Reasons())
			}
		})
	}
}

// received is what the receiver of a packet finds in it.
type received struct {
	user  [][]byte
	acks  []uint32
	alive []uint32 // incarnations
}

// readBack reads packets as their receiver does.
func readBack(t *testing.T, c *Config, sent []tapPacket) (packets []received) {
	t.Helper()
	for _, p := range sent {
		r := packetReader{m: &Memberlist{config: c, label: []byte(c.Label), log: newLogger(c), meter: meter.New(nil), name: "reader"}}
		body, ok := r.unwrap(bytes.Clone(p.buf))
		if !ok {
			t.Fatalf("cannot unwrap %x", p.buf)
		}
		r.room = packetExpansion
		var got received
		var walk func(b []byte)
		walk = func(b []byte) {
			switch wire.Type(b[0]) {
			case wire.TypeCompound:
				parts, err := wire.Parts(b[1:])
				if err != nil {
					t.Fatal(err)
				}
				for part, ok := parts.Next(); ok; part, ok = parts.Next() {
					walk(part)
				}
				if parts.Truncated() > 0 {
					t.Fatalf("truncated compound of %d bytes", len(b))
				}
			case wire.TypeCompress:
				var c wire.Compressed
				if _, err := c.Decode(b[1:]); err != nil {
					t.Fatal(err)
				}
				inner, err := wire.Decompress(nil, &c, wire.MaxDecompressed)
				if err != nil {
					t.Fatal(err)
				}
				walk(inner)
			case wire.TypeUser:
				got.user = append(got.user, b[1:])
			case wire.TypeAck:
				var a wire.Ack
				if _, err := a.Decode(b[1:]); err != nil {
					t.Fatal(err)
				}
				got.acks = append(got.acks, a.SeqNo)
			case wire.TypeAlive:
				var a wire.Alive
				if _, err := a.Decode(b[1:]); err != nil {
					t.Fatal(err)
				}
				got.alive = append(got.alive, a.Incarnation)
			}
		}
		walk(body)
		packets = append(packets, got)
	}
	return packets
}

func TestOnlyBroadcastsThatOthersSendTooAreRepeats(t *testing.T) {
	var r recentMessages
	r.received([][]byte{[]byte("any")})
	msgs := [][]byte{[]byte("m")}
	for _, fresh := r.indexOf(msgs[0]); !fresh; _, fresh = r.indexOf(msgs[0]) {
		msgs[0] = append(msgs[0], 'm') // because its hash equals a stored hash
	}
	for range 2 * passedLeast {
		if r.sent(msgs) {
			t.Fatal("a message that only this node sends is a repeat")
		}
	}
	if r.received(msgs) || !r.sent(msgs) {
		t.Error("a message that came back is new, or no repeat")
	}
	for range passedMost {
		r.sent(msgs)
	}
	if r.sent(msgs) {
		t.Error("a message that the program sends for ever is a repeat")
	}
}
