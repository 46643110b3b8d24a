package nodetest

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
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
			c, tap := TapConfig("a")
			d := &UserDelegate{}
			c.Delegate = d
			Start(t, c)
			msg := []byte("\x08hello")
			for depth := range packetNesting + 2 {
				tap.Packets <- PacketOf(bytes.Clone(msg))
				synctest.Wait()
				if calls := d.Take(); len(calls) == 1 != (depth <= packetNesting) {
					t.Errorf("depth %d: %q", depth, calls)
				}
				msg = wrap(msg)
			}
		})
	}
	deep := nest([]byte("\x08x"), 15000)
	synctest.Test(t, func(t *testing.T) {
		c, tap := TapConfig("a")
		Start(t, c)
		tap.Packets <- PacketOf(deep)
		tap.Packets <- PingPacket("a", 1)
		synctest.Wait()
		if sent := tap.Take(); len(sent) != 1 {
			t.Errorf("%d packets sent", len(sent))
		}
	})
}

func TestMessagesOfAPacketAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, tap := TapConfig("a")
		d := &UserDelegate{}
		c.Delegate = d
		c.HandoffQueueDepth = 1 << 20
		Start(t, c)
		one := []byte{byte(wire.TypeUser)}
		full := make([][]byte, 255)
		deliver := func(parts ...[]byte) int {
			tap.Packets <- PacketOf(wire.AppendCompound(nil, parts))
			synctest.Wait()
			return len(d.Take())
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
		c, tap := TapConfig("a")
		Start(t, c)
		pings := make([][]byte, 255)
		for i := range pings {
			pings[i] = wire.Ping{SeqNo: uint32(i), Node: []byte("a"), SourceAddr: []byte{203, 0, 113, 1}, SourcePort: 53}.Append(nil)
		}
		tap.Packets <- PacketOf(wire.AppendCompound(nil, pings))
		synctest.Wait()
		if n := len(tap.Take()); n != packetPings {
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
		c, tap := TapConfig("a")
		sizes := 0
		c.Delegate = MsgFunc(func(b []byte) { sizes += len(b) })
		Start(t, c)
		deliver := func(b []byte) int {
			sizes = 0
			tap.Packets <- PacketOf(b)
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
		c, tap := TapConfig("a")
		heard := 0
		c.Delegate = MsgFunc(func(b []byte) { heard += len(b) })
		Start(t, c)
		for _, test := range []struct {
			n    int
			want bool
		}{{packetExpansion + 1<<20, true}, {2 * packetExpansion, false}} {
			packet := long(test.n)
			if inside := test.n <= packetExpansionFactor*len(packet); inside != test.want || len(packet) <= packetExpansion/packetExpansionFactor {
				t.Fatalf("a packet of %d bytes for %d does not test the limit", len(packet), test.n)
			}
			heard = 0
			tap.Packets <- PacketOf(packet)
			synctest.Wait()
			if got := heard == test.n-1; got != test.want {
				t.Errorf("%d bytes came out of a packet of %d, for %d", heard, len(packet), test.n)
			}
			time.Sleep(time.Second) // restores decompressRate
		}
	})
}

