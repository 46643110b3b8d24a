package memberlist

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
)

func nest(msg []byte, depth int) []byte {
	for range depth {
		msg = wire.AppendCompound(nil, [][]byte{msg})
	}
	return msg
}

// H3.
func TestNestingIsBounded(t *testing.T) {
	for _, wrap := range map[string]func(msg []byte) []byte{
		"compound": func(msg []byte) []byte { return nest(msg, 1) },
		"compress": func(msg []byte) []byte { return wire.AppendCompressed(nil, msg) },
	} {
		synctest.Test(t, func(t *testing.T) {
			c, tap := tapConfig("a")
			d := &userDelegate{}
			c.Delegate = d
			start(t, c)
			msg := []byte("\x08hello")
			for depth := range packetNesting + 2 {
				tap.packets <- packetOf(bytes.Clone(msg))
				synctest.Wait()
				if calls := d.take(); len(calls) == 1 != (depth <= packetNesting) {
					t.Errorf("depth %d: %q", depth, calls)
				}
				msg = wrap(msg)
			}
		})
	}
	deep := nest([]byte("\x08x"), 15000)
	synctest.Test(t, func(t *testing.T) {
		c, tap := tapConfig("a")
		start(t, c)
		tap.packets <- packetOf(deep)
		tap.packets <- pingPacket("a", 1)
		synctest.Wait()
		if sent := tap.take(); len(sent) != 1 {
			t.Errorf("%d packets sent", len(sent))
		}
	})
}

func TestMessagesOfAPacketAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, tap := tapConfig("a")
		d := &userDelegate{}
		c.Delegate = d
		c.HandoffQueueDepth = 1 << 20
		start(t, c)
		one := []byte{byte(wire.TypeUser)}
		full := make([][]byte, 255)
		deliver := func(parts ...[]byte) int {
			tap.packets <- packetOf(wire.AppendCompound(nil, parts))
			synctest.Wait()
			return len(d.take())
		}
		empty := wire.AppendCompound(nil, full)
		for i := range full {
			full[i] = one
		}
		inner := wire.AppendCompound(nil, full)
		const compounds = 1 + 4 // compounds count too; the limit is reached within the fourth inner compound
		if n := deliver(inner, inner, inner, inner, inner, inner); n != packetMessages-compounds {
			t.Errorf("%d messages, want %d", n, packetMessages-compounds)
		}
		// An empty message is refused but counts, because two million of them fit into
		// one compressed packet.
		if n := deliver(empty, empty, empty, empty, one); n != 0 {
			t.Errorf("%d messages behind %d empty ones", n, 4*len(full))
		}
		if n := deliver(empty, empty, empty, one); n != 1 {
			t.Errorf("%d messages behind %d empty ones", n, 3*len(full))
		}
	})
}

// R66 (ml#371): a packet of pings could flood a third party, because its sender decides where the acks go.
func TestPingsOfAPacketAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, tap := tapConfig("a")
		m := start(t, c)
		silence(m)
		pings := make([][]byte, 255)
		for i := range pings {
			pings[i] = wire.Ping{SeqNo: uint32(i), Node: []byte("a"), SourceAddr: []byte{203, 0, 113, 1}, SourcePort: 53}.Append(nil)
		}
		tap.packets <- packetOf(wire.AppendCompound(nil, pings))
		synctest.Wait()
		if n := len(tap.take()); n != packetPings {
			t.Errorf("%d answers, want %d", n, packetPings)
		}
	})
}

