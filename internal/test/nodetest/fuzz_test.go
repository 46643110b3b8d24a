// Fuzzing of a whole node with packets and streams. Parsers have fuzz targets of their
// own.

package nodetest

import (
	"bytes"
	"crypto/ed25519"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"net"
	"os"
	"reflect"
	"slices"
	"testing"
	"testing/cryptotest"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/meter"
	"github.com/swimguard/memberlist/internal/seal"
	"github.com/swimguard/memberlist/internal/shell/driver"
	"github.com/swimguard/memberlist/internal/shell/envelope"
	"github.com/swimguard/memberlist/internal/shell/packet"
	"github.com/swimguard/memberlist/internal/shell/stream"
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

// header returns the label header, which is empty without a label.
func (w fuzzWrap) header() []byte {
	b, _ := wire.AppendLabel(nil, w.label)
	return b
}

// fuzzWraps holds the ways to wrap a fuzzed message so that it reaches the node: plain,
// and in every layer that a sender can add. The node is configured to match.
var fuzzWraps = []fuzzWrap{
	{name: "plain"},
	{name: "labelled", label: "blue"},
	{name: "sealed", sealed: true, sealVersion: seal.Unpadded},
	{name: "sealed with padding", sealed: true, sealVersion: seal.Padded},
	{name: "compressed", compress: "lzw"},
	{name: "snappy", compress: "snappy"},
	{name: "checksum", checksum: true},
	{name: "everything", label: "blue", sealed: true, sealVersion: seal.Unpadded, compress: "lzw", checksum: true},
	{name: "raw bytes to a node with a key and a label", label: "blue", sealed: true, sealVersion: 255},
	{name: "certified", certified: true},
	{name: "version 2", sealed: true, sealVersion: seal.Addressed},
	{name: "version 2 and everything", label: "blue", sealed: true, sealVersion: seal.Addressed, compress: "lzw", checksum: true},
	{name: "version 2 with a wrong clock, or without a handshake", sealed: true, sealVersion: seal.Unaddressed},
}

// withFuzzNode runs f in virtual time, with a new node. So every input meets the same state and the same random
// numbers: a node that has run for a minute, and the members b and c.
func withFuzzNode(t *testing.T, w fuzzWrap, f func(t *testing.T, m *memberlist.Memberlist, tap *TapTransport)) {
	cryptotest.SetGlobalRandom(t, 1)
	synctest.Test(t, func(t *testing.T) {
		conf, tap := TapConfig("a")
		tap.addr = net.UDPAddr{IP: net.IPv4(10, 0, 0, 1).To4(), Port: 7946}
		conf.Label = w.label
		if w.sealed {
			conf.Keyring = NewRing(t, fuzzKey)
		}
		if w.certified {
			conf.Identity = fuzzIdentity("a")
		}
		m := Start(t, conf)
		if _, err := m.OpenChannel(func(msg []byte) { clear(msg) }); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		PartOf[driver.Driver](m).Step(func(s *core.Core, now time.Time) {
			s.Reconciler().SetClusterID(1)
			for _, name := range []string{"b", "c"} {
				a := *testkit.Alive(name, 5, name[0]-'a'+1)
				if w.certified {
					a = fuzzRecord(name, 5)
				}
				s.Handle(now, Alive(a))
			}
			s.ForgetUpdates()
		})
		synctest.Wait()
		tap.Take()
		f(t, m, tap)
	})
}

// privateField returns a field of a part, which the caller may read after synctest.Wait.
func privateField(part any, path ...string) reflect.Value {
	v := reflect.ValueOf(part).Elem()
	for _, name := range path {
		v = v.FieldByName(name)
	}
	return v
}

// fuzzIdentity is the same in each process, so that the signatures in the corpus stay right.
func fuzzIdentity(name string) *memberlist.Identity {
	key := OwnKey(name[0])
	certificate, _ := memberlist.SignMember(OwnKey(0), "", name, PublicKeyOf(key), time.Unix(math.MaxUint32, 0))
	return &memberlist.Identity{Key: key, Certificate: certificate, Authorities: []ed25519.PublicKey{PublicKeyOf(OwnKey(0))}, Require: true}
}

// fuzzRecord returns a record that its member has signed. The metadata is the name and the incarnation.
func fuzzRecord(name string, incarnation uint32) wire.Alive {
	a := *testkit.Alive(name, incarnation, name[0]-'a'+1)
	a.Meta = fmt.Append(nil, name, incarnation)
	return signedBy(a, fuzzIdentity(name))
}

// signedInputs returns messages for a certified node, as packets and as a push/pull: an update, a
// new member, the node's own record and a leave message.
func signedInputs() (packets [][]byte, pushPull []byte) {
	pushPull = wire.PushPullHeader{Nodes: 3, Join: true}.Append(nil)
	for _, name := range []string{"b", "d", "a"} {
		a := fuzzRecord(name, 6)
		packets = append(packets, a.Append(nil), wire.Ack{Alive: a.Append(nil)[1:]}.Append(nil))
		pushPull = StateOf(a).Append(pushPull)
	}
	leaveMessage := wire.Credential{Key: PublicKeyOf(OwnKey('c')), Signature: ed25519.Sign(OwnKey('c'), wire.LeaveStatement(nil, []byte("c"), 5, 0))}
	return append(packets, wire.Dead{Incarnation: 5, Node: []byte("c"), From: []byte("c"), Sig: leaveMessage.LeaveSig()}.Append(nil)), pushPull
}

var certifiedWay = byte(slices.IndexFunc(fuzzWraps, func(w fuzzWrap) bool { return w.certified }))

// goldenInputs returns the messages of a file in testdata/wire up to 2048 bytes.
func goldenInputs(f *testing.F, file string) (inputs [][]byte) {
	f.Helper()
	text, err := os.ReadFile("../../../testdata/wire/" + file)
	if err != nil {
		f.Fatal(err)
	}
	var vectors []struct{ Hex string }
	if err := json.Unmarshal(text, &vectors); err != nil {
		f.Fatal(err)
	}
	for _, v := range vectors {
		if b := Unhex(f, v.Hex); len(b) <= 2048 {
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
		key, _ := seal.NewRingKey(fuzzKey)
		buf := append(make([]byte, sealHeaderSize, sealHeaderSize+len(b)+64), b...)
		b, _ = key.SealOld(buf[:0], w.sealVersion, buf[sealHeaderSize:], []byte(w.label))
	}
	if w.sealVersion != 255 {
		b = append(w.header(), b...)
	}
	return b
}

func packetFromB(b []byte) *memberlist.Packet {
	return &memberlist.Packet{Buf: b, From: &net.UDPAddr{IP: net.IPv4(10, 0, 0, 2), Port: 7946}, Timestamp: time.Now()}
}

// A mistake in a layer would let the node drop every input, and the fuzz targets would pass.
func TestFuzzedMessagesReachTheProtocol(t *testing.T) {
	for i, w := range fuzzWraps {
		if w.sealVersion == 255 || w.sealVersion == seal.Unaddressed {
			continue // the node is meant to refuse these
		}
		withFuzzNode(t, w, func(t *testing.T, m *memberlist.Memberlist, tap *TapTransport) {
			Deliver(m, packetFromB(wrapFuzzed(i, fuzzRecord("d", 6).Append(nil))))
			conn := new(fuzzConn)
			conn.dial(t, w, StateOf(fuzzRecord("e", 6)).Append(wire.PushPullHeader{Nodes: 1, Join: true}.Append(nil)))
			tap.Streams <- conn
			synctest.Wait()
			if m.NumMembers() != 5 {
				t.Errorf("%s: after a packet about d and a stream about e the members are %v", w.name, m.Members())
			}
		})
	}
}

// FuzzPacketPath gives the input to a node as a packet: as it is, and as the innermost
// message of every kind of packet that the node accepts. The node must not panic, must
// keep its table consistent and itself alive, and must not store or send more than the
// limits for one packet allow.
func FuzzPacketPath(f *testing.F) {
	for way := range fuzzWraps {
		f.Add(byte(way), []byte{})
		f.Add(byte(way), []byte("\x0f\x00\x01\x01b\x0a\x00\x00\x02m")) // a short record
		f.Add(byte(way), []byte{byte(wire.TypeLayer)})
		f.Add(byte(way), []byte{byte(wire.TypeLayer), wire.LayerChannel, 1})
		f.Add(byte(way), append([]byte{byte(wire.TypeChallenge)}, PingPacket("", 0).Buf[1:]...))
		f.Add(byte(way), append([]byte{byte(wire.TypeProof)}, make([]byte, seal.HeaderLen)...))
		f.Add(byte(way), append(fuzzWrap{label: "blue"}.header(), wrapFuzzed(len(fuzzWraps)-1, []byte{byte(wire.TypeUser)})...))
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
	f.Fuzz(func(t *testing.T, way byte, in []byte) {
		if len(in) > 64<<10 {
			return
		}
		i := int(way) % len(fuzzWraps)
		withFuzzNode(t, fuzzWraps[i], func(t *testing.T, m *memberlist.Memberlist, tap *TapTransport) {
			b := wrapFuzzed(i, in)
			if len(b) == 0 {
				return
			}
			Deliver(m, packetFromB(b))
			r := PartOf[packet.Reader](m)
			if messages, room := privateField(r, "messages").Int(), privateField(r, "room").Int(); messages > packetMessages+1 || room < 0 {
				t.Errorf("%d messages, %d bytes of room", messages, room)
			}
			// The node answers packetPings pings. Each dead message may cause a final probe of one
			// of the two members.
			if n := len(tap.Take()); n > 2*packetPings+4 {
				t.Errorf("%d packets sent for one", n)
			}
			checkFuzzed(t, m, 3+packetMessages)
		})
	})
}

// checkFuzzed checks that the table is consistent, has at most most members, and that the
// node is alive in it. A certified node must list only what members have signed.
func checkFuzzed(t *testing.T, m *memberlist.Memberlist, most int) {
	t.Helper()
	PartOf[driver.Driver](m).Read(func(s *core.Core) {
		if err := s.Check(); err != nil {
			t.Error(err)
		}
		if n := len(s.AppendEntries(nil)); n > most {
			t.Errorf("%d members, at most %d", n, most)
		}
		if self := s.Self(); self == nil || self.State != memberlist.StateAlive {
			t.Error("the node lists itself as gone")
		}
		for n := range s.Members {
			if ConfigOf(m).Identity == nil || n.Name == "a" {
				continue
			}
			if !slices.Contains([]string{"b5", "b6", "c5", "d6"}, string(n.Meta)) || n.Name != string(n.Meta[:1]) {
				t.Errorf("nobody has signed this metadata for this name: %+v", n.Node)
			} else if n.Addr.To4()[3] != n.Name[0]-'a'+1 {
				t.Errorf("nobody has signed this address: %+v", n.Node)
			} else if n.State == swim.Left && n.Name != "c" {
				t.Errorf("nobody has signed this leave: %+v", n.Node)
			} else if !bytes.Equal(s.KeyOf(n.Name), PublicKeyOf(OwnKey(n.Name[0]))) {
				t.Errorf("nobody has signed this member's key: %+v", n.Node)
			}
		}
	})
}

// FuzzStreamPath gives the input to a node as an incoming stream, in segments of any size: as it
// is, and as the message of a frame of every kind. The node must not panic or hang, must release
// all slots, and must keep its table consistent.
func FuzzStreamPath(f *testing.F) {
	for way := range fuzzWraps {
		f.Add(byte(way), byte(0), []byte("\x12\x81\xaaUserMsgLen\x02\x00m")) // a message of the channel
	}
	for i, b := range append(goldenInputs(f, "streams.json"), goldenInputs(f, "malformed.json")...) {
		f.Add(byte(i), byte(i), b)
		f.Add(byte(0), byte(255), b)
	}
	_, signed := signedInputs()
	f.Add(certifiedWay, byte(255), signed)
	raw := slices.IndexFunc(fuzzWraps, func(w fuzzWrap) bool { return w.sealVersion == 255 })
	f.Add(byte(raw), byte(0), append(append(fuzzWrap{label: "blue"}.header(), byte(wire.TypeEncrypt), 0, 0, 0, seal.Overhead+1), wrapFuzzed(len(fuzzWraps)-1, challengeMessage)...))
	f.Fuzz(func(t *testing.T, way, step byte, in []byte) {
		if len(in) > 256<<10 {
			return
		}
		w := fuzzWraps[int(way)%len(fuzzWraps)]
		withFuzzNode(t, w, func(t *testing.T, m *memberlist.Memberlist, tap *TapTransport) {
			conn := &fuzzConn{InputConn: InputConn{In: in, Step: 1 + int(step)*int(step)}}
			if w.sealVersion != 255 {
				conn.dial(t, w, in)
			}
			tap.Streams <- conn
			synctest.Wait()
			if !conn.closed {
				t.Error("the stream was left open")
			}
			taken := func(name string) int {
				return privateField(PartOf[stream.Streams](m), "limits", name, "taken").Len()
			}
			if large, pushPulls := taken("large"), taken("pushPulls"); large != 0 || pushPulls != 0 {
				t.Errorf("%d slots taken, %d push/pulls", large, pushPulls)
			}
			if conn.wrote > wire.MaxDecompressed {
				t.Errorf("answered %d bytes", conn.wrote)
			}
			checkFuzzed(t, m, 3+len(in))
		})
	})
}

var challengeMessage = []byte{byte(wire.TypeChallenge)}

type fuzzConn struct {
	InputConn
	wrote  int
	closed bool
	answer func(written []byte) // is called for the first Write; may be nil
}

// dial makes c a stream whose request is msg, in the layers of w. In version 2 it has a handshake if it is seal.Addressed.
func (c *fuzzConn) dial(t *testing.T, w fuzzWrap, msg []byte) {
	version2 := seal.IsVersion2([]byte{w.sealVersion})
	out := envelope.Outgoing{Encrypt: w.sealed, Version: w.sealVersion}
	if version2 {
		w.compress = ""
	}
	if w.sealed {
		out.Keys = new(seal.Ring)
		must(out.Keys.Add(fuzzKey))
	}
	frames := envelope.New(envelope.Settings{
		Outgoing:    func() envelope.Outgoing { return out },
		Compression: func() string { return w.compress },
	}, "b", w.label, meter.New(nil)).Frames(true)
	if version2 {
		frames.Chain("")
	}
	send := func(msg []byte) {
		frame, err := frames.Wrap(envelope.Whole(msg))
		if err != nil {
			t.Error(err)
			return
		}
		c.In = frame.AppendTo(c.In)
	}
	c.In = w.header()
	if w.sealVersion != seal.Addressed {
		send(msg)
		return
	}
	send(challengeMessage)
	c.answer = func(written []byte) {
		rest := bytes.NewBuffer(bytes.Clone(written[frameHeaderLen:]))
		plain, _, err := frames.OpenParts(out.Keys, rest.Len(), func(n int) ([]byte, error) { return rest.Next(n), nil })
		if err != nil || !bytes.Equal(plain, challengeMessage) {
			t.Errorf("the handshake has failed: %x, %v", plain, err)
			return
		}
		send(msg)
	}
}

func (c *fuzzConn) Read(b []byte) (int, error) {
	if c.closed {
		return 0, io.ErrClosedPipe
	}
	return c.InputConn.Read(b)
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
