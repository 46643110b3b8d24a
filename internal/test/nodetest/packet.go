package nodetest

import (
	"fmt"
	"io"
	"net"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
)

func CrowdMember(i int, incarnation uint32) wire.Alive {
	return wire.Alive{Node: fmt.Append(nil, "member-", i), Incarnation: incarnation, Addr: []byte{10, 0, byte(i >> 8), byte(i)}, Port: 1, Vsn: Friend.Vsn}
}

func dead(name string, incarnation uint32) wire.Dead {
	return wire.Dead{Incarnation: incarnation, Node: []byte(name), From: []byte("accuser")}
}

// Friend is the node from which PacketOf and PingPacket come.
var Friend = wire.Alive{Incarnation: 1, Node: []byte("friend"), Addr: []byte{127, 0, 0, 1}, Port: 1, Vsn: []byte{1, 5, 2, 0, 0, 0}}

// Befriend makes Friend a member, because acks to non-members carry no gossip.
func Befriend(m *memberlist.Memberlist) { Tell(m, Friend) }

func PacketOf(buf []byte) *memberlist.Packet {
	return &memberlist.Packet{Buf: buf, From: FriendAddr, Timestamp: time.Now()}
}

// PingPacket returns a packet that asks the named node for an ack.
func PingPacket(name string, seq uint32) *memberlist.Packet {
	return PacketOf(wire.Ping{SeqNo: seq, Node: []byte(name), SourceAddr: Friend.Addr, SourcePort: Friend.Port, SourceNode: Friend.Node}.Append(nil))
}

// AliveMessage returns the message that a member lives at 10.0.0.x.
func AliveMessage(name string, x byte) []byte { return testkit.Alive(name, 1, x).Append(nil) }

// FriendAddr is the address of Friend.
var FriendAddr = MockAddr(int(Friend.Port))

// Deliver gives a packet to the transport of m, and waits until m has handled it. The
// transport must be a TapTransport, or ingest packets as a MockTransport does.
func Deliver(m *memberlist.Memberlist, p *memberlist.Packet) {
	if tap, ok := ConfigOf(m).Transport.(*TapTransport); ok {
		tap.Packets <- p
	} else if err := ConfigOf(m).Transport.(IngestingTransport).IngestPacket(&InputConn{In: p.Buf}, p.From, p.Timestamp, false); err != nil {
		panic(err)
	}
	synctest.Wait()
}

// Tell delivers each message in a packet of its own, from the address of Friend, with the
// label and the key of m. It encrypts in version 1.
func Tell(m *memberlist.Memberlist, messages ...interface{ Append([]byte) []byte }) {
	c := ConfigOf(m)
	if c.SealPolicy == memberlist.SealRequired {
		panic("a node with SealRequired reads no version 1")
	}
	for _, msg := range messages {
		b := msg.Append(nil)
		if c.EncryptionEnabled() {
			b = sealedPacket(c.Keyring.GetPrimaryKey(), b, []byte(c.Label))
		}
		b, err := memberlist.AddLabelHeaderToPacket(b, c.Label)
		must(err)
		Deliver(m, PacketOf(b))
	}
}

// IncarnationOf returns the incarnation under which m knows a member, or 0. It asks for the
// table of m in a push/pull, so m must use no key and no label.
func IncarnationOf(m *memberlist.Memberlist, name string) uint32 {
	near, far := net.Pipe()
	defer near.Close()
	if tap, ok := ConfigOf(m).Transport.(*TapTransport); ok {
		tap.Streams <- far
	} else {
		must(ConfigOf(m).Transport.(IngestingTransport).IngestStream(far))
	}
	near.Write(wire.PushPullHeader{}.Append(nil))
	b, err := io.ReadAll(near)
	must(err)
	if wire.Type(b[0]) == wire.TypeCompress {
		var c wire.Compressed
		must(ErrOf(c.Decode(b[1:])))
		b, err = wire.Decompress(nil, &c, wire.MaxDecompressed)
		must(err)
	}
	if wire.Type(b[0]) != wire.TypePushPull {
		panic(fmt.Sprintf("a push/pull is answered with %q", b))
	}
	var h wire.PushPullHeader
	b, err = h.Decode(b[1:])
	must(err)
	for range h.Nodes {
		var n wire.NodeState
		b, err = n.Decode(b)
		must(err)
		if string(n.Name) == name {
			return n.Incarnation
		}
	}
	return 0
}
