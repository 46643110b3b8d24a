package packet

import (
	"errors"
	"time"

	"github.com/swimguard/memberlist/internal/rate"
)

// These limits bound the memory and time that other nodes can make this node spend. Packets
// and messages beyond a limit are dropped and counted.

// Limits on one packet.
const (
	// packetNesting is how deep compound and compressed messages may be nested. Members nest two
	// deep: a compound in a compressed message.
	packetNesting = 4

	// packetExpansion bounds the bytes that come out of all compressed messages of one
	// packet. A packet longer than packetExpansion/packetExpansionFactor, which custom
	// transports can carry, may expand to packetExpansionFactor times its length.
	packetExpansion       = 4 << 20
	packetExpansionFactor = 16

	// packetMessages bounds the messages of one packet. Compound, compressed and empty messages are
	// counted too, because even refusing a message takes time. Members send up to 257.
	packetMessages = 1024

	// packetPings bounds the pings, indirect pings and wire.TypeShortAlive messages in one packet,
	// because each makes this node send a packet to an address of the sender's choice. Members send
	// one.
	packetPings = 4

	// packetBatch is how many messages are handled in one step.
	packetBatch = 32

	// packetBurst is how many packets may share a step.
	packetBurst = 32
)

// Limits on decompression. A packet of 1400 bytes can expand to a thousand times its length.
const (
	// freeDecompressed is how many bytes each packet may decompress to even when decompressRate is
	// used up. Decompressing them takes 20 µs. A larger UDPBufferSize raises the allowance, up to
	// freeDecompressedMax, because members compress packets of that size.
	freeDecompressed    = 4 << 10
	freeDecompressedMax = 64 << 10

	// decompressRate is how many bytes per second all packets together may decompress to beyond
	// their free allowance. With LZW this takes a tenth of a CPU.
	decompressRate = 16 << 20
)

var errBudget = errors.New("too much to decompress at the moment")

// decompressionBudget allows decompressRate bytes a second, in bursts of up to one second's worth.
// The zero value is a full budget.
type decompressionBudget struct{ limiter rate.Limiter }

// left returns how many bytes may be decompressed now.
func (b *decompressionBudget) left(now time.Time) int {
	if !b.limiter.Allows(now, time.Second) {
		return 0
	}
	return int(now.Sub(b.limiter.Next()) * decompressRate / time.Second)
}

func (b *decompressionBudget) spend(bytes int) {
	b.limiter.Spend(time.Duration(bytes) * time.Second / decompressRate)
}

// freeDecompression returns how many bytes each packet may decompress to without using the budget.
// size is Settings.Size.
func freeDecompression(size int) int {
	return min(max(freeDecompressed, size), freeDecompressedMax)
}
