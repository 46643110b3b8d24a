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
	// packetNesting is how deep compound and compressed messages may lie in one
	// another. Members nest two deep: a compound in a compressed message.
	packetNesting = 4

	// packetExpansion bounds the bytes that come out of all compressed messages of one
	// packet. A packet longer than packetExpansion/packetExpansionFactor, which custom
	// transports can carry, may expand to packetExpansionFactor times its length.
	packetExpansion       = 4 << 20
	packetExpansionFactor = 16

	// packetMessages bounds the messages of one packet, those that hold others and empty
	// ones included, because refusing a message takes time too. Members send up to 257.
	packetMessages = 1024

	// packetPings bounds the pings, indirect pings, offers and requests of one packet, because this node
	// sends a packet for each, and the sender decides where to. Members send one.
	packetPings = 4

	// packetBatch is how many messages are handled in one step.
	packetBatch = 32

	// packetBurst is how many packets may share a step.
	packetBurst = 32
)

// Limits on what packets decompress to. A packet of 1400 bytes can ask for a thousand
// times its length.
const (
	// freeDecompressed is how many bytes each packet may decompress to even when
	// decompressRate is used up. Decompressing them takes 20 µs. If UDPBufferSize is larger,
	// it counts instead, up to freeDecompressedMax, because members compress packets of that
	// size.
	freeDecompressed    = 4 << 10
	freeDecompressedMax = 64 << 10

	// decompressRate is how many bytes per second all packets together may decompress to in
	// addition. With LZW this takes a tenth of a processor.
	decompressRate = 16 << 20
)

var errBudget = errors.New("too much to decompress at the moment")

// decompressionBudget allows decompressRate bytes a second, and the bytes of one second at once.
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

// freeDecompression is how many bytes each packet may decompress to. size is Settings.Size.
func freeDecompression(size int) int {
	return min(max(freeDecompressed, size), freeDecompressedMax)
}
