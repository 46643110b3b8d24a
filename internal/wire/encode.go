package wire

import "unsafe"

// A struct becomes a msgpack map. Its keys are in ascending byte order, as hashicorp/memberlist
// sends them. Receivers accept any order.

func (m Ping) Append(dst []byte) []byte {
	fields := 2 + sourceFields(m.SourceAddr, m.SourcePort, m.SourceNode) + min(1, len(m.Want)) + min(1, len(m.Loss))
	dst = append(dst, byte(TypePing), fixMap|byte(fields))
	header := len(dst) - 1
	if m.Ask {
		dst[header]++
		dst = appendBool(append(dst, "\xa3Ask"...), true)
	}
	if m.Bare {
		dst[header]++
		dst = appendBool(append(dst, "\xa4Bare"...), true)
	}
	if len(m.Loss) > 0 {
		dst = appendBytes(append(dst, "\xa4Loss"...), m.Loss)
	}
	dst = appendString(append(dst, "\xa4Node"...), m.Node)
	dst = appendUint(append(dst, "\xa5SeqNo"...), m.SeqNo)
	dst = appendSource(dst, m.SourceAddr, m.SourcePort, m.SourceNode)
	if m.Checksum != 0 {
		dst[header]++
		dst = appendUint(append(dst, "\xa1V"...), m.Checksum)
	}
	if len(m.Want) > 0 {
		dst = appendBytes(append(dst, "\xa4Want"...), m.Want)
	}
	return dst
}

func (m IndirectPing) Append(dst []byte) []byte {
	fields := 5 + sourceFields(m.SourceAddr, m.SourcePort, m.SourceNode)
	dst = append(dst, byte(TypeIndirectPing), fixMap|byte(fields))
	dst = appendBool(append(dst, "\xa4Nack"...), m.Nack)
	dst = appendString(append(dst, "\xa4Node"...), m.Node)
	dst = appendUint(append(dst, "\xa4Port"...), uint32(m.Port))
	dst = appendUint(append(dst, "\xa5SeqNo"...), m.SeqNo)
	dst = appendSource(dst, m.SourceAddr, m.SourcePort, m.SourceNode)
	return appendBytes(append(dst, "\xa6Target"...), m.Target)
}

func (m Ack) Append(dst []byte) []byte {
	dst = append(dst, byte(TypeAck), fixMap|2)
	fields := len(dst) - 1
	if len(m.Alive) > 0 {
		dst[fields]++
		dst = appendBytes(append(dst, "\xa5Alive"...), m.Alive)
	}
	if len(m.Got) > 0 {
		dst[fields]++
		dst = appendBytes(append(dst, "\xa3Got"...), m.Got)
	}
	if m.Left {
		dst[fields]++
		dst = appendBool(append(dst, "\xa4Left"...), true)
	}
	dst = appendBytes(append(dst, "\xa7Payload"...), m.Payload)
	dst = appendUint(append(dst, "\xa5SeqNo"...), m.SeqNo)
	if m.Unknown {
		dst[fields]++
		dst = appendBool(append(dst, "\xa7Unknown"...), true)
	}
	if m.Difference != 0 {
		dst[fields]++
		dst = appendUint(append(dst, "\xa1V"...), m.Difference)
	}
	return dst
}

// AppendBareAck is a faster Ack.Append for the common ack that has only a sequence number.
func AppendBareAck(dst []byte, seq uint32) []byte {
	return appendUint(append(dst, string(rune(TypeAck))+"\x82\xa7Payload\xc0\xa5SeqNo"...), seq)
}

func (m Nack) Append(dst []byte) []byte {
	dst = append(dst, byte(TypeNack), fixMap|1)
	return appendUint(append(dst, "\xa5SeqNo"...), m.SeqNo)
}

// endedHeader encodes the header of a map with four fields, and its first field, Ended: true.
const endedHeader = "\x84\xa5Ended\xc3"

func (m Suspect) Append(dst []byte) []byte {
	if m.Ended {
		dst = append(append(dst, byte(TypeSuspect)), endedHeader...)
	} else {
		dst = append(dst, byte(TypeSuspect), fixMap|3)
	}
	return appendSuspectOrDead(dst, m.Incarnation, m.Node, m.From)
}

func (m Dead) Append(dst []byte) []byte {
	fields := byte(3 + min(1, len(m.Sig)))
	if m.Ended {
		dst = append(append(dst, byte(TypeDead), fixMap|(fields+1)), endedHeader[1:]...)
	} else {
		dst = append(dst, byte(TypeDead), fixMap|fields)
	}
	dst = appendSuspectOrDead(dst, m.Incarnation, m.Node, m.From)
	if len(m.Sig) > 0 {
		dst = appendBytes(append(dst, "\xa3Sig"...), m.Sig)
	}
	return dst
}

