// Streams (stream.go) and the frames on them (frame.go).

package memberlist

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	metrics "github.com/hashicorp/go-metrics"

	"github.com/swimguard/memberlist/internal/seal"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/metertest"
	"github.com/swimguard/memberlist/internal/wire"
)

func TestFramesComeBackAsTheyWereSent(t *testing.T) {
	for _, size := range []int{0, 1, 100, 70000, largeFrame + 1, 1 << 20} {
		msg := append([]byte{byte(wire.TypeUser)}, bytes.Repeat([]byte("ab c"), size/4)...)
		for _, version := range []uint8{1, 2} {
			for _, key := range [][]byte{nil, make([]byte, 32)} {
				for _, algorithm := range []CompressionAlgorithm{"", CompressionAlgorithmLZW, CompressionAlgorithmSnappy} {
					c, _ := tapConfig("a")
					c.ProtocolVersion, c.Label = version, "blue"
					c.EnableCompression, c.CompressionAlgorithm = algorithm != "", algorithm
					if key != nil {
						c.Keyring, _ = NewKeyring(nil, key)
					}
					r := reader(c, nil, 0)
					frame, err := r.m.encodeFrame(whole(msg), r.m.label)
					if err != nil {
						t.Fatal(err)
					}
					r = reader(c, frame, 1<<14)
					kind, err := r.readType()
					if err != nil || kind != wire.TypeUser {
						t.Fatalf("size %d, version %d, key %v, %q: %d, %v", size, version, key != nil, algorithm, kind, err)
					}
					got, err := r.take(len(msg) - 1)
					if err != nil || !bytes.Equal(got, msg[1:]) {
						t.Errorf("size %d: %d bytes, %v", size, len(got), err)
					}
					r.close()
					if n := r.places().Len(); n != 0 {
						t.Errorf("%d places still taken", n)
					}
				}
			}
		}
	}
}

// R59 and R61 (ml#357, ml#361), H48, H49: the node allocates memory for what arrives, not
// for what a header announces.
func TestStreamsAreBounded(t *testing.T) {
	plain := func(h wire.PushPullHeader) []byte { return h.Append(nil) }
	sealedLength := func(n uint32) []byte { return binary.BigEndian.AppendUint32([]byte{byte(wire.TypeEncrypt)}, n) }
	endless := append(plain(wire.PushPullHeader{Nodes: 1}), 0x81, 0xa4, 'N', 'a', 'm', 'e', 0xdb, 0xff, 0xff, 0xff, 0xff)
	for _, test := range []struct {
		name  string
		in    []byte
		more  int // how many zero bytes follow
		key   bool
		want  error
		most  int // how many bytes may be read before the frame is refused
		alloc uint64
	}{
		{"too many node states", plain(wire.PushPullHeader{Nodes: wire.MaxNodeStates + 1}), 0, false, ErrMalformed, 64, 1 << 20},
		{"the most node states, none of which comes", plain(wire.PushPullHeader{Nodes: wire.MaxNodeStates}), 0, false, io.ErrUnexpectedEOF, 64, 1 << 20},
		{"negative node states", plain(wire.PushPullHeader{Nodes: -1}), 0, false, ErrMalformed, 64, 1 << 20},
		{"too much user state", plain(wire.PushPullHeader{UserStateLen: wire.MaxUserState + 1}), 0, false, ErrMalformed, 64, 1 << 20},
		{"user state that does not come", plain(wire.PushPullHeader{UserStateLen: wire.MaxUserState}), 100, false, io.ErrUnexpectedEOF, 256, 1 << 20},
		{"a name without end", endless, 1 << 20, false, errFrameTooLarge, 2 * maxStruct, 1 << 20},
		{"too long an encrypted frame", sealedLength(wire.MaxCiphertext + 1), 0, true, ErrMalformed, 5, 1 << 20},
		{"an encrypted frame that does not come", sealedLength(wire.MaxCiphertext), 100, true, io.ErrUnexpectedEOF, 256, 1 << 20},
		{"an encrypted frame of nothing", sealedLength(0), 0, true, ErrDecrypt, 5, 1 << 20},
		{"a compressed frame without end", []byte("\x09\x82\xa4Algo\x00\xa3Buf\xdb\xff\xff\xff\xff"), 100, false, errFrameTooLarge, 256, 1 << 20},
		{"a compressed frame that does not come", []byte("\x09\x82\xa4Algo\x00\xa3Buf\xdb\x00\xff\xff\xff"), 100, false, io.ErrUnexpectedEOF, 256, 1 << 20},
		{"a compressed frame of nothing", []byte("\x09\x82\xa4Algo\x00\xa3Buf\xa3\x00\x03\x02"), 0, false, errFrameEmpty, 64, 1 << 20},
	} {
		t.Run(test.name, func(t *testing.T) {
			c, _ := tapConfig("a")
			if test.key {
				c.Keyring, _ = NewKeyring(nil, make([]byte, 16))
			}
			r := reader(c, append(bytes.Clone(test.in), make([]byte, test.more)...), 1024)
			_, err := r.readType()
			if err == nil {
				_, err = r.m.readState(r)
			}
			if !errors.Is(err, test.want) {
				t.Errorf("%v, want %v", err, test.want)
			}
			if r.read > test.most {
				t.Errorf("%d bytes read, at most %d", r.read, test.most)
			}
			if cap(r.buf) > int(test.alloc) {
				t.Errorf("%d bytes allocated", cap(r.buf))
			}
		})
	}
}

