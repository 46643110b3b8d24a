// Package wire turns protocol messages into bytes and bytes into messages.
//
// A packet has these layers, from the outside in: a label (CutLabel), encryption
// (package seal), a checksum (CutChecksum), compression (Compressed, Decompress), and
// one message or a compound of messages (Parts). A stream has a label,
// encryption and compression too, and raw bytes may follow its message. The caller opens
// layer after layer and must limit how deep they nest.
//
// Every message has
//
//	Append(dst []byte) []byte
//	Decode(b []byte) (rest []byte, err error)
//
// Append appends the type byte and the body, with the same bytes as the reference
// implementation (hashicorp/memberlist). Decode reads the body, without the type byte,
// in every form that the reference implementation accepts. NodeState has no type byte.
//
// Decode returns the bytes after the message: in a packet they are ignored, on a stream
// the conversation goes on there. The old contents of the message are lost, and after an
// error the new contents mean nothing. When b ends too early, the error is ErrShort
// itself; every other error wraps ErrMalformed.
//
// Decoded byte slices borrow from b: clone a slice that must outlive b. Appending to a
// decoded slice never writes into b.
package wire

// Type is the first byte of a message and says what follows.
type Type uint8

// The type bytes of the protocol.
const (
	TypePing         Type = 0
	TypeIndirectPing Type = 1
	TypeAck          Type = 2
	TypeSuspect      Type = 3
	TypeAlive        Type = 4
	TypeDead         Type = 5
	TypePushPull     Type = 6
	TypeCompound     Type = 7
	TypeUser         Type = 8
	TypeCompress     Type = 9
	TypeEncrypt      Type = 10
	TypeNack         Type = 11
	TypeChecksum     Type = 12
	TypeError        Type = 13
	TypeWire         Type = 14 // on streams only, with the body of a Ping; v0.7.0 does not know it
	TypeShortAlive   Type = 15 // in packets only, to members with FlagShort: see Alive.AppendShort and Offer
	TypeChallenge    Type = 16 // in encryption version 2 only; in a packet with the body of a Ping, on a stream without one
	TypeProof        Type = 17 // answers a challenge in a packet; its body is the seal.Header of that packet
	TypeLayer        Type = 18 // framed like TypeUser, to members with flag 128; the first byte of the payload names a layer
	TypeLabel        Type = 244
)

// LayerChannel begins a payload of TypeLayer that is for the channel. The other values are free, and receivers ignore them.
const LayerChannel = 0

// CloseNotification is the byte that a member sends before it closes a stream of TypeWire. It is never
// encrypted, because a forged one only makes a crash take the time of a suspicion.
const CloseNotification = 0

// Names and texts are strings in the protocol, but []byte here. For them nil and empty
// are the same. In the fields marked "may be nil" nil and empty are different values,
// and a message keeps the difference when it is decoded and encoded again.

// Ping asks Node for an ack. Node sends the ack to the source address, or, without one,
// to the address that the ping came from. An empty Node means every node that gets the
// ping.
type Ping struct {
	SeqNo      uint32
	Node       []byte
	SourceAddr []byte // 4 or 16 bytes; omitted when empty
	SourcePort uint16 // omitted when zero
	SourceNode []byte // omitted when empty
	Want       []byte // a probelog.Request, or for a wire what its opener sees of its end; omitted when empty; v0.7.0 does not know it
	Ask        bool   // the sender wants Ack.Alive; omitted when false; v0.7.0 does not know it
	Bare       bool   // the sender has no use for Ack.Payload; omitted and ignored like Ask
	Loss       []byte // a LossReport; omitted and ignored like Want
	Checksum   uint32 // of the sender's member list, under the key "V"; omitted when zero; ignored like Want
}

// IndirectPing asks the receiver to ping Target for the sender.
type IndirectPing struct {
	SeqNo      uint32
	Target     []byte // address, 4 or 16 bytes; may be nil
	Port       uint16
	Node       []byte
	Nack       bool   // the sender wants a Nack when no ack arrives in time
	SourceAddr []byte // omitted when empty
	SourcePort uint16 // omitted when zero
	SourceNode []byte // omitted when empty
}

// Ack answers a ping.
type Ack struct {
	SeqNo   uint32
	Payload []byte // may be nil
	Left    bool   // the sender has left the cluster; omitted when false; v0.7.0 does not know it
	Unknown bool   // the sender has no member with the name in Ping.SourceNode; omitted and ignored like Left
	Got     []byte // the answer to Ping.Want; omitted when empty
	Alive   []byte // the answer to Ping.Ask: the body of the sender's Alive; omitted when empty

	// Difference says how the sender's checksum differs from Ping.Checksum. Its key is "V". It is
	// omitted when zero.
	Difference uint32
}

// Nack tells the sender of an IndirectPing that no ack arrived in time.
type Nack struct{ SeqNo uint32 }

// Suspect says that From believes Node to have failed.
type Suspect struct {
	Incarnation uint32
	Node, From  []byte

	// Ended says that From is a witness of a crash: a wire to Node or to a member near it has
	// ended, and Node has not answered since. It is omitted when false. v0.7.0 passes the message on without it.
	Ended bool
}

// Dead says that From declares Node dead, or left when From is Node itself.
type Dead struct {
	Incarnation uint32
	Node, From  []byte
	Sig         []byte // read with Credential; omitted when empty; v0.7.0 passes the message on without it

	// Ended is that of Suspect. On a busy network the verdict replaces the accusation before that has reached all members.
	Ended bool
}

// Alive announces a member.
type Alive struct {
	Incarnation uint32
	Node        []byte
	Addr        []byte // 4 or 16 bytes, not validated; may be nil
	Port        uint16
	Meta        []byte // may be nil
	Vsn         []byte // min, max, current of protocol and delegate; may be shorter or nil
}

// NodeState is one entry of a push/pull. Fields that Alive has too mean the same here.
type NodeState struct {
	Name        []byte
	Addr        []byte
	Port        uint16
	Meta        []byte
	Incarnation uint32
	State       int // 0 alive, 1 suspect, 2 dead, 3 left; Decode accepts any number
	Vsn         []byte
}

// Alive returns the record in the entry, whatever its State.
func (m *NodeState) Alive() Alive {
	return Alive{Incarnation: m.Incarnation, Node: m.Name, Addr: m.Addr, Port: m.Port, Meta: m.Meta, Vsn: m.Vsn}
}

// PushPullHeader precedes the node states and the user state. Decode accepts any
// numbers, even negative ones: compare them with MaxNodeStates and MaxUserState.
type PushPullHeader struct {
	Nodes        int
	UserStateLen int
	Join         bool

	// Cluster says which cluster the sender belongs to: see swim.ClusterIDs. It is omitted
	// when empty. The reference implementation does not know it, and ignores it.
	Cluster []byte

	// Sync is an encoded Sync, or empty. It is omitted and ignored like Cluster.
	Sync []byte

	// Bare says that the sender has no use for the user state of the answer. It is omitted when false.
	Bare bool
}

// UserHeader precedes the payload of a user message on a stream. In a packet the
// payload follows the type byte without a header. Decode accepts any length, even a
// negative one: compare it with MaxUserMessage.
type UserHeader struct{ UserMsgLen int }

// ErrorResponse tells the node that opened a stream why its frame could not be read.
type ErrorResponse struct{ Error []byte }

// Compressed holds a compressed message. AppendCompressed and AppendSnappy make one,
// Decompress opens it.
type Compressed struct {
	Algo uint8
	Buf  []byte // may be nil
}
