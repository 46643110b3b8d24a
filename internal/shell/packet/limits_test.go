package packet_test

import (
	"bytes"
	"encoding/binary"
	"testing"
	"testing/synctest"

	"github.com/swimguard/memberlist/internal/shell/packet"
	"github.com/swimguard/memberlist/internal/test/nodetest"
	"github.com/swimguard/memberlist/internal/wire"
)

// H3: a compressed message that is broken at its end counts against the limits like an intact
// message.
func TestFailedDecompressionCounts(t *testing.T) {
	for name, compress := range map[string]func(dst, src []byte) []byte{"lzw": wire.AppendCompressed, "snappy": wire.AppendSnappy} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const size = 1 << 20
				user := append([]byte{byte(wire.TypeUser)}, make([]byte, size-1)...)
				var whole wire.Compressed
				if _, err := whole.Decode(compress(nil, user)[1:]); err != nil {
					t.Fatal(err)
				}
				cut := whole.Buf[:len(whole.Buf)-3]
				broken := append([]byte{byte(wire.TypeCompress)}, "\x82\xa4Algo\x00\xa3Buf"...)
				broken[len("\x09\x82\xa4Algo")] = whole.Algo
				broken = binary.BigEndian.AppendUint16(append(broken, 0xda), uint16(len(cut)))
				broken = append(broken, cut...)

				c, _ := nodetest.TapConfig("a")
				r := nodetest.PartOf[packet.Reader](nodetest.Start(t, c))
				// The limit for one packet is reached before the sixth message.
				compound := wire.AppendCompound(nil, [][]byte{broken, broken, broken, broken, broken, broken})
				room := max(packet.Expansion, packet.ExpansionFactor*len(compound))
				r.Receive((*packet.Packet)(nodetest.PacketOf(compound)))
				if used := packet.DecompressRate - r.BudgetLeft(); used > room || used < 3*size {
					t.Errorf("%d bytes used up, room for %d", used, room)
				}
				for range packet.DecompressRate/size + 1 {
					r.Receive((*packet.Packet)(nodetest.PacketOf(bytes.Clone(broken))))
				}
				if left := r.BudgetLeft(); left > size/8 {
					t.Errorf("%d bytes left", left)
				}
			})
		})
	}
}