// R72, H3: packets that ask for much decompression share a rate. Packets of an ordinary
// size do not count against that rate.
func TestDecompressionInASecondIsBounded(t *testing.T) {
	testkit.Heavy(t)
	message := func(n int) []byte {
		return wire.AppendCompressed(nil, append([]byte{byte(wire.TypeUser)}, make([]byte, n-1)...))
	}
	large, usual := message(packetExpansion), message(freeDecompressed)
	synctest.Test(t, func(t *testing.T) {
		c, tap := TapConfig("a")
		heard := 0
		c.Delegate = MsgFunc(func([]byte) { heard++ })
		Start(t, c)
		deliver := func(b []byte, times int) int {
			heard = 0
			for range times {
				tap.Packets <- PacketOf(b)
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

// An attacker can forge members and declare them dead. The node pings each of them over a stream.
func TestStreamPingsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, tap := TapConfig("a")
		var open, most atomic.Int32
		tap.Dialed = func(_ memberlist.Address, timeout time.Duration) (net.Conn, error) {
			n := open.Add(1)
			for was := most.Load(); n > was && !most.CompareAndSwap(was, n); was = most.Load() {
			}
			time.Sleep(timeout)
			open.Add(-1)
			return nil, errors.New("nobody there")
		}
		m := Start(t, c)
		const forged = 3 * maxStreamPings
		for i := range forged {
			name := fmt.Sprint(i)
			Tell(m, testkit.Alive(name, 1, 9), dead(name, 1))
		}
		time.Sleep(11 * time.Second) // longer than any dead message waits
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
		c, tap := TapConfig("a")
		Start(t, c)
		var silent []net.Conn
		for i := range maxStreams {
			near, far := net.Pipe()
			if i%2 == 1 { // one source gets half of the streams
				far = SourceConn{far, "203.0.113.1"}
			}
			tap.Streams <- far
			silent = append(silent, near)
		}
		synctest.Wait()
		near, far := net.Pipe()
		tap.Streams <- far
		began := time.Now()
		near.Write(wire.Ping{SeqNo: 1, Node: []byte("a")}.Append(nil))
		if b, _ := io.ReadAll(near); len(b) == 0 || time.Since(began) != c.TCPTimeout {
			t.Errorf("one too many got %x after %v, want an ack when the others have ended", b, time.Since(began))
		}
		time.Sleep(time.Second)
		for _, s := range silent {
			if _, err := s.Read(make([]byte, 1)); err != io.EOF {
				t.Fatalf("a silent stream is still open: %v", err)
			}
		}
		near, far = net.Pipe()
		tap.Streams <- far
		near.Write(wire.Ping{SeqNo: 1, Node: []byte("a")}.Append(nil))
		if b, err := io.ReadAll(near); err != nil || wire.Type(b[0]) != wire.TypeAck {
			t.Errorf("afterwards: %x, %v", b, err)
		}
		synctest.Wait() // the node closes a stream before it counts it as ended
		for i := range maxStreams {
			near, far := net.Pipe()
			defer near.Close()
			if i%2 == 1 { // one source gets half of the streams
				far = SourceConn{far, "203.0.113.1"}
			}
			tap.Streams <- far
			synctest.Wait()
			if near.SetReadDeadline(time.Now()) != nil { // a Pipe refuses that once the other end is closed
				t.Fatalf("%d streams that have ended are still counted", maxStreams-i)
			}
		}
	})
}

// X25: a host without the key sends halves of large frames. It gets two slots at most, and loses
// them to a member that keeps sending. 200 such frames also take all the bytes that streams share.
func TestHalfFramesHoldUpNobody(t *testing.T) {
	for _, test := range []struct{ hosts, frames int }{{1, 100}, {10, 100}, {1, 200}, {10, 200}} {
		hosts := test.hosts
		synctest.Test(t, func(t *testing.T) {
			c, tap := TapConfig("a")
			c.SecretKey = KeyA
			Start(t, c)
			half := binary.BigEndian.AppendUint32([]byte{byte(wire.TypeEncrypt)}, 1<<20)
			half = append(half, make([]byte, 300<<10)...)
			for i := range test.frames {
				near, far := net.Pipe()
				defer near.Close()
				tap.Streams <- SourceConn{far, fmt.Sprint("203.0.113.", i%hosts)}
				go near.Write(half)
			}
			time.Sleep(time.Second / 2)
			large := wire.PushPullHeader{UserStateLen: 1 << 20}.Append(nil)
			frame := sealedFrame(KeyA, append(large, make([]byte, 1<<20)...))
			near, far := net.Pipe()
			tap.Streams <- SourceConn{far, "10.0.0.2"}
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
			c, tap := TapConfig("a")
			Start(t, c)
			for range 3 * maxPushPulls {
				near, far := net.Pipe()
				defer near.Close()
				tap.Streams <- SourceConn{far, "203.0.113.1"}
				go near.Write(msg)
			}
			synctest.Wait()
			near, far := net.Pipe()
			defer near.Close()
			tap.Streams <- SourceConn{far, "10.0.0.2"}
			near.Write(wire.PushPullHeader{}.Append(nil))
			kind := make([]byte, 1)
			if _, err := near.Read(kind); err != nil || wire.Type(kind[0]) != wire.TypePushPull {
				t.Errorf("a member got %x, %v", kind, err)
			}
		})
	}
}

// Behind a proxy all joins come from one host, and v0.7.0 answers 127 at a time. Other hosts get in even then.
func TestOneHostMayHaveAllPushPulls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, tap := TapConfig("a")
		Start(t, c)
		answered := func(host func(i int) string) (n int) {
			for i := range 200 {
				near, far := net.Pipe()
				t.Cleanup(func() { near.Close() })
				tap.Streams <- SourceConn{far, host(i)}
				near.Write(wire.PushPullHeader{Join: true}.Append(nil))
				kind := make([]byte, 1) // the rest stays unread, so the slot stays taken
				near.Read(kind)
				if wire.Type(kind[0]) == wire.TypePushPull {
					n++
				}
			}
			return n
		}
		first := answered(func(int) string { return "127.0.0.6" })
		second := answered(func(int) string { return "10.0.0.2" })
		others := answered(func(i int) string { return fmt.Sprint("203.0.113.", i) })
		if first != maxPushPulls || second != 1 || others != 31 {
			t.Errorf("answers: %d to the first host, %d to the second, %d to all others", first, second, others)
		}
	})
}

