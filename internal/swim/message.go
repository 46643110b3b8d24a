package swim

import (
	"fmt"
	"time"

	"github.com/swimguard/memberlist/internal/wire"
)

// A new type of message needs:
//
//   - its type byte, struct and codec in package wire;
//   - a field in Message, a case in Decode and one in Core.Handle;
//   - a flag in versions.go, because only members that have announced it may get the message;
//   - a sender that checks this flag and calls Core.sendTo;
//   - if it causes an answer, a case in the shell's packet.Reader.prepare, which bounds the answers
//     to one packet.

// Message is one decoded message. Of the fields from Ping on, only the one for its Type is set. For
// TypeShortAlive that is Offer or Request. An ack that carries its sender's record sets Alive too.
// The byte slices point into the received packet.
type Message struct {
	Type       wire.Type
	Sealing    Sealing   // the encryption version for the ack of this ping
	Key        [4]byte   // the id of the key that decrypted the packet
	From       Endpoint  // where the packet came from
	Received   time.Time // when the packet arrived
	AckPayload []byte    // what the PingDelegate adds to the ack of this ping

	Ping         wire.Ping
	IndirectPing wire.IndirectPing
	Ack          wire.Ack
	Nack         wire.Nack
	Alive        wire.Alive
	Suspect      wire.Suspect
	Dead         wire.Dead
	Offer        wire.Offer
	Request      wire.Request
}

// Decode reads the body of a message, which follows its type byte. A short record (the compact
// encoding of an alive message) gets TypeAlive.
func (m *Message) Decode(t wire.Type, body []byte) (err error) {
	m.Type = t
	switch t {
	case wire.TypePing:
		_, err = m.Ping.Decode(body)
	case wire.TypeIndirectPing:
		_, err = m.IndirectPing.Decode(body)
	case wire.TypeAck:
		_, err = m.Ack.Decode(body)
	case wire.TypeNack:
		_, err = m.Nack.Decode(body)
	case wire.TypeAlive:
		_, err = m.Alive.Decode(body)
	case wire.TypeShortAlive:
		switch {
		case wire.IsOffer(body):
			err = m.Offer.Decode(body)
		case wire.IsRequest(body):
			err = m.Request.Decode(body)
		default:
			m.Type = wire.TypeAlive
			err = m.Alive.DecodeShort(body)
		}
	case wire.TypeSuspect:
		_, err = m.Suspect.Decode(body)
	case wire.TypeDead:
		_, err = m.Dead.Decode(body)
	default:
		err = UnknownType(t)
	}
	return err
}

// Release drops the references to the packet. For the most frequent types it clears only their
// field, because clearing the whole Message takes a twentieth of the time of a ping.
func (m *Message) Release() {
	switch m.Type {
	case wire.TypePing:
		m.Ping, m.AckPayload = wire.Ping{}, nil
	case wire.TypeAck:
		if m.Ack.Alive != nil {
			m.Alive = wire.Alive{}
		}
		m.Ack = wire.Ack{}
	case wire.TypeAlive:
		m.Alive = wire.Alive{}
	default:
		*m = Message{}
	}
}

// UnknownType is the error about a message whose type is not in the protocol.
type UnknownType wire.Type

func (t UnknownType) Error() string { return fmt.Sprintf("msg type (%d) not supported", uint8(t)) }
