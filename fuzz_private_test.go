// Fuzzing of a whole node with packets and streams. Parsers have fuzz targets of their
// own.

package memberlist

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"fmt"
	"io"
	"math"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/meter"
	"github.com/swimguard/memberlist/internal/rate"
	"github.com/swimguard/memberlist/internal/seal"
	"github.com/swimguard/memberlist/internal/sim/simnet"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
)

// fuzzKey is the key of the node, which the fuzzer knows too.
var fuzzKey = []byte("0123456789abcdef")

type fuzzWrap struct {
	name        string
	label       string
	sealed      bool
	sealVersion uint8
	compress    string // "lzw", "snappy" or none
	checksum    bool
	certified   bool // the node requires certificates
}

// fuzzWraps holds the ways to wrap a fuzzed message so that it reaches the node: plain,
// and in every layer that a sender can add. The node is configured to match.
var fuzzWraps = []fuzzWrap{
	{name: "plain"},
	{name: "labelled", label: "blue"},
	{name: "sealed", sealed: true, sealVersion: sealUnpadded},
	{name: "sealed with padding", sealed: true, sealVersion: sealPadded},
	{name: "compressed", compress: "lzw"},
	{name: "snappy", compress: "snappy"},
	{name: "checksum", checksum: true},
	{name: "everything", label: "blue", sealed: true, sealVersion: sealUnpadded, compress: "lzw", checksum: true},
	{name: "raw bytes to a node with a key and a label", label: "blue", sealed: true, sealVersion: 255},
	{name: "certified", certified: true},
	{name: "version 2", sealed: true, sealVersion: seal.Addressed},
	{name: "version 2 and everything", label: "blue", sealed: true, sealVersion: seal.Addressed, compress: "lzw", checksum: true},
	{name: "version 2 with a wrong clock, or without a handshake", sealed: true, sealVersion: seal.Unaddressed},
}

// fuzzNode returns a node without sockets, whose only goroutine is a writeLoop. The fuzz targets call what
// packetLoop and streamLoop would call.
func fuzzNode(f *testing.F, w fuzzWrap) (*Memberlist, *tapTransport) {
	conf, tap := tapConfig("a")
	conf.Label = w.label
	if w.sealed {
		conf.Keyring, _ = NewKeyring(nil, fuzzKey)
	}
	ctx, cancel := context.WithCancelCause(context.Background())
	m := &Memberlist{
		config: conf, created: time.Now().Add(-time.Minute), name: conf.Name, label: []byte(w.label), transport: tap, aware: tap,
		log: newLogger(conf), meter: meter.New(nil), waits: make(map[swim.Ticket]chan<- swim.Completion),
		wakeup: newWakeup(), ctx: ctx, cancel: cancel, stop: make(chan struct{}), done: make(chan struct{}),
	}
	if w.certified {
		conf.Identity = fuzzIdentity("a")
		m.identity = &identity{Identity: *conf.Identity}
	}
	m.streams.init()
	m.renew()
	f.Cleanup(func() { close(m.stop) }) // ends writeLoop
	return m, tap
}

// renew resets the node, so that every input meets the same state: this node and the
// members b and c.
func (m *Memberlist) renew() {
	m.view = new(view)
	m.swim = core.New(m.config.coreParams(), simnet.NewRand(1, 1))
	self := m.selfNode(net.IPv4(10, 0, 0, 1).To4(), 7946, nil)
	m.self.Store(self)
	member := *self
	if id := m.identity; id != nil {
		id.gossip, id.pushed = rate.Limiter{}, rate.Limiter{}
		first := m.swim.Introduce(time.Now(), (*swim.Node)(self), wire.Credential{Key: id.publicKey(), Certificate: id.Certificate})
		first.Signature, _ = sign(id.Key, first.Bytes(nil))
	}
	m.step(func(s *core.Core, now time.Time) {
		s.Start(now, (*swim.Node)(&member))
		for _, name := range []string{"b", "c"} {
			a := *testkit.Alive(name, 5, name[0]-'a'+1)
			if m.identity != nil {
				a = fuzzRecord(name, 5)
			}
			s.Handle(now, alive(a))
		}
		s.ForgetNews()
	})
}

