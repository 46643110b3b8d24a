package wire

// Field names in the order of the protocol: a struct that arrives as an array has its
// values in this order. The order of the fields in message.go does not matter.
var (
	pingFields         = []string{"SeqNo", "Node", "SourceAddr", "SourcePort", "SourceNode", "Want", "Ask"}
	indirectPingFields = []string{"SeqNo", "Target", "Port", "Node", "Nack", "SourceAddr", "SourcePort", "SourceNode"}
	ackFields          = []string{"SeqNo", "Payload", "Left", "Got", "Alive", "Unknown"}
	nackFields         = []string{"SeqNo"}
	suspectFields      = []string{"Incarnation", "Node", "From", "Ended"}
	deadFields         = []string{"Incarnation", "Node", "From", "Sig"}
	aliveFields        = []string{"Incarnation", "Node", "Addr", "Port", "Meta", "Vsn"}
	nodeStateFields    = []string{"Name", "Addr", "Port", "Meta", "Incarnation", "State", "Vsn"}
	pushPullFields     = []string{"Nodes", "UserStateLen", "Join", "Cluster", "Sync"}
	userFields         = []string{"UserMsgLen"}
	errorFields        = []string{"Error"}
	compressedFields   = []string{"Algo", "Buf"}
)

func (m *Ping) Decode(b []byte) (rest []byte, err error) {
	if rest, ok := m.decodeCanonical(b); ok {
		return rest, nil
	}
	*m = Ping{}
	d := decoder{b: b}
	for d.next(pingFields) {
		switch string(d.key) {
		case "SeqNo":
			m.SeqNo = d.uint32()
		case "Node":
			m.Node = d.string()
		case "SourceAddr":
			m.SourceAddr = d.bytes()
		case "SourcePort":
			m.SourcePort = d.uint16()
		case "SourceNode":
			m.SourceNode = d.string()
		case "Want":
			m.Want = d.extension()
		case "Ask":
			m.Ask = !d.skipExtension() && d.bool()
		default:
			d.skip()
		}
	}
	return d.finish("ping")
}

func (m *IndirectPing) Decode(b []byte) (rest []byte, err error) {
	*m = IndirectPing{}
	d := decoder{b: b}
	for d.next(indirectPingFields) {
		switch string(d.key) {
		case "SeqNo":
			m.SeqNo = d.uint32()
		case "Target":
			m.Target = d.bytes()
		case "Port":
			m.Port = d.uint16()
		case "Node":
			m.Node = d.string()
		case "Nack":
			m.Nack = d.bool()
		case "SourceAddr":
			m.SourceAddr = d.bytes()
		case "SourcePort":
			m.SourcePort = d.uint16()
		case "SourceNode":
			m.SourceNode = d.string()
		default:
			d.skip()
		}
	}
	return d.finish("indirect ping")
}

func (m *Ack) Decode(b []byte) (rest []byte, err error) {
	if rest, ok := m.decodeCanonical(b); ok {
		return rest, nil
	}
	*m = Ack{}
	d := decoder{b: b}
	for d.next(ackFields) {
		switch string(d.key) {
		case "SeqNo":
			m.SeqNo = d.uint32()
		case "Payload":
			m.Payload = d.bytes()
		case "Left":
			m.Left = d.bool()
		case "Unknown":
			m.Unknown = !d.skipExtension() && d.bool()
		case "Got":
			m.Got = d.extension()
		case "Alive":
			m.Alive = d.extension()
		default:
			d.skip()
		}
	}
	return d.finish("ack")
}

func (m *Nack) Decode(b []byte) (rest []byte, err error) {
	*m = Nack{}
	d := decoder{b: b}
	for d.next(nackFields) {
		switch string(d.key) {
		case "SeqNo":
			m.SeqNo = d.uint32()
		default:
			d.skip()
		}
	}
	return d.finish("nack")
}

func (m *Suspect) Decode(b []byte) (rest []byte, err error) {
	c := cursor{b: b}.key("\x83")
	if m.Ended = c.lost; m.Ended {
		c = cursor{b: b}.key(endedHeader)
	}
	var ok bool
	if m.Incarnation, m.Node, m.From, rest, ok = canonicalAccusation(c); ok {
		return rest, nil
	}
	*m = Suspect{}
	d := decoder{b: b}
	for d.next(suspectFields) {
		if string(d.key) == "Ended" {
			m.Ended = d.bool()
		} else {
			d.accusationField(&m.Incarnation, &m.Node, &m.From)
		}
	}
	return d.finish("suspect")
}

