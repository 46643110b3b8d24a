package stream_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/shell/envelope"
	"github.com/swimguard/memberlist/internal/shell/pushpull"
	"github.com/swimguard/memberlist/internal/shell/stream"
	"github.com/swimguard/memberlist/internal/test/nodetest"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
)

func streamsOf(m *memberlist.Memberlist) *stream.Streams { return nodetest.PartOf[stream.Streams](m) }

// reader returns a Conn of m that gets its input in segments of step bytes.
func reader(m *memberlist.Memberlist, in []byte, step int) *stream.Conn {
	return streamsOf(m).NewConn(&nodetest.InputConn{In: in, Step: step}, false)
}

// frameOf returns msg as m sends it on a stream that is not in version 2 of the encryption.
func frameOf(t *testing.T, m *memberlist.Memberlist, msg []byte) []byte {
	t.Helper()
	frames := nodetest.PartOf[envelope.Codec](m).Frames(true)
	frame, err := frames.Wrap(envelope.Whole(msg))
	if err != nil {
		t.Fatal(err)
	}
	return frame.AppendTo(nil)
}

func TestFramesComeBackAsTheyWereSent(t *testing.T) {
	for _, size := range []int{0, 1, 100, 70000, stream.LargeFrame + 1, 1 << 20} {
		msg := append([]byte{byte(wire.TypeUser)}, bytes.Repeat([]byte("ab c"), size/4)...)
		for _, version := range []uint8{1, 2} {
			for _, key := range [][]byte{nil, make([]byte, 32)} {
				for _, algorithm := range []memberlist.CompressionAlgorithm{"", memberlist.CompressionAlgorithmLZW, memberlist.CompressionAlgorithmSnappy} {
					c, _ := nodetest.TapConfig("a")
					c.ProtocolVersion, c.Label = version, "blue"
					c.EnableCompression, c.CompressionAlgorithm = algorithm != "", algorithm
					if key != nil {
						c.Keyring, _ = memberlist.NewKeyring(nil, key)
					}
					m := nodetest.Start(t, c)
					r := reader(m, frameOf(t, m, msg), 1<<14)
					kind, err := r.ReadType()
					if err != nil || kind != wire.TypeUser {
						t.Fatalf("size %d, version %d, key %v, %q: %d, %v", size, version, key != nil, algorithm, kind, err)
					}
					got, err := r.Take(len(msg) - 1)
					if err != nil || !bytes.Equal(got, msg[1:]) {
						t.Errorf("size %d: %d bytes, %v", size, len(got), err)
					}
					r.Release()
					if n, lent := r.Slots().Len(), r.Slots().Lent(); n != 0 || lent != 0 {
						t.Errorf("%d slots and %d bytes still taken", n, lent)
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
		{"too many node states", plain(wire.PushPullHeader{Nodes: wire.MaxNodeStates + 1}), 0, false, memberlist.ErrMalformed, 64, 1 << 20},
		{"the most node states, none of which comes", plain(wire.PushPullHeader{Nodes: wire.MaxNodeStates}), 0, false, io.ErrUnexpectedEOF, 64, 1 << 20},
		{"negative node states", plain(wire.PushPullHeader{Nodes: -1}), 0, false, memberlist.ErrMalformed, 64, 1 << 20},
		{"too much user state", plain(wire.PushPullHeader{UserStateLen: wire.MaxUserState + 1}), 0, false, memberlist.ErrMalformed, 64, 1 << 20},
		{"user state that does not come", plain(wire.PushPullHeader{UserStateLen: wire.MaxUserState}), 100, false, io.ErrUnexpectedEOF, 256, 1 << 20},
		{"a name without end", endless, 1 << 20, false, envelope.ErrFrameTooLarge, 2 * stream.MaxStruct, 1 << 20},
		{"too long an encrypted frame", sealedLength(wire.MaxCiphertext + 1), 0, true, memberlist.ErrMalformed, 5, 1 << 20},
		{"an encrypted frame that does not come", sealedLength(wire.MaxCiphertext), 100, true, io.ErrUnexpectedEOF, 256, 1 << 20},
		{"an encrypted frame of nothing", sealedLength(0), 0, true, memberlist.ErrDecrypt, 5, 1 << 20},
		{"a compressed frame without end", []byte("\x09\x82\xa4Algo\x00\xa3Buf\xdb\xff\xff\xff\xff"), 100, false, envelope.ErrFrameTooLarge, 256, 1 << 20},
		{"a compressed frame that does not come", []byte("\x09\x82\xa4Algo\x00\xa3Buf\xdb\x00\xff\xff\xff"), 100, false, io.ErrUnexpectedEOF, 256, 1 << 20},
		{"a compressed frame of nothing", []byte("\x09\x82\xa4Algo\x00\xa3Buf\xa3\x00\x03\x02"), 0, false, envelope.ErrFrameEmpty, 64, 1 << 20},
	} {
		t.Run(test.name, func(t *testing.T) {
			c, _ := nodetest.TapConfig("a")
			if test.key {
				c.Keyring, _ = memberlist.NewKeyring(nil, make([]byte, 16))
			}
			r := reader(nodetest.Start(t, c), append(bytes.Clone(test.in), make([]byte, test.more)...), 1024)
			_, err := r.ReadType()
			if err == nil {
				_, err = pushpull.ReadState(r)
			}
			if !errors.Is(err, test.want) {
				t.Errorf("%v, want %v", err, test.want)
			}
			if r.BytesRead() > test.most {
				t.Errorf("%d bytes read, at most %d", r.BytesRead(), test.most)
			}
			if r.BufferSize() > int(test.alloc) {
				t.Errorf("%d bytes allocated", r.BufferSize())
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
	}{{stream.MaxStruct - 100, 1024, true}, {2 << 10, 1, true}, {8 << 10, 1, false}} {
		state := wire.NodeState{Name: make([]byte, test.name)}.Append(nil)
		c, _ := nodetest.TapConfig("a")
		r := reader(nodetest.Start(t, c), append(wire.PushPullHeader{Nodes: 1}.Append(nil)[1:], state...), test.segment)
		_, err := pushpull.ReadState(r)
		if test.ok && err != nil || !test.ok && (err != envelope.ErrFrameTooLarge || r.BytesRead() > 4<<10) {
			t.Errorf("%d bytes, %d at a time: %v after %d", test.name, test.segment, err, r.BytesRead())
		}
	}
}

func TestManyStatesTakeASlot(t *testing.T) {
	c, _ := nodetest.TapConfig("a")
	c.EnableCompression = true
	b := wire.PushPullHeader{Nodes: stream.LargeStates + 1}.Append(nil)
	for range stream.LargeStates + 1 {
		b = wire.NodeState{}.Append(b)
	}
	m := nodetest.Start(t, c)
	r := reader(m, frameOf(t, m, b), 4096)
	if _, err := r.ReadType(); err != nil {
		t.Fatal(err)
	}
	if _, err := pushpull.ReadState(r); err != nil || r.Slots().Len() != 1 {
		t.Errorf("%v, %d slots", err, r.Slots().Len())
	}
	r.Release()
	if r.Slots().Len() != 0 {
		t.Error("the slot was not given back")
	}
}

// Node states stay in memory after they have been read, so they count towards largeFrame.
func TestFewLongStatesAreALargeFrame(t *testing.T) {
	c, _ := nodetest.TapConfig("a")
	m := nodetest.Start(t, c)
	const states = 100
	frame := wire.PushPullHeader{Nodes: states}.Append(nil)
	for range states {
		frame = wire.NodeState{Meta: make([]byte, 2*stream.LargeFrame/states)}.Append(frame)
	}
	r := reader(m, frame[1:], 0)
	defer r.Release()
	if _, err := pushpull.ReadState(r); err != nil || r.Slot() == nil {
		t.Errorf("%d bytes were read: error %v, slot %v", r.BytesRead(), err, r.Slot())
	}
	if lent := r.Slots().Lent(); lent < r.BytesRead()-stream.MaxStruct {
		t.Errorf("%d bytes were read, but only %d count towards the limit", r.BytesRead(), lent)
	}
}

func TestIncompressibleMessageIsSentAsItIsOnlyIfItIsLarge(t *testing.T) {
	c, _ := nodetest.TapConfig("a")
	c.EnableCompression = true
	m, noise := nodetest.Start(t, c), make([]byte, 32<<10+1)
	rand.NewChaCha8([32]byte{}).Read(noise)
	for i, msg := range [][]byte{noise, noise[1:], make([]byte, len(noise))} {
		if plain := bytes.Equal(frameOf(t, m, msg), msg); plain != (i == 0) {
			t.Errorf("message %d: sent as it is: %v", i, plain)
		}
	}
}

func TestOnlyAStateNearTheLimitIsLogged(t *testing.T) {
	testkit.Heavy(t)
	const large = wire.MaxUserState / 10 * 6
	c, _ := nodetest.TapConfig("a")
	nodetest.Keyed(1)(c)
	lines := nodetest.RecordLog(c)
	m, msg := nodetest.Start(t, c), make([]byte, large)
	for _, tt := range []struct {
		kind   wire.Type
		size   int
		logged bool
	}{{wire.TypePushPull, 100, false}, {wire.TypeUser, large, false}, {wire.TypePushPull, large, true}} {
		msg[0] = byte(tt.kind)
		conn := reader(m, frameOf(t, m, msg[:tt.size]), large)
		_, err := conn.ReadType()
		conn.Release()
		if err != nil || strings.Contains(lines.Text(), "[WARN]") != tt.logged {
			t.Errorf("%+v: %v\n%s", tt, err, lines.Text())
		}
	}
}