// fuzzIdentity is the same in each process, so that the signatures in the corpus stay right.
func fuzzIdentity(name string) *Identity {
	key := ownKey(name[0])
	certificate, _ := SignMember(ownKey(0), "", name, publicKeyOf(key), time.Unix(math.MaxUint32, 0))
	return &Identity{Key: key, Certificate: certificate, Authorities: []ed25519.PublicKey{publicKeyOf(ownKey(0))}, Require: true}
}

// fuzzRecord returns a record that its member has signed. The metadata is the name and the incarnation.
func fuzzRecord(name string, incarnation uint32) wire.Alive {
	a := *testkit.Alive(name, incarnation, name[0]-'a'+1)
	a.Meta = fmt.Append(nil, name, incarnation)
	return signedBy(a, fuzzIdentity(name))
}

// signedInputs returns messages for a certified node, as packets and as a push/pull: an update,
// a newcomer, the node's own record and a goodbye.
func signedInputs() (packets [][]byte, pushPull []byte) {
	pushPull = wire.PushPullHeader{Nodes: 3, Join: true}.Append(nil)
	for _, name := range []string{"b", "d", "a"} {
		a := fuzzRecord(name, 6)
		packets = append(packets, a.Append(nil), wire.Ack{Alive: a.Append(nil)[1:]}.Append(nil))
		pushPull = stateOf(a).Append(pushPull)
	}
	goodbye := wire.Credential{Key: publicKeyOf(ownKey('c')), Signature: ed25519.Sign(ownKey('c'), wire.GoodbyeStatement(nil, []byte("c"), 5, 0))}
	return append(packets, wire.Dead{Incarnation: 5, Node: []byte("c"), From: []byte("c"), Sig: goodbye.Goodbye()}.Append(nil)), pushPull
}

var certifiedWay = byte(slices.IndexFunc(fuzzWraps, func(w fuzzWrap) bool { return w.certified }))

// goldenInputs returns the messages of a file in testdata/wire up to 2048 bytes.
func goldenInputs(f *testing.F, file string) (inputs [][]byte) {
	f.Helper()
	for _, v := range readVectors[struct{ Hex string }](f, file) {
		if b := unhex(f, v.Hex); len(b) <= 2048 {
			inputs = append(inputs, b)
		}
	}
	if len(inputs) < 10 {
		f.Fatalf("only %d inputs in %s", len(inputs), file)
	}
	return inputs
}

// wrapFuzzed puts msg into the layers of fuzzWraps[way].
func wrapFuzzed(way int, msg []byte) []byte {
	w := fuzzWraps[way]
	b := bytes.Clone(msg)
	switch w.compress {
	case "lzw":
		b = wire.AppendCompressed(nil, b)
	case "snappy":
		b = wire.AppendSnappy(nil, b)
	}
	if w.checksum {
		b = append(make([]byte, wire.ChecksumLen), b...)
		wire.PutChecksum(b)
	}
	if seal.IsVersion2([]byte{w.sealVersion}) {
		now := seal.Time{Unix: time.Now().Unix()}
		if w.sealVersion == seal.Unaddressed {
			now.Unix -= 3600
		}
		key, _ := seal.NewKey(fuzzKey)
		h := new(seal.Sender).Next(now, &key, w.sealVersion == seal.Addressed)
		var c seal.Cipher
		c.Reset(&key, &h, &seal.Scope{Label: []byte(w.label), To: "a"})
		b = c.Seal(h[:], b)
	} else if w.sealed && w.sealVersion != 255 {
		ring, _ := NewKeyring(nil, fuzzKey)
		buf := append(make([]byte, sealHeaderSize, sealHeaderSize+len(b)+64), b...)
		b, _ = ring.primary().seal(buf[:0], w.sealVersion, buf[sealHeaderSize:], []byte(w.label))
	}
	if w.sealVersion != 255 {
		b = append(labelHeader(w.label), b...)
	}
	return b
}