// R60 (ml#362): the limit holds for one compressed message and for several in one packet.
func TestDecompressionOfAPacketIsBounded(t *testing.T) {
	zeros := func(n int) []byte {
		return wire.AppendCompressed(nil, append([]byte{byte(wire.TypeUser)}, make([]byte, n-1)...))
	}
	synctest.Test(t, func(t *testing.T) {
		c, tap := tapConfig("a")
		sizes := 0
		c.Delegate = msgFunc(func(b []byte) { sizes += len(b) })
		start(t, c)
		deliver := func(b []byte) int {
			sizes = 0
			tap.packets <- packetOf(b)
			synctest.Wait()
			return sizes
		}
		if got := deliver(zeros(packetExpansion)); got != packetExpansion-1 {
			t.Errorf("at the limit %d bytes came out", got)
		}
		if got := deliver(zeros(packetExpansion + 1)); got != 0 {
			t.Errorf("over the limit %d bytes came out", got)
		}
		one := zeros(packetExpansion / 4)
		if got := deliver(wire.AppendCompound(nil, [][]byte{one, one, one, one, one, one})); got > packetExpansion {
			t.Errorf("of several %d bytes came out", got)
		}
	})
}

// Custom transports can carry packets longer than a UDP datagram.
func TestDecompressionOfALongPacketIsBounded(t *testing.T) {
	rnd := rand.New(rand.NewPCG(1, 1))
	long := func(n int) []byte {
		b := make([]byte, n)
		for i := range 300 << 10 {
			b[i] = byte(rnd.Uint32())
		}
		b[0] = byte(wire.TypeUser)
		return wire.AppendCompressed(nil, b)
	}
	synctest.Test(t, func(t *testing.T) {
		c, tap := tapConfig("a")
		heard := 0
		c.Delegate = msgFunc(func(b []byte) { heard += len(b) })
		start(t, c)
		for _, test := range []struct {
			n    int
			want bool
		}{{packetExpansion + 1<<20, true}, {2 * packetExpansion, false}} {
			packet := long(test.n)
			if inside := test.n <= packetExpansionFactor*len(packet); inside != test.want || len(packet) <= packetExpansion/packetExpansionFactor {
				t.Fatalf("a packet of %d bytes for %d does not test the limit", len(packet), test.n)
			}
			heard = 0
			tap.packets <- packetOf(packet)
			synctest.Wait()
			if got := heard == test.n-1; got != test.want {
				t.Errorf("%d bytes came out of a packet of %d, for %d", heard, len(packet), test.n)
			}
			time.Sleep(time.Second) // restores decompressRate
		}
	})
}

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

// R72, H3: packets that ask for much decompression share a rate. Packets of an ordinary
// size do not count against that rate.
func TestDecompressionInASecondIsBounded(t *testing.T) {
	message := func(n int) []byte {
		return wire.AppendCompressed(nil, append([]byte{byte(wire.TypeUser)}, make([]byte, n-1)...))
	}
	large, usual := message(packetExpansion), message(freeDecompressed)
	synctest.Test(t, func(t *testing.T) {
		c, tap := tapConfig("a")
		heard := 0
		c.Delegate = msgFunc(func([]byte) { heard++ })
		start(t, c)
		deliver := func(b []byte, times int) int {
			heard = 0
			for range times {
				tap.packets <- packetOf(b)
				synctest.Wait()
			}
			return heard
		}
		const inASecond = decompressRate / packetExpansion
		if n := deliver(large, 20); n != inASecond {
			t.Errorf("%d of 20 at once", n)
		}
		if n := deliver(usual, 1000); n != 1000 {
			t.Errorf("%d of 1000 ordinary ones after that", n)
		}
		time.Sleep(time.Second / 2)
		if n := deliver(large, 20); n != inASecond/2 {
			t.Errorf("%d of 20 half a second later", n)
		}
		time.Sleep(time.Hour)
		if n := deliver(large, 20); n != inASecond {
			t.Errorf("%d of 20 after an hour", n)
		}
	})
}

func TestFreeInflationFollowsTheConfiguredSize(t *testing.T) {
	for size, want := range map[int]int{0: freeDecompressed, freeDecompressed: freeDecompressed, 9000: 9000, freeDecompressedMax + 1: freeDecompressedMax} {
		if got := (&Config{UDPBufferSize: size}).freeDecompression(); got != want {
			t.Errorf("UDPBufferSize %d: %d bytes, want %d", size, got, want)
		}
	}
}

