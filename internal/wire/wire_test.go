package wire

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"os"
	"path/filepath"
	"testing"
)

type message interface {
	Append([]byte) []byte
	Decode([]byte) ([]byte, error)
}

// messages makes an empty message for a type byte. For a push/pull and a user message it
// makes the header.
var messages = map[Type]func() message{
	TypePing:         func() message { return new(Ping) },
	TypeIndirectPing: func() message { return new(IndirectPing) },
	TypeAck:          func() message { return new(Ack) },
	TypeSuspect:      func() message { return new(Suspect) },
	TypeAlive:        func() message { return new(Alive) },
	TypeDead:         func() message { return new(Dead) },
	TypePushPull:     func() message { return new(PushPullHeader) },
	TypeUser:         func() message { return new(UserHeader) },
	TypeCompress:     func() message { return new(Compressed) },
	TypeNack:         func() message { return new(Nack) },
	TypeError:        func() message { return new(ErrorResponse) },
}

// vector is one entry of the golden vectors in testdata/wire.
type vector struct {
	Name    string          `json:"name"`
	Hex     string          `json:"hex"`
	Channel string          `json:"channel"`
	Config  string          `json:"config"`
	Outcome string          `json:"outcome"`
	Fields  json.RawMessage `json:"fields"`
}

func (v *vector) bytes(t testing.TB) []byte {
	t.Helper()
	b, err := hex.DecodeString(v.Hex)
	if err != nil {
		t.Fatalf("%s: %v", v.Name, err)
	}
	return b
}

func vectors(t testing.TB, file string) []vector {
	t.Helper()
	b, err := os.ReadFile(filepath.Join("..", "..", "testdata", "wire", file))
	if err != nil {
		t.Fatal(err)
	}
	var vs []vector
	if err := json.Unmarshal(b, &vs); err != nil {
		t.Fatalf("%s: %v", file, err)
	}
	return vs
}

func mustDecode(t testing.TB, m message, b []byte) (rest []byte) {
	t.Helper()
	rest, err := m.Decode(b)
	if err != nil {
		t.Fatalf("decode %T from %x: %v", m, b, err)
	}
	if !bytes.HasSuffix(b, rest) {
		t.Fatalf("decode %T from %x: rest %x is not its end", m, b, rest)
	}
	return rest
}

func TestSuspectMsgOfAWitness(t *testing.T) {
	const golden = "\x03\x84\xa5Ended\xc3\xa4From\xa1a\xabIncarnation\x07\xa4Node\xa1b"
	if got := (Suspect{Incarnation: 7, Node: []byte("b"), From: []byte("a"), Ended: true}).Append(nil); string(got) != golden {
		t.Errorf("encoded as %q", got)
	}
	var ours Suspect
	if _, err := ours.Decode([]byte(golden[1:])); err != nil || difference(&ours, &oracleSuspect{7, "b", "a", true}) != "" {
		t.Errorf("decoded as %+v, %v", ours, err)
	}
	var old oracleSuspectOrDead
	if _, err := oracleDecode(&old, []byte(golden[1:])); err != nil || difference(&Dead{7, []byte("b"), []byte("a"), nil, true}, &old) != "" {
		t.Errorf("as a dead message it is decoded as %+v, %v", old, err)
	}
	if got := (Dead{Incarnation: 7, Node: []byte("b"), From: []byte("a"), Ended: true}).Append(nil); string(got[1:]) != golden[1:] {
		t.Errorf("the dead message is encoded as %q", got)
	}
	var original struct {
		Incarnation uint32
		Node, From  string
	}
	if _, err := oracleDecode(&original, []byte(golden[1:])); err != nil || original.Node != "b" {
		t.Errorf("without the field Ended it is decoded as %+v, %v", original, err)
	}
}

func TestBareAckIsAnAck(t *testing.T) {
	for _, seq := range []uint32{0, 200, 70_000, 1<<32 - 1} {
		if got, want := AppendBareAck([]byte("x"), seq), (Ack{SeqNo: seq}).Append([]byte("x")); string(got) != string(want) {
			t.Errorf("%x, want %x", got, want)
		}
	}
}