func (m *Dead) Decode(b []byte) (rest []byte, err error) {
	var ok bool
	if m.Incarnation, m.Node, m.From, rest, ok = canonicalAccusation(cursor{b: b}.key("\x83")); ok {
		m.Sig = nil
		return rest, nil
	}
	*m = Dead{}
	d := decoder{b: b}
	for d.next(deadFields) {
		if string(d.key) == "Sig" {
			m.Sig = d.extension()
		} else {
			d.accusationField(&m.Incarnation, &m.Node, &m.From)
		}
	}
	return d.finish("dead")
}

// accusationField reads one of the fields that suspect and dead have in common.
func (d *decoder) accusationField(incarnation *uint32, node, from *[]byte) {
	switch string(d.key) {
	case "Incarnation":
		*incarnation = d.uint32()
	case "Node":
		*node = d.string()
	case "From":
		*from = d.string()
	default:
		d.skip()
	}
}

func (m *Alive) Decode(b []byte) (rest []byte, err error) {
	if rest, ok := m.decodeCanonical(b); ok {
		return rest, nil
	}
	*m = Alive{}
	d := decoder{b: b}
	for d.next(aliveFields) {
		switch string(d.key) {
		case "Incarnation":
			m.Incarnation = d.uint32()
		case "Node":
			m.Node = d.string()
		case "Addr":
			m.Addr = d.bytes()
		case "Port":
			m.Port = d.uint16()
		case "Meta":
			m.Meta = d.bytes()
		case "Vsn":
			m.Vsn = d.bytes()
		default:
			d.skip()
		}
	}
	return d.finish("alive")
}

func (m *NodeState) Decode(b []byte) (rest []byte, err error) {
	if rest, ok := m.decodeCanonical(b); ok {
		return rest, nil
	}
	*m = NodeState{}
	d := decoder{b: b}
	for d.next(nodeStateFields) {
		switch string(d.key) {
		case "Name":
			m.Name = d.string()
		case "Addr":
			m.Addr = d.bytes()
		case "Port":
			m.Port = d.uint16()
		case "Meta":
			m.Meta = d.bytes()
		case "Incarnation":
			m.Incarnation = d.uint32()
		case "State":
			m.State = d.int()
		case "Vsn":
			m.Vsn = d.bytes()
		default:
			d.skip()
		}
	}
	return d.finish("node state")
}

func (m *PushPullHeader) Decode(b []byte) (rest []byte, err error) {
	*m = PushPullHeader{}
	d := decoder{b: b}
	for d.next(pushPullFields) {
		switch string(d.key) {
		case "Nodes":
			m.Nodes = d.int()
		case "UserStateLen":
			m.UserStateLen = d.int()
		case "Join":
			m.Join = d.bool()
		case "Cluster":
			m.Cluster = d.bytes()
		case "Sync":
			m.Sync = d.bytes()
		default:
			d.skip()
		}
	}
	return d.finish("push/pull header")
}

func (m *UserHeader) Decode(b []byte) (rest []byte, err error) {
	*m = UserHeader{}
	d := decoder{b: b}
	for d.next(userFields) {
		switch string(d.key) {
		case "UserMsgLen":
			m.UserMsgLen = d.int()
		default:
			d.skip()
		}
	}
	return d.finish("user message header")
}

func (m *ErrorResponse) Decode(b []byte) (rest []byte, err error) {
	*m = ErrorResponse{}
	d := decoder{b: b}
	for d.next(errorFields) {
		switch string(d.key) {
		case "Error":
			m.Error = d.string()
		default:
			d.skip()
		}
	}
	return d.finish("error response")
}

func (m *Compressed) Decode(b []byte) (rest []byte, err error) {
	*m = Compressed{}
	d := decoder{b: b}
	for d.next(compressedFields) {
		switch string(d.key) {
		case "Algo":
			m.Algo = d.uint8()
		case "Buf":
			m.Buf = d.bytes()
		default:
			d.skip()
		}
	}
	return d.finish("compressed message")
}
