package nodetest

import (
	"bytes"
	"testing"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/wire"
)

// Received is what the receiver of a packet finds in it.
type Received struct {
	User  [][]byte
	Acks  []uint32
	Alive []uint32 // incarnations
}

// ReadBack reads packets as their receiver does.
func ReadBack(t *testing.T, c *memberlist.Config, sent []TapPacket) (packets []Received) {
	t.Helper()
	for _, p := range sent {
		body, label, err := memberlist.RemoveLabelHeaderFromPacket(bytes.Clone(p.Buf))
		if err == nil && c.EncryptionEnabled() && c.GossipVerifyOutgoing {
			body, err = openedPacket(c.Keyring.GetPrimaryKey(), body, []byte(label))
		}
		if err == nil {
			body, err = wire.CutChecksum(body)
		}
		if err != nil || label != c.Label {
			t.Fatalf("cannot unwrap %x: %v", p.Buf, err)
		}
		var got Received
		var walk func(b []byte)
		walk = func(b []byte) {
			switch wire.Type(b[0]) {
			case wire.TypeCompound:
				parts, err := wire.Parts(b[1:])
				if err != nil {
					t.Fatal(err)
				}
				for part, ok := parts.Next(); ok; part, ok = parts.Next() {
					walk(part)
				}
				if parts.Truncated() > 0 {
					t.Fatalf("truncated compound of %d bytes", len(b))
				}
			case wire.TypeCompress:
				var c wire.Compressed
				if _, err := c.Decode(b[1:]); err != nil {
					t.Fatal(err)
				}
				inner, err := wire.Decompress(nil, &c, wire.MaxDecompressed)
				if err != nil {
					t.Fatal(err)
				}
				walk(inner)
			case wire.TypeUser:
				got.User = append(got.User, b[1:])
			case wire.TypeAck:
				var a wire.Ack
				if _, err := a.Decode(b[1:]); err != nil {
					t.Fatal(err)
				}
				got.Acks = append(got.Acks, a.SeqNo)
			case wire.TypeAlive:
				var a wire.Alive
				if _, err := a.Decode(b[1:]); err != nil {
					t.Fatal(err)
				}
				got.Alive = append(got.Alive, a.Incarnation)
			}
		}
		walk(body)
		packets = append(packets, got)
	}
	return packets
}

// openedPacket decrypts a message of version 1, with or without padding.
func openedPacket(key, b, aad []byte) ([]byte, error) {
	msg, err := gcmOf(key).Open(nil, b[1:sealHeaderSize], b[sealHeaderSize:], aad)
	if err == nil && b[0] == sealPadded {
		msg = msg[:len(msg)-int(msg[len(msg)-1])]
	}
	return msg, err
}

// sealPadded is the first byte of a message that is encrypted with padding.
const sealPadded = 0