// FuzzPacketPath gives the input to a node as a packet: as it is, and as the innermost
// message of every kind of packet that the node accepts. The node must not panic, must
// keep its table consistent and itself alive, and must not store or send more than the
// limits for one packet allow.
func FuzzPacketPath(f *testing.F) {
	for way := range fuzzWraps {
		f.Add(byte(way), []byte{})
		f.Add(byte(way), []byte("\x0f\x00\x01\x01b\x0a\x00\x00\x02m")) // a short record
		f.Add(byte(way), append([]byte{byte(wire.TypeChallenge)}, pingPacket("", 0).Buf[1:]...))
		f.Add(byte(way), append([]byte{byte(wire.TypeProof)}, make([]byte, seal.HeaderLen)...))
		f.Add(byte(way), append(labelHeader("blue"), wrapFuzzed(len(fuzzWraps)-1, []byte{byte(wire.TypeUser)})...))
	}
	for i, b := range append(goldenInputs(f, "packets.json"), goldenInputs(f, "malformed.json")...) {
		f.Add(byte(i), b)
		f.Add(byte(0), b)
		f.Add(certifiedWay, b)
	}
	signed, _ := signedInputs()
	for _, b := range signed {
		f.Add(certifiedWay, b)
	}
	type node struct {
		m   *Memberlist
		tap *tapTransport
	}
	nodes := make([]node, len(fuzzWraps))
	for i, w := range fuzzWraps {
		nodes[i].m, nodes[i].tap = fuzzNode(f, w)
	}
	f.Fuzz(func(t *testing.T, way byte, in []byte) {
		if len(in) > 64<<10 {
			return
		}
		i := int(way) % len(fuzzWraps)
		m, tap := nodes[i].m, nodes[i].tap
		m.renew()
		packet := wrapFuzzed(i, in)
		if len(packet) == 0 {
			return
		}
		m.outbox.flush(context.Background())
		tap.take()
		r := packetReader{m: m}
		r.handle(&Packet{Buf: packet, From: &net.UDPAddr{IP: net.IPv4(10, 0, 0, 2), Port: 7946}, Timestamp: time.Now()})
		m.outbox.flush(context.Background())
		if r.messages > packetMessages+1 || r.room < 0 {
			t.Errorf("%d messages, %d bytes of room", r.messages, r.room)
		}
		// The node answers packetPings pings. Each dead message may cause a last ping to
		// one of the two members.
		if n := len(tap.take()); n > 2*packetPings+4 {
			t.Errorf("%d packets sent for one", n)
		}
		checkFuzzed(t, m, 3+packetMessages)
	})
}

// checkFuzzed checks that the table is consistent, has at most most members, and that the
// node is alive in it. A certified node must list only what members have signed.
func checkFuzzed(t *testing.T, m *Memberlist, most int) {
	t.Helper()
	m.mu.Lock()
	defer m.mu.Unlock()
	if err := m.swim.Check(); err != nil {
		t.Error(err)
	}
	if n := len(m.swim.AppendEntries(nil)); n > most {
		t.Errorf("%d members, at most %d", n, most)
	}
	if self := m.swim.Self(); self == nil || self.State != StateAlive {
		t.Error("the node believes itself gone")
	}
	for n := range m.swim.Members {
		if m.identity == nil || n.Name == "a" {
			continue
		}
		if !slices.Contains([]string{"b5", "b6", "c5", "d6"}, string(n.Meta)) || n.Name != string(n.Meta[:1]) || n.Addr.To4()[3] != n.Name[0]-'a'+1 ||
			n.State == swim.Left && n.Name != "c" || !bytes.Equal(m.swim.KeyOf(n.Name), publicKeyOf(ownKey(n.Name[0]))) {
			t.Errorf("nobody has signed %+v", n.Node)
		}
	}
}

