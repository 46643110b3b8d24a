package nodetest

import (
	"bytes"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/shell/envelope"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// Packets and streams use the configured algorithm. Members with different algorithms
// understand each other.
func TestCompressionAlgorithm(t *testing.T) {
	text := []byte(strings.Repeat("all members hear of it, ", 30))
	for algo, number := range map[memberlist.CompressionAlgorithm]uint8{
		"":                                    wire.AlgoLZW,
		memberlist.CompressionAlgorithmLZW:    wire.AlgoLZW,
		memberlist.CompressionAlgorithmSnappy: wire.AlgoSnappy,
	} {
		synctest.Test(t, func(t *testing.T) {
			var network memberlist.MockNetwork
			c := MockConfig(&network, "a")
			c.CompressionAlgorithm = algo
			a := Start(t, c)
			d := new(UserDelegate)
			c = MockConfig(&network, "b")
			c.Delegate = d
			b := Start(t, c)
			Join(t, a, b)

			user := append([]byte{byte(wire.TypeUser)}, text...)
			codec := PartOf[envelope.Codec](a)
			packet, _, err := codec.WrapPacket(new(envelope.Buffers), make([]byte, 0, 2000), [][]byte{user}, new(swim.Datagram))
			if err != nil {
				t.Fatal(err)
			}
			frames := codec.Frames(true)
			frame, err := frames.Wrap(envelope.Whole(user))
			if err != nil {
				t.Fatal(err)
			}
			for what, got := range map[string][]byte{"packet": packet, "frame": frame.AppendTo(nil)} {
				var m wire.Compressed
				if wire.Type(got[0]) != wire.TypeCompress {
					t.Fatalf("%q: %s is of type %d", algo, what, got[0])
				}
				if _, err := m.Decode(got[1:]); err != nil || m.Algo != number {
					t.Errorf("%q: %s has algorithm %d, %v, want %d", algo, what, m.Algo, err, number)
				}
				if plain, err := wire.Decompress(nil, &m, len(user)); err != nil || !bytes.Equal(plain, user) {
					t.Errorf("%q: %s holds %q, %v", algo, what, plain, err)
				}
			}

			synctest.Wait()
			d.Take()
			for _, send := range []func(*memberlist.Node, []byte) error{a.SendBestEffort, a.SendReliable} {
				if err := send(b.LocalNode(), text); err != nil {
					t.Fatal(err)
				}
			}
			synctest.Wait()
			arrived := 0
			for _, call := range d.Take() {
				if strings.HasPrefix(call, "NotifyMsg ") {
					arrived++
				}
			}
			if arrived != 2 {
				t.Errorf("%q: %d of 2 messages arrived", algo, arrived)
			}
			a.Shutdown()
			b.Shutdown()
		})
	}
}