// H50: one host cannot use up maxStreams.
func TestStreamsOfOneSourceAreBounded(t *testing.T) {
	var s sourceLimit
	at := func(ip string) net.Conn { return &addrConn{addr: &net.TCPAddr{IP: net.ParseIP(ip), Port: 1}} }
	for range maxStreamsPerSource {
		if !s.enter(sourceOf(at("192.0.2.1"))) {
			t.Fatal("refused too early")
		}
	}
	if s.enter(sourceOf(at("192.0.2.1"))) || s.enter(sourceOf(at("::ffff:192.0.2.1"))) {
		t.Error("one too many")
	}
	if !s.enter(sourceOf(at("192.0.2.2"))) {
		t.Error("another source was refused")
	}
	s.leave(sourceOf(at("192.0.2.1")))
	if !s.enter(sourceOf(at("192.0.2.1"))) {
		t.Error("a stream that ended still counts")
	}
	if sourceOf(at("2001:db8::1")) != sourceOf(at("2001:db8::2")) || sourceOf(at("2001:db8::1")) == sourceOf(at("2001:db8:0:1::1")) {
		t.Error("a source of IPv6 is not a /64")
	}
	if sourceOf(&addrConn{}) != sourceOf(&addrConn{addr: &MockAddress{}}) {
		t.Error("sources without addresses differ")
	}
	for range maxStreamsPerSource {
		s.leave(sourceOf(at("192.0.2.1")))
	}
	s.leave(sourceOf(at("192.0.2.2")))
	if len(s.count) != 0 {
		t.Errorf("%d sources are remembered", len(s.count))
	}
}

type addrConn struct {
	net.Conn
	addr net.Addr
}

func (c *addrConn) RemoteAddr() net.Addr { return c.addr }

// A forger can invent members and declare them dead. The node pings each of them over a
// stream.
func TestStreamPingsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, tap := tapConfig("a")
		var open, most atomic.Int32
		tap.dialed = func(_ Address, timeout time.Duration) (net.Conn, error) {
			n := open.Add(1)
			for was := most.Load(); n > was && !most.CompareAndSwap(was, n); was = most.Load() {
			}
			time.Sleep(timeout)
			open.Add(-1)
			return nil, errors.New("nobody there")
		}
		m := start(t, c)
		const forged = 3 * maxStreamPings
		var news []*swim.Message
		for i := range forged {
			name := fmt.Sprint(i)
			news = append(news, alive(*testkit.Alive(name, 1, 9)), dead(name, 1))
		}
		m.feed(news...)
		time.Sleep(11 * time.Second) // longer than any verdict waits
		if n := most.Load(); n != maxStreamPings {
			t.Errorf("%d at a time", n)
		}
		if n := m.NumMembers(); n != 1 {
			t.Errorf("%d members", n)
		}
	})
}

func TestSilentStreamsEndAndDoNotBlockOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, tap := tapConfig("a")
		m := start(t, c)
		var silent []net.Conn
		for range maxStreams {
			near, far := net.Pipe()
			tap.streams <- far
			silent = append(silent, near)
		}
		synctest.Wait()
		near, far := net.Pipe()
		tap.streams <- far
		if _, err := near.Read(make([]byte, 1)); err != io.EOF {
			t.Errorf("one too many was served: %v", err)
		}
		time.Sleep(c.TCPTimeout + time.Second)
		for _, s := range silent {
			if _, err := s.Read(make([]byte, 1)); err != io.EOF {
				t.Fatalf("a silent stream is still open: %v", err)
			}
		}
		near, far = net.Pipe()
		tap.streams <- far
		near.Write(wire.Ping{SeqNo: 1, Node: []byte("a")}.Append(nil))
		if b, err := io.ReadAll(near); err != nil || wire.Type(b[0]) != wire.TypeAck {
			t.Errorf("afterwards: %x, %v", b, err)
		}
		synctest.Wait() // the node closes a stream before it counts it as ended
		if n := m.streams.inbound.Load(); n != 0 {
			t.Errorf("%d streams counted", n)
		}
	})
}