// FuzzStreamPath gives the input to a node as an incoming stream, in segments of any
// size: as it is, and as the message of a frame of every kind. The node must not panic or
// hang, must release all places, and must keep its table consistent.
func FuzzStreamPath(f *testing.F) {
	for i, b := range append(goldenInputs(f, "streams.json"), goldenInputs(f, "malformed.json")...) {
		f.Add(byte(i), byte(i), b)
		f.Add(byte(0), byte(255), b)
	}
	_, signed := signedInputs()
	f.Add(certifiedWay, byte(255), signed)
	raw := slices.IndexFunc(fuzzWraps, func(w fuzzWrap) bool { return w.sealVersion == 255 })
	f.Add(byte(raw), byte(0), append(append(labelHeader("blue"), byte(wire.TypeEncrypt), 0, 0, 0, seal.Overhead+1), wrapFuzzed(len(fuzzWraps)-1, challengeMessage)...))
	type node struct {
		m   *Memberlist
		tap *tapTransport
	}
	nodes := make([]node, len(fuzzWraps))
	for i, w := range fuzzWraps {
		nodes[i].m, nodes[i].tap = fuzzNode(f, w)
	}
	f.Fuzz(func(t *testing.T, way, step byte, in []byte) {
		if len(in) > 256<<10 {
			return
		}
		i := int(way) % len(fuzzWraps)
		w, m := fuzzWraps[i], nodes[i].m
		m.renew()
		conn := &fuzzConn{inputConn: inputConn{in: in, step: 1 + int(step)*int(step)}}
		if seal.IsVersion2([]byte{w.sealVersion}) {
			conn.dialVersion2(t, m, in, w.sealVersion == seal.Addressed)
		} else if w.sealVersion != 255 {
			plain := *m.config
			m.config.EnableCompression, m.config.CompressionAlgorithm = w.compress != "", CompressionAlgorithm(w.compress)
			if w.sealed && w.sealVersion == sealPadded {
				m.config.ProtocolVersion = 1
			}
			frame, err := m.encodeFrame(whole(in), m.label)
			*m.config = plain
			if err != nil {
				t.Fatal(err)
			}
			conn.in = append(labelHeader(w.label), frame...)
		}
		if tell := m.serveRequest(conn); tell != nil {
			tell()
		}
		if !conn.closed {
			t.Error("the stream was left open")
		}
		if n := m.streams.large.Len(); n != 0 || m.streams.pushPulls.Len() != 0 {
			t.Errorf("%d places taken, %d push/pulls", n, m.streams.pushPulls.Len())
		}
		if conn.wrote > maxFrame {
			t.Errorf("answered %d bytes", conn.wrote)
		}
		m.outbox.flush(context.Background())
		nodes[i].tap.take()
		checkFuzzed(t, m, 3+len(in))
	})
}

type fuzzConn struct {
	inputConn
	wrote  int
	closed bool
	answer func(written []byte) // is called for the first Write; may be nil
}

// dialVersion2 makes c a stream in version 2 whose request is msg, with or without the handshake.
func (c *fuzzConn) dialVersion2(t *testing.T, m *Memberlist, msg []byte, handshake bool) {
	dialer := &frameReader{m: m, own: true, chain: new(chain)}
	send := func(msg []byte) {
		frame, err := dialer.sealParts(whole(msg))
		if err != nil {
			t.Fatal(err)
		}
		c.in = append(c.in, frame...)
	}
	c.in = labelHeader(m.config.Label)
	if !handshake {
		send(msg)
		return
	}
	send(challengeMessage)
	c.answer = func(written []byte) {
		dialer.conn = &inputConn{in: written}
		if kind, err := dialer.readType(); err != nil || kind != wire.TypeChallenge {
			t.Fatalf("the handshake has failed: type %d, %v", kind, err)
		}
		send(msg)
	}
}

func (c *fuzzConn) Read(b []byte) (int, error) {
	if c.closed {
		return 0, io.ErrClosedPipe
	}
	return c.inputConn.Read(b)
}

func (c *fuzzConn) Write(b []byte) (int, error) {
	if c.wrote == 0 && c.answer != nil {
		c.answer(b)
	}
	c.wrote += len(b)
	return len(b), nil
}

func (c *fuzzConn) Close() error { c.closed = true; return nil }

func (c *fuzzConn) SetDeadline(time.Time) error { return nil }

func (c *fuzzConn) SetReadDeadline(time.Time) error { return nil }

func (c *fuzzConn) SetWriteDeadline(time.Time) error { return nil }

func (c *fuzzConn) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(10, 0, 0, 2), Port: 9} }

func (c *fuzzConn) LocalAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(10, 0, 0, 1), Port: 7946} }
