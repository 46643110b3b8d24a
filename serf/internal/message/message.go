// Package message turns the messages of package serf into bytes and back.
//
// A message is a type byte and a msgpack map with its keys in ascending order. Encode returns both,
// and Decode skips the type byte unchecked. Decoded byte slices borrow from the input.
package message

import "github.com/swimguard/memberlist/internal/wire"

// The type bytes.
const (
	TypeLeave = iota
	TypeJoin
	TypeState
	TypeEvent
	TypeQuery
	TypeResponse
	TypeMember
	TypeKeyRequest
	TypeKeyResponse
	TypeRelay
)

// begin returns the type byte and the header of a map with the given number of fields. size is the
// expected length of the message.
func begin(kind byte, fields, size int) wire.Writer {
	return append(make(wire.Writer, 0, size), kind).Map(fields)
}

// body returns a reader of what follows the first byte.
func body(b []byte) *wire.Reader { return wire.NewReader(b[min(1, len(b)):]) }

// finish returns the error of r, if any. It ignores bytes after the message.
func finish(r *wire.Reader, name string) error {
	_, err := r.Finish(name)
	return err
}

// Intent says that a member joins or leaves on purpose.
type Intent struct {
	Leave bool
	LTime uint64
	Node  string
	Prune bool // with Leave: forget the member too
}

var intentFields = []string{"LTime", "Node", "Prune"}

func (m *Intent) Encode() []byte {
	if m.Leave {
		return begin(TypeLeave, 3, 64).Text("LTime").Uint(m.LTime).Text("Node").Text(m.Node).Text("Prune").Bool(m.Prune)
	}
	return begin(TypeJoin, 2, 64).Text("LTime").Uint(m.LTime).Text("Node").Text(m.Node)
}

func (m *Intent) Decode(b []byte) error {
	r := body(b)
	fields := intentFields
	m.Leave = len(b) > 0 && b[0] == TypeLeave
	if !m.Leave {
		fields = fields[:2]
	}
	for field := range r.Fields(fields) {
		switch field {
		case "LTime":
			m.LTime = r.Uint64()
		case "Node":
			m.Node = r.Text()
		case "Prune":
			m.Prune = r.Bool()
		}
	}
	return finish(r, "intent")
}

// Event is a user event. Name is a byte slice, so that decoding the many copies from gossip
// allocates nothing.
type Event struct {
	LTime         uint64
	Name, Payload []byte
	Coalesce      bool
}

var eventFields = []string{"LTime", "Name", "Payload", "CC"}

func (m *Event) Encode() []byte {
	return begin(TypeEvent, 4, 40+len(m.Name)+len(m.Payload)).
		Text("CC").Bool(m.Coalesce).
		Text("LTime").Uint(m.LTime).
		Text("Name").Text(string(m.Name)).
		Text("Payload").Bytes(m.Payload)
}

// emptyEventSize is the length of an encoded event with time 0, no name and no payload.
var emptyEventSize = len(new(Event).Encode())

// EventSize returns the length of an encoded event with time 0.
func EventSize(nameLen, payloadLen int) int {
	return emptyEventSize + wire.TextSize(nameLen) + wire.TextSize(payloadLen) - 2*wire.TextSize(0)
}

func (m *Event) Decode(b []byte) error {
	r := body(b)
	*m = readEvent(r, eventFields)
	return finish(r, "user event")
}

func readEvent(r *wire.Reader, fields []string) (m Event) {
	for field := range r.Fields(fields) {
		switch field {
		case "LTime":
			m.LTime = r.Uint64()
		case "Name":
			m.Name = r.Bytes()
		case "Payload":
			m.Payload = r.Bytes()
		case "CC":
			m.Coalesce = r.Bool()
		}
	}
	return m
}
