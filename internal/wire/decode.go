package wire

import "slices"

// Field names in the order of the protocol: a struct that arrives as an array has its
// values in this order. The order of the fields in message.go does not matter.
var (
	pingFields         = []string{"SeqNo", "Node", "SourceAddr", "SourcePort", "SourceNode", "Want", "Ask", "Bare", "Loss", "V"}
	indirectPingFields = []string{"SeqNo", "Target", "Port", "Node", "Nack", "SourceAddr", "SourcePort", "SourceNode"}
	ackFields          = []string{"SeqNo", "Payload", "Left", "Got", "Alive", "Unknown", "V"}
	nackFields         = []string{"SeqNo"}
	suspectFields      = []string{"Incarnation", "Node", "From", "Ended"}
	deadFields         = []string{"Incarnation", "Node", "From", "Sig", "Ended"}
	aliveFields        = []string{"Incarnation", "Node", "Addr", "Port", "Meta", "Vsn"}
	nodeStateFields    = []string{"Name", "Addr", "Port", "Meta", "Incarnation", "State", "Vsn"}
	pushPullFields     = []string{"Nodes", "UserStateLen", "Join", "Cluster", "Sync", "Bare"}
	userFields         = []string{"UserMsgLen"}
	errorFields        = []string{"Error"}
	compressedFields   = []string{"Algo", "Buf"}
)

// These types select a special way for decodeStruct to read a field. An extension is a field that
// hashicorp/memberlist does not have.
type (
	text            []byte // a string
	extension       []byte // an extension with bytes
	extensionFlag   bool   // an extension with a boolean
	extensionNumber uint32 // an extension with a number
)

// decodeStruct reads a struct in any form that decoder accepts. into has one pointer for each name
// in fields, in the same order.
func decodeStruct(b []byte, message string, fields []string, into ...any) (rest []byte, err error) {
	d := decoder{b: b}
	for d.next(fields) {
		i := slices.IndexFunc(fields, func(name string) bool { return name == string(d.key) })
		if i < 0 {
			d.skip()
			continue
		}
		switch v := into[i].(type) {
		case *uint8:
			*v = d.uint8()
		case *uint16:
			*v = d.uint16()
		case *uint32:
			*v = d.uint32()
		case *int:
			*v = d.int()
		case *bool:
			*v = d.bool()
		case *[]byte:
			*v = d.bytes()
		case *text:
			*v = d.string()
		case *extension:
			if !d.skipExtension() {
				*v = d.bytes()
			}
		case *extensionNumber:
			if !d.skipExtension() {
				*v = extensionNumber(d.uint32())
			}
		case *extensionFlag:
			*v = extensionFlag(!d.skipExtension() && d.bool())
		}
	}
	return d.finish(message)
}

func (m *Ping) Decode(b []byte) (rest []byte, err error) {
	if rest, ok := m.decodeCanonical(b); ok {
		return rest, nil
	}
	*m = Ping{}
	return decodeStruct(b, "ping", pingFields, &m.SeqNo, (*text)(&m.Node), &m.SourceAddr, &m.SourcePort, (*text)(&m.SourceNode), (*extension)(&m.Want), (*extensionFlag)(&m.Ask), (*extensionFlag)(&m.Bare), (*extension)(&m.Loss), (*extensionNumber)(&m.Checksum))
}

func (m *IndirectPing) Decode(b []byte) (rest []byte, err error) {
	*m = IndirectPing{}
	return decodeStruct(b, "indirect ping", indirectPingFields, &m.SeqNo, &m.Target, &m.Port, (*text)(&m.Node), &m.Nack, &m.SourceAddr, &m.SourcePort, (*text)(&m.SourceNode))
}

func (m *Ack) Decode(b []byte) (rest []byte, err error) {
	if rest, ok := m.decodeCanonical(b); ok {
		return rest, nil
	}
	*m = Ack{}
	return decodeStruct(b, "ack", ackFields, &m.SeqNo, &m.Payload, &m.Left, (*extension)(&m.Got), (*extension)(&m.Alive), (*extensionFlag)(&m.Unknown), (*extensionNumber)(&m.Difference))
}

func (m *Nack) Decode(b []byte) (rest []byte, err error) {
	*m = Nack{}
	return decodeStruct(b, "nack", nackFields, &m.SeqNo)
}

func (m *Suspect) Decode(b []byte) (rest []byte, err error) {
	c := cursor{b: b}.key("\x83")
	m.Ended = c.lost
	if m.Ended {
		c = cursor{b: b}.key(endedHeader)
	}
	var ok bool
	m.Incarnation, m.Node, m.From, rest, ok = canonicalSuspectOrDead(c)
	if ok {
		return rest, nil
	}
	*m = Suspect{}
	return decodeStruct(b, "suspect", suspectFields, &m.Incarnation, (*text)(&m.Node), (*text)(&m.From), &m.Ended)
}

func (m *Dead) Decode(b []byte) (rest []byte, err error) {
	c := cursor{b: b}.key("\x83")
	m.Ended = c.lost
	if m.Ended {
		c = cursor{b: b}.key(endedHeader)
	}
	var ok bool
	m.Incarnation, m.Node, m.From, rest, ok = canonicalSuspectOrDead(c)
	if ok {
		m.Sig = nil
		return rest, nil
	}
	*m = Dead{}
	return decodeStruct(b, "dead", deadFields, &m.Incarnation, (*text)(&m.Node), (*text)(&m.From), (*extension)(&m.Sig), (*extensionFlag)(&m.Ended))
}

func (m *Alive) Decode(b []byte) (rest []byte, err error) {
	if rest, ok := m.decodeCanonical(b); ok {
		return rest, nil
	}
	*m = Alive{}
	return decodeStruct(b, "alive", aliveFields, &m.Incarnation, (*text)(&m.Node), &m.Addr, &m.Port, &m.Meta, &m.Vsn)
}

func (m *NodeState) Decode(b []byte) (rest []byte, err error) {
	if rest, ok := m.decodeCanonical(b); ok {
		return rest, nil
	}
	*m = NodeState{}
	return decodeStruct(b, "node state", nodeStateFields, (*text)(&m.Name), &m.Addr, &m.Port, &m.Meta, &m.Incarnation, &m.State, &m.Vsn)
}

func (m *PushPullHeader) Decode(b []byte) (rest []byte, err error) {
	*m = PushPullHeader{}
	return decodeStruct(b, "push/pull header", pushPullFields, &m.Nodes, &m.UserStateLen, &m.Join, &m.Cluster, &m.Sync, (*extensionFlag)(&m.Bare))
}

func (m *UserHeader) Decode(b []byte) (rest []byte, err error) {
	*m = UserHeader{}
	return decodeStruct(b, "user message header", userFields, &m.UserMsgLen)
}

func (m *ErrorResponse) Decode(b []byte) (rest []byte, err error) {
	*m = ErrorResponse{}
	return decodeStruct(b, "error response", errorFields, (*text)(&m.Error))
}

func (m *Compressed) Decode(b []byte) (rest []byte, err error) {
	*m = Compressed{}
	return decodeStruct(b, "compressed message", compressedFields, &m.Algo, &m.Buf)
}
