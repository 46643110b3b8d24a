package nodetest

import (
	"testing"
	"testing/synctest"

	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
)

// When the budget is used up, a packet may still decompress to UDPBufferSize within bounds, and not to a byte more.
func TestFreeInflationFollowsTheConfiguredSize(t *testing.T) {
	testkit.Heavy(t)
	const freeDecompressedMax = 64 << 10
	message := func(n int) []byte {
		return wire.AppendCompressed(nil, append([]byte{byte(wire.TypeUser)}, make([]byte, n-1)...))
	}
	large := message(packetExpansion)
	for size, want := range map[int]int{0: freeDecompressed, freeDecompressed: freeDecompressed, 9000: 9000, freeDecompressedMax + 1: freeDecompressedMax} {
		synctest.Test(t, func(t *testing.T) {
			c, _ := TapConfig("a")
			heard := 0
			c.UDPBufferSize, c.Delegate = size, MsgFunc(func([]byte) { heard++ })
			m := Start(t, c)
			arrives := func(b []byte) bool {
				heard = 0
				Deliver(m, PacketOf(b))
				return heard > 0
			}
			for range 2 * decompressRate / packetExpansion {
				arrives(large)
			}
			// A refused packet leaves a rest of the budget. Each of these takes one byte of that rest.
			tooLong, longer := message(want+1), true
			for i := 0; i < 2*freeDecompressed && longer; i++ {
				longer = arrives(tooLong)
			}
			if exact := arrives(message(want)); longer || !exact {
				t.Errorf("UDPBufferSize %d: %d bytes arrive: %v, and one more: %v", size, want, exact, longer)
			}
		})
	}
}