// Within hostileRecovery after an attack the node must answer all its peers again.
const (
	hostilePeers    = 5
	hostileRecovery = 2 * time.Second
)

func hostileCluster(t *testing.T) (m *memberlist.Memberlist, peers []*memberlist.Memberlist) {
	for i := range hostilePeers + 1 {
		c := Loopback(fmt.Sprint("node", i))
		c.TCPTimeout = 2 * time.Second
		n := Start(t, c)
		if i == 0 {
			m = n
			continue
		}
		peers = append(peers, n)
		Join(t, n, m)
	}
	return m, peers
}

// recovers reports whether the node answers every peer and lists it as alive within
// hostileRecovery. Time in which the process waited for a CPU does not count, up to a minute in
// all.
func recovers(m *memberlist.Memberlist, peers []*memberlist.Memberlist) (why string, ok bool) {
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	began, waited := time.Now(), testkit.WaitedForCPU()
	over := func() bool {
		took := time.Since(began)
		return took > time.Minute || took-(testkit.WaitedForCPU()-waited) > hostileRecovery
	}
	for ; ; <-tick.C {
		why = ""
		for _, p := range peers {
			if _, err := p.Ping(m.LocalNode().Name, &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1), Port: int(m.LocalNode().Port)}); err != nil {
				why = fmt.Sprintf("%s gets no answer: %v", p.LocalNode().Name, err)
			}
			if n := Find(m, p.LocalNode().Name); n == nil || n.State != memberlist.StateAlive {
				why = fmt.Sprintf("%s is %+v", p.LocalNode().Name, n)
			}
		}
		if why == "" || over() {
			return why, why == ""
		}
	}
}

// The node gets 500 joins at once. All of them end, and the node keeps its peers.
func TestManyConcurrentJoins(t *testing.T) {
	m, peers := hostileCluster(t)
	addr := m.LocalNode().Address()
	var wg sync.WaitGroup
	var answered atomic.Int32
	for i := range 500 {
		wg.Go(func() {
			conn, err := net.DialTimeout("tcp", addr, 2*time.Second)
			if err != nil {
				return
			}
			defer conn.Close()
			conn.SetDeadline(time.Now().Add(5 * time.Second))
			b := wire.PushPullHeader{Nodes: 1, Join: true}.Append(nil)
			b = wire.NodeState{
				Name: fmt.Appendf(nil, "joiner%d", i), Addr: []byte{127, 0, 0, 1}, Port: 1, Incarnation: 1, Vsn: []byte{1, 5, 2, 0, 0, 0},
			}.Append(b)
			conn.Write(b)
			if n, _ := io.Copy(io.Discard, conn); n > 0 {
				answered.Add(1)
			}
		})
	}
	wg.Wait()
	if answered.Load() < maxPushPulls {
		t.Errorf("%d joins were answered", answered.Load())
	}
	if why, ok := recovers(m, peers); !ok {
		t.Error(why)
	}
}

// The node closes a stream that announces an encrypted frame beyond the limit.
func TestEndlessFramesEnd(t *testing.T) {
	m, peers := hostileCluster(t)
	conn, err := net.Dial("tcp", m.LocalNode().Address())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(5 * time.Second))
	conn.Write(binary.BigEndian.AppendUint32([]byte{byte(wire.TypeEncrypt)}, 1<<31))
	if _, err := io.Copy(io.Discard, conn); err != nil {
		t.Error("the stream was not ended:", err)
	}
	if why, ok := recovers(m, peers); !ok {
		t.Error(why)
	}
}

// sealedFrame encrypts a message for a stream without a label, in version 1.
func sealedFrame(key, msg []byte) []byte {
	header := binary.BigEndian.AppendUint32([]byte{byte(wire.TypeEncrypt)}, uint32(sealHeaderSize+len(msg)+gcmOf(key).Overhead()))
	return append(header, sealedPacket(key, msg, header)...)
}

// frameHeaderLen is the type and the length of an encrypted frame.
const frameHeaderLen = 1 + 4

// packetNesting is how deep the messages of a packet may be nested.
const packetNesting = 4

// packetExpansion is to how many bytes any packet may be decompressed.
const packetExpansion = 4 << 20

// packetExpansionFactor is to how many times its length a long packet may be decompressed.
const packetExpansionFactor = 16

// packetMessages is how many messages of a packet are read.
const packetMessages = 1024

// packetPings is how many pings of a packet are answered.
const packetPings = 4

// freeDecompressed is to how many bytes a packet is decompressed without counting against decompressRate.
const freeDecompressed = 4 << 10

// decompressRate is how many bytes are decompressed in a second.
const decompressRate = 16 << 20

// maxStreams is how many streams are served at a time.
const maxStreams = 1024

// maxPushPulls is how many push/pulls are answered at a time.
const maxPushPulls = 127

// maxStreamPings is how many pings over streams are under way at a time.
const maxStreamPings = 256