// A struct that arrives byte by byte must be short, because the node decodes it again for each
// byte.
func TestStructsThatTrickleInAreBounded(t *testing.T) {
	for _, test := range []struct {
		name, segment int
		ok            bool
	}{{maxStruct - 100, 1024, true}, {2 << 10, 1, true}, {8 << 10, 1, false}} {
		state := wire.NodeState{Name: make([]byte, test.name)}.Append(nil)
		c, _ := tapConfig("a")
		r := reader(c, append(wire.PushPullHeader{Nodes: 1}.Append(nil)[1:], state...), test.segment)
		_, err := r.m.readState(r)
		if test.ok && err != nil || !test.ok && (err != errFrameTooLarge || r.read > 4<<10) {
			t.Errorf("%d bytes, %d at a time: %v after %d", test.name, test.segment, err, r.read)
		}
	}
}

func TestUserMessageLimits(t *testing.T) {
	for _, test := range []struct {
		length int
		ok     bool
	}{{-1, false}, {wire.MaxUserMessage + 1, false}, {0, true}, {3, true}} {
		c, _ := tapConfig("a")
		r := reader(c, append(wire.UserHeader{UserMsgLen: test.length}.Append(nil)[1:], "abc"...), 100)
		if _, err := r.m.takeUserMessage(r); (err == nil) != test.ok {
			t.Errorf("length %d: %v", test.length, err)
		}
	}
}

func TestFallbackPingOverAStream(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network MockNetwork
		b := start(t, testConfig(&network, "b"))
		c, tap := tapConfig("a") // its packets are lost
		c.ProbeInterval = time.Second
		mock := network.NewTransport("a")
		tap.dialed = mock.DialAddressTimeout
		var off, asked atomic.Bool
		c.DisableTcpPingsForNode = func(name string) bool {
			asked.Store(name == "b")
			return off.Load()
		}
		d := &userDelegate{}
		c.Events = d
		m := start(t, c)
		join(t, m, b)
		time.Sleep(30 * time.Second)
		if find(m, "b") == nil {
			t.Errorf("b was lost although its stream answers: %q", d.take())
		}
		off.Store(true)
		ping := swim.Dial{Kind: swim.DialPing, To: nodeEndpoint(b.LocalNode()), Seq: 1, Deadline: time.Now().Add(time.Second)}
		if m.dialPing(ping) == nil || !asked.Load() {
			t.Error("a ping that was switched off went out")
		}
		off.Store(false)
		if m.dialPing(ping) != nil {
			t.Error("no answer")
		}
		ping.Deadline = time.Now()
		if m.dialPing(ping) == nil {
			t.Error("an answer after the deadline")
		}
		m.Shutdown()
	})
}

// A closed stream does not prove a wrong label, because a killed process closes its streams too.
func TestUnansweredPingBlamesNoLabel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, tap := tapConfig("a")
		w := &logLines{}
		c.Logger.SetOutput(w)
		tap.dialed = answerWith(nil)
		start(t, c).dialForAck(swim.Dial{Kind: swim.DialPing, To: swim.Endpoint{Name: "b"}, Deadline: time.Now().Add(time.Minute)})
		if !strings.Contains(w.text(), "Failed fallback TCP ping: EOF\n") {
			t.Errorf("the log: %q", w.text())
		}
	})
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

