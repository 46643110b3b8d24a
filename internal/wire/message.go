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
	TypeWire         Type = 14 // crash-detection request: a Ping on a stream; an extension
	// TypeShortAlive is a short record (Alive.AppendShort), an Offer or a Request. It is sent only
	// in packets, and only to members with FlagShort.
	TypeShortAlive Type = 15
	// TypeChallenge asks for a proof that the other node's messages are not replays, in encryption
	// version 2 only. In a packet its body is a Ping; on a stream it has no body.
	TypeChallenge Type = 16
	// TypeProof answers a challenge in a packet. Its body is the seal.Header of that packet.
	TypeProof Type = 17
	// TypeLayer is framed like TypeUser, and is sent only to members with swim.FlagChannel. The
	// first byte of the payload says which layer it is for.
	TypeLayer Type = 18
	TypeLabel Type = 244
)

// LayerChannel is the first byte of a TypeLayer payload for the node's Channel. Other values are
// unassigned, and receivers ignore them.
const LayerChannel = 0

// CloseNotification is the byte that a member sends before it deliberately closes a crash-detection
// connection. It is never encrypted, because a forged one can only slow the detection of a crash to
// the normal suspicion timeout.
const CloseNotification = 0

// Names and texts are strings in the protocol, but []byte here. For them nil and empty are the
// same. In the fields marked "may be nil" nil and empty are different values, and a message keeps
// the difference when it is decoded and encoded again.
//
// An extension is a field or message that hashicorp/memberlist does not have. It ignores such
// fields, and drops them when it passes a message on. Extension fields are omitted when they are
// empty, zero or false.

// Ping asks Node for an ack. Node sends the ack to the source address, or, without one,
// to the address that the ping came from. An empty Node means every node that gets the
// ping.
type Ping struct {
	SeqNo      uint32
	Node       []byte
	SourceAddr []byte // 4 or 16 bytes; omitted when empty
	SourcePort uint16 // omitted when zero
	SourceNode []byte // omitted when empty
	// Want is an extension: a probelog.Request or, when the ping opens a crash-detection
	// connection, the result of swim.Opener.Request.
	Want     []byte
	Ask      bool   // extension: the sender wants Ack.Alive
	Bare     bool   // extension: the sender has no use for Ack.Payload
	Loss     []byte // extension: a LossReport
	Checksum uint32 // extension, with the key "V": checksum of the sender's member list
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
	Left    bool   // extension: the sender has left the cluster
	Unknown bool   // extension: the sender knows no member named Ping.SourceNode
	Got     []byte // extension: the answer to Ping.Want
	Alive   []byte // extension: the answer to Ping.Ask, the body of the sender's Alive

	// Difference is an extension with the key "V". It says how the checksum of the sender's member
	// list differs from Ping.Checksum.
	Difference uint32
}

// Nack tells the sender of an IndirectPing that no ack arrived in time.
type Nack struct{ SeqNo uint32 }

// Suspect says that From suspects Node of having failed.
type Suspect struct {
	Incarnation uint32
	Node, From  []byte

	// Ended is an extension. It says that From is a witness of a crash: its crash-detection
	// connection to Node, or to a member near Node, has broken, and Node has not answered since.
	Ended bool
}

// Dead says that From declares Node dead, or left when From is Node itself.
type Dead struct {
	Incarnation uint32
	Node, From  []byte
	Sig         []byte // extension: the signature of a leave; Credential decodes it

	// Ended means the same as Suspect.Ended. It is repeated here because, on a busy network, the
	// dead message replaces the suspect message before that has reached all members.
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

// Alive converts the entry to an Alive, whatever its State.
func (m *NodeState) Alive() Alive {
	return Alive{Incarnation: m.Incarnation, Node: m.Name, Addr: m.Addr, Port: m.Port, Meta: m.Meta, Vsn: m.Vsn}
}

// PushPullHeader precedes the node states and the user state. Decode accepts any
// numbers, even negative ones: compare them with MaxNodeStates and MaxUserState.
type PushPullHeader struct {
	Nodes        int
	UserStateLen int
	Join         bool

	// Cluster is an extension: the encoded swim.ClusterIDs of the sender's cluster.
	Cluster []byte

	// Sync is an extension: an encoded Sync, or empty.
	Sync []byte

	// Bare is an extension. It says that the sender does not need the user state in the answer.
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