func appendSuspectOrDead(dst []byte, incarnation uint32, node, from []byte) []byte {
	dst = appendString(append(dst, "\xa4From"...), from)
	dst = appendUint(append(dst, "\xabIncarnation"...), incarnation)
	return appendString(append(dst, "\xa4Node"...), node)
}

func (m Alive) Append(dst []byte) []byte {
	dst = append(dst, byte(TypeAlive), fixMap|6)
	dst = appendBytes(append(dst, "\xa4Addr"...), m.Addr)
	dst = appendUint(append(dst, "\xabIncarnation"...), m.Incarnation)
	dst = appendBytes(append(dst, "\xa4Meta"...), m.Meta)
	dst = appendString(append(dst, "\xa4Node"...), m.Node)
	dst = appendUint(append(dst, "\xa4Port"...), uint32(m.Port))
	return appendBytes(append(dst, "\xa3Vsn"...), m.Vsn)
}

func (m NodeState) Append(dst []byte) []byte {
	dst = append(dst, fixMap|7)
	dst = appendBytes(append(dst, "\xa4Addr"...), m.Addr)
	dst = appendUint(append(dst, "\xabIncarnation"...), m.Incarnation)
	dst = appendBytes(append(dst, "\xa4Meta"...), m.Meta)
	dst = appendString(append(dst, "\xa4Name"...), m.Name)
	dst = appendUint(append(dst, "\xa4Port"...), uint32(m.Port))
	dst = appendInt(append(dst, "\xa5State"...), m.State)
	return appendBytes(append(dst, "\xa3Vsn"...), m.Vsn)
}

// Len returns the number of bytes that Append appends.
func (m NodeState) Len() int {
	const keys = len("\x87" + "\xa4Addr" + "\xabIncarnation" + "\xa4Meta" + "\xa4Name" + "\xa4Port" + "\xa5State" + "\xa3Vsn")
	return keys + stringLen(m.Addr) + uintLen(m.Incarnation) + stringLen(m.Meta) + stringLen(m.Name) +
		uintLen(uint32(m.Port)) + intLen(m.State) + stringLen(m.Vsn)
}

func (m PushPullHeader) Append(dst []byte) []byte {
	dst = append(dst, byte(TypePushPull), fixMap|byte(3+min(len(m.Cluster), 1)+min(len(m.Sync), 1)))
	if m.Bare {
		dst[len(dst)-1]++
		dst = appendBool(append(dst, "\xa4Bare"...), true)
	}
	if len(m.Cluster) > 0 {
		dst = appendBytes(append(dst, "\xa7Cluster"...), m.Cluster)
	}
	dst = appendBool(append(dst, "\xa4Join"...), m.Join)
	dst = appendInt(append(dst, "\xa5Nodes"...), m.Nodes)
	if len(m.Sync) > 0 {
		dst = appendBytes(append(dst, "\xa4Sync"...), m.Sync)
	}
	return appendInt(append(dst, "\xacUserStateLen"...), m.UserStateLen)
}

func (m UserHeader) Append(dst []byte) []byte {
	dst = append(dst, byte(TypeUser), fixMap|1)
	return appendInt(append(dst, "\xaaUserMsgLen"...), m.UserMsgLen)
}

func (m ErrorResponse) Append(dst []byte) []byte {
	dst = append(dst, byte(TypeError), fixMap|1)
	return appendString(append(dst, "\xa5Error"...), m.Error)
}

func (m Compressed) Append(dst []byte) []byte {
	dst = append(dst, byte(TypeCompress), fixMap|2)
	dst = appendUint(append(dst, "\xa4Algo"...), uint32(m.Algo))
	return appendBytes(append(dst, "\xa3Buf"...), m.Buf)
}

// sourceFields returns the number of fields that appendSource appends: it leaves out
// the empty ones.
func sourceFields(addr []byte, port uint16, node []byte) int {
	return min(1, len(addr)) + min(1, int(port)) + min(1, len(node))
}

func appendSource(dst, addr []byte, port uint16, node []byte) []byte {
	if len(addr) > 0 {
		dst = appendBytes(append(dst, "\xaaSourceAddr"...), addr)
	}
	if len(node) > 0 {
		dst = appendString(append(dst, "\xaaSourceNode"...), node)
	}
	if port != 0 {
		dst = appendUint(append(dst, "\xaaSourcePort"...), uint32(port))
	}
	return dst
}

// Bytes returns the bytes of s without copying them, so that a name that is kept as a
// string can be put into a message. The caller must never write to the result.
// Bytes("") is empty and not nil.
func Bytes(s string) []byte {
	if s == "" {
		return []byte{}
	}
	return unsafe.Slice(unsafe.StringData(s), len(s))
}