// sourceConn is a connection from a host.
type sourceConn struct {
	net.Conn
	host string
}

func (c sourceConn) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.ParseIP(c.host), Port: 1} }

// X25: a host without the key sends halves of large frames. It gets two places at most, and loses
// them to a member that keeps sending.
func TestHalfFramesHoldUpNobody(t *testing.T) {
	for _, hosts := range []int{1, 10} {
		synctest.Test(t, func(t *testing.T) {
			c, tap := tapConfig("a")
			c.SecretKey = keyA
			m := start(t, c)
			half := binary.BigEndian.AppendUint32([]byte{byte(wire.TypeEncrypt)}, 1<<20)
			half = append(half, make([]byte, 300<<10)...)
			for i := range 100 {
				near, far := net.Pipe()
				defer near.Close()
				tap.streams <- sourceConn{far, fmt.Sprint("203.0.113.", i%hosts)}
				go near.Write(half)
			}
			time.Sleep(time.Second / 2)
			large := wire.PushPullHeader{UserStateLen: 1 << 20}.Append(nil)
			frame, err := m.encodeFrame(whole(append(large, make([]byte, 1<<20)...)), nil)
			if err != nil {
				t.Fatal(err)
			}
			near, far := net.Pipe()
			tap.streams <- sourceConn{far, "10.0.0.2"}
			began := time.Now()
			near.Write(frame)
			if n, err := near.Read(make([]byte, 1)); n == 0 || time.Since(began) > 3*time.Second {
				t.Errorf("%d hosts: answered after %v: %v", hosts, time.Since(began), err)
			}
			near.Close()
		})
	}
}

// X26: one host sends only the headers of push/pulls, or never reads the answers. The node still
// answers the push/pull of a member.
func TestHalfPushPullsKeepNobodyOut(t *testing.T) {
	for _, msg := range [][]byte{wire.PushPullHeader{Nodes: 1}.Append(nil), wire.PushPullHeader{}.Append(nil)} {
		synctest.Test(t, func(t *testing.T) {
			c, tap := tapConfig("a")
			start(t, c)
			for range 3 * maxPushPulls {
				near, far := net.Pipe()
				defer near.Close()
				tap.streams <- sourceConn{far, "203.0.113.1"}
				go near.Write(msg)
			}
			synctest.Wait()
			near, far := net.Pipe()
			defer near.Close()
			tap.streams <- sourceConn{far, "10.0.0.2"}
			near.Write(wire.PushPullHeader{}.Append(nil))
			kind := make([]byte, 1)
			if _, err := near.Read(kind); err != nil || wire.Type(kind[0]) != wire.TypePushPull {
				t.Errorf("a member got %x, %v", kind, err)
			}
		})
	}
}

func TestManyStatesTakeAPlace(t *testing.T) {
	c, _ := tapConfig("a")
	c.EnableCompression = true
	b := wire.PushPullHeader{Nodes: largeStates + 1}.Append(nil)
	for range largeStates + 1 {
		b = wire.NodeState{}.Append(b)
	}
	frame, err := reader(c, nil, 0).m.encodeFrame(whole(b), nil)
	if err != nil {
		t.Fatal(err)
	}
	r := reader(c, frame, 4096)
	if _, err := r.readType(); err != nil {
		t.Fatal(err)
	}
	if _, err := r.m.readState(r); err != nil || r.places().Len() != 1 {
		t.Errorf("%v, %d places", err, r.places().Len())
	}
	if r.close(); r.places().Len() != 0 {
		t.Error("the place was not given back")
	}
}