// sourceConn is a connection from a host.
type sourceConn struct {
	net.Conn
	host string
}

func (c sourceConn) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.ParseIP(c.host), Port: 1} }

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

// wiretap is a node whose packets and frames the test takes, changes and delivers.
type wiretap struct {
	*Memberlist
	tap  *tapTransport
	user *userDelegate
}

func newWiretap(t *testing.T, name string, sink *metertest.Sink, configure func(*Config)) *wiretap {
	t.Helper()
	c, tap := tapConfig(name)
	w := &wiretap{tap: tap, user: &userDelegate{state: []byte("the state of " + name)}}
	c.Delegate, c.MetricLabels = w.user, []metrics.Label{sink.Label}
	configure(c)
	w.Memberlist = start(t, c)
	return w
}

// packet returns a packet with which the node sends a user message.
func (w *wiretap) packet(t *testing.T) []byte {
	t.Helper()
	silence(w.Memberlist)
	w.tap.take()
	if err := w.SendBestEffort(&Node{Name: "b", Addr: net.IPv4(127, 0, 0, 1), Port: 9, PMax: 5}, []byte("a word")); err != nil {
		t.Fatal(err)
	}
	synctest.Wait()
	sent := w.tap.take()
	if len(sent) != 1 {
		t.Fatalf("%d packets", len(sent))
	}
	return sent[0].buf
}

func keyed(keys ...byte) func(*Config) {
	return func(c *Config) {
		c.Keyring = new(Keyring)
		for _, k := range keys {
			c.Keyring.AddKey(testKey(k, 16))
		}
	}
}

// Node states stay in memory after they have been read, so they count towards largeFrame.
func TestFewLongStatesAreALargeFrame(t *testing.T) {
	c, _ := tapConfig("a")
	m := start(t, c)
	const states = 100
	frame := wire.PushPullHeader{Nodes: states}.Append(nil)
	for range states {
		frame = wire.NodeState{Meta: make([]byte, 2*largeFrame/states)}.Append(frame)
	}
	r := &frameReader{m: m, conn: &inputConn{in: frame[1:]}}
	defer r.close()
	if _, err := m.readState(r); err != nil || r.place == nil {
		t.Errorf("%d bytes were read: error %v, place %v", r.read, err, r.place)
	}
}

// X25 and X26 with SealRequired: a stranger gets no place at all, even with many hosts and a recording.
func TestStrangersGetNoPlace(t *testing.T) {
	sink := metertest.NewSink(t)
	synctest.Test(t, func(t *testing.T) {
		a, b := newWiretap(t, "a", sink, required), newWiretap(t, "b", sink, required)
		a.user.state, b.user.state = make([]byte, 1<<20), make([]byte, 1<<20)
		var recorded [5][]byte
		a.tap.dialed = b.through(func(n int, f []byte) []byte { recorded[n] = f; return f })
		join(t, a.Memberlist, b.Memberlist)
		old, _ := a.encodeFrame(whole(a.user.state), nil)
		challenge, request := recorded[1], recorded[3]
		attacks := [][]byte{
			old[:300<<10],
			request[:300<<10],
			slices.Concat(challenge, request[:300<<10]),
			slices.Concat(challenge, request[:seal.PartLen]),
			slices.Concat(challenge, request[:37]),
			challenge,
			wire.PushPullHeader{Nodes: 1}.Append(nil),
		}
		for i := range 3 * maxPushPulls {
			near, far := net.Pipe()
			defer near.Close()
			b.tap.streams <- sourceConn{far, fmt.Sprint("203.0.113.", i%100)}
			go near.Write(attacks[i%len(attacks)])
			go io.Copy(io.Discard, near)
		}
		synctest.Wait()
		if large, pushPulls := b.streams.large.Len(), b.streams.pushPulls.Len(); large+pushPulls > 0 {
			t.Errorf("strangers have %d places for large frames and %d for push/pulls", large, pushPulls)
		}
		began := time.Now()
		if join(t, a.Memberlist, b.Memberlist); time.Since(began) > 0 {
			t.Errorf("a join took %v", time.Since(began))
		}
	})
}
