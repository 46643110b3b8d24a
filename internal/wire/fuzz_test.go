package wire

import (
	"bytes"
	"encoding/binary"
	"errors"
	"strings"
	"testing"
)

// decoders make an empty message of each type that has a Decode method.
var decoders = []func() message{
	func() message { return new(Ping) },
	func() message { return new(IndirectPing) },
	func() message { return new(Ack) },
	func() message { return new(Nack) },
	func() message { return new(Suspect) },
	func() message { return new(Dead) },
	func() message { return new(Alive) },
	func() message { return new(NodeState) },
	func() message { return new(PushPullHeader) },
	func() message { return new(UserHeader) },
	func() message { return new(ErrorResponse) },
	func() message { return new(Compressed) },
}

// FuzzDecode gives each input to every decoder, because an odd input that the fuzzer
// finds for one decoder is often odd for the others too.
func FuzzDecode(f *testing.F) {
	for _, b := range seeds(f) {
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		for _, make := range decoders {
			checkDecode(t, make, b)
		}
	})
}

// checkDecode checks everything that a decoder promises for any b: it does not panic; its result
// and values are those of the reference codec; rest is the end of b; the error is ErrShort if and
// only if more bytes could make b valid; and the value stays the same when it is encoded and
// decoded again.
func checkDecode(t *testing.T, make func() message, b []byte) {
	t.Helper()
	m, theirs := make(), oracle(make())
	rest, err := m.Decode(b)
	if claimsGigabytes(b) {
		if err != nil {
			checkError(t, m, b, err)
		}
		return
	}
	theirRest, theirErr := oracleDecode(theirs, b)
	if (err == nil) != (theirErr == nil) {
		t.Fatalf("%T %x: error %v, reference: %v", m, b, err, theirErr)
	}
	if err != nil {
		checkError(t, m, b, err)
		return
	}
	if len(rest) != len(theirRest) || !bytes.HasSuffix(b, rest) {
		t.Fatalf("%T %x: rest %x, reference: %x", m, b, rest, theirRest)
	}
	if diff := difference(m, theirs); diff != "" {
		t.Fatalf("%T %x: decoded differently from the reference: %s", m, b, diff)
	}

	encoded := m.Append(nil)
	body := encoded
	if _, bare := m.(*NodeState); !bare {
		body = encoded[1:]
	}
	want, err := oracleEncode(theirs)
	if err != nil {
		t.Fatalf("%T %x: reference: %v", m, b, err)
	}
	if !bytes.Equal(body, want) {
		t.Fatalf("%T %x: encoded\n%x, reference:\n%x", m, b, body, want)
	}
	if s, ok := m.(*NodeState); ok && s.Len() != len(encoded) {
		t.Fatalf("%x: encoded to %d bytes, Len says %d", b, len(encoded), s.Len())
	}
	again := make()
	if rest := mustDecode(t, again, body); len(rest) != 0 {
		t.Fatalf("%T %x: %x left over after encoding", m, b, rest)
	}
	// Compare the bytes and not the values: a ping's source fields that were empty have
	// become nil.
	if second := again.Append(nil); !bytes.Equal(second, encoded) {
		t.Fatalf("%T %x: encoded once more\n%x, want\n%x", m, b, second, encoded)
	}
}

// claimsGigabytes reports whether b may hold a 32-bit extension header that announces
// more than a megabyte. The reference codec allocates this memory before it looks for the
// bytes, up to 4 GiB for an input of a dozen bytes, so checkDecode does not run it on
// such input.
func claimsGigabytes(b []byte) bool {
	for i, c := range b {
		if c == 0xc9 && len(b) > i+4 && binary.BigEndian.Uint32(b[i+1:]) > 1<<20 {
			return true
		}
	}
	return false
}

// checkError checks that err is ErrShort or a MalformedError, and that a malformed input
// stays malformed when more bytes follow.
func checkError(t *testing.T, m message, b []byte, err error) {
	t.Helper()
	if err == ErrShort {
		return
	}
	var malformed *MalformedError
	if !errors.As(err, &malformed) || !errors.Is(err, ErrMalformed) {
		t.Fatalf("%T %x: error = %#v, want ErrShort or a MalformedError that matches ErrMalformed", m, b, err)
	}
	if malformed.Message == "" || malformed.Reason == "" {
		t.Fatalf("%T %x: the error has Message = %q, Reason = %q; want both set", m, b, malformed.Message, malformed.Reason)
	}
	if _, err := m.Decode(append(b[:len(b):len(b)], bytes.Repeat([]byte{0x80}, 64)...)); !errors.Is(err, ErrMalformed) {
		t.Fatalf("%T %x: malformed, but with more input %v", m, b, err)
	}
}

// seeds returns the message bodies in the golden vectors and the first node states of
// each push/pull there.
func seeds(f testing.TB) [][]byte {
	var all [][]byte
	for _, v := range append(vectors(f, "packets.json"), vectors(f, "malformed.json")...) {
		b := v.bytes(f)
		if len(b) == 0 || len(b) > 2000 {
			continue
		}
		if messages[Type(b[0])] != nil && !strings.HasPrefix(v.Channel, "stream") {
			all = append(all, b[1:])
		}
	}
	for _, v := range vectors(f, "streams.json") {
		b := v.bytes(f)
		if Type(b[0]) != TypePushPull {
			continue
		}
		var h PushPullHeader
		rest := mustDecode(f, &h, b[1:])
		for i := 0; i < h.Nodes && i < 3; i++ {
			next := mustDecode(f, new(NodeState), rest)
			all = append(all, rest[:len(rest)-len(next)])
			rest = next
		}
	}
	return all
}
