// Streams (stream.go) and the frames on them (frame.go).

package memberlist

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/swim"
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

// A host that opens many streams does not fill the log.
func TestOpenedStreamsDoNotFloodTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, tap := tapConfig("a")
		w := new(logLines)
		c.Logger.SetOutput(w)
		m := start(t, c)
		open := func(n int) {
			for range n {
				near, far := net.Pipe()
				tap.streams <- far
				near.Close()
			}
		}
		open(100)
		synctest.Wait()
		if n := strings.Count(w.text(), "Stream connection"); n != logs.Burst {
			t.Errorf("%d lines about 100 streams", n)
		}
		m.Shutdown()
		if want := "[DEBUG] memberlist: suppressed 80 log lines: stream opened\n"; !strings.Contains(w.text(), want) {
			t.Errorf("no line %q", want)
		}
	})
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

// R75: the log gets a few lines, not one for each stream.
func TestHTTPOnTheGossipPort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, tap := tapConfig("a")
		w := &logLines{}
		c.Logger.SetOutput(w)
		start(t, c)
		for range 100 {
			near, far := net.Pipe()
			tap.streams <- far
			near.Write([]byte("GET /metrics HTTP/1.1\r\nHost: a\r\n\r\n"))
			near.Close()
		}
		synctest.Wait()
		if n := strings.Count(w.text(), "[WARN]"); n == 0 || n > logs.Burst {
			t.Errorf("%d warnings logged", n)
		}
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

func TestAnotherClusterIsNoFaultOfTheNetwork(t *testing.T) {
	if got := dropReason(errOtherCluster).String(); got != "other cluster" {
		t.Errorf("dropped for %q", got)
	}
}

func TestVersionMismatchIsNoClosedPort(t *testing.T) {
	mismatch := &VersionError{Delegate: true}
	for _, err := range []error{mismatch, &RemoteError{mismatch.Error()}} {
		if got := dropReason(err).String(); got != "version" {
			t.Errorf("%v: reason %q", err, got)
		}
	}
}
