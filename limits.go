package memberlist

import (
	"errors"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/swimguard/memberlist/internal/places"
	"github.com/swimguard/memberlist/internal/rate"
)

// These limits bound the memory and time that other nodes can make this node spend. Packets,
// messages and streams beyond a limit are dropped and counted.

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
	packetBurst = 16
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

// freeDecompression is how many bytes each packet may decompress to.
func (c *Config) freeDecompression() int {
	return min(max(freeDecompressed, c.udpBufferSize()), freeDecompressedMax)
}

// Limits on streams.
const (
	// maxStreams bounds the streams that others opened and that are being served. A stream
	// on which nothing arrives counts too: it occupies a goroutine for TCPTimeout.
	maxStreams = 1024

	// maxStreamsPerSource bounds those that come from one host, so that one host cannot
	// use up maxStreams. Hosts behind one address share it, as do all members of a
	// cluster on one machine.
	maxStreamsPerSource = maxStreams / 2

	// maxPushPulls bounds the push/pulls that others began and that are being answered.
	// hashicorp/memberlist answers as many at once. Further ones are refused. A push/pull takes
	// its place when the other node's state has arrived. maxPushPullsPerSource of the places
	// are for one host.
	maxPushPulls          = 127
	maxPushPullsPerSource = 32

	// maxStreamPings bounds the pings over streams that this node has in progress. Each
	// takes a file descriptor until it is answered, and forged members never answer.
	// Further pings fail at once.
	maxStreamPings = 256

	// A frame of more than largeFrame bytes, or with more than largeStates node states,
	// takes one of largePlaces places, because one such frame can need 200 MB of memory. An
	// encrypted frame needs the place from largeSealed bytes on, because its sender may not have the
	// key. On a stream that others opened the frame keeps its place until it has been merged, and one
	// host has largePlacesPerSource. The streams that this node opened have as many places of their
	// own, and keep them only until the frame has been read.
	largeFrame           = 256 << 10
	largeSealed          = 64 << 10
	largeStates          = 2048
	largePlaces          = 8
	largePlacesPerSource = 2
)

// streamLimits counts the streams in progress.
type streamLimits struct {
	inbound   atomic.Int32 // at most maxStreams
	bySource  sourceLimit
	pings     atomic.Int32  // at most maxStreamPings
	pushPulls places.Places // push/pulls that others began
	large     places.Places // large frames on streams that others opened
	ownLarge  places.Places // large frames on streams that this node opened
}

func (l *streamLimits) init() {
	l.pushPulls = places.Places{Most: maxPushPulls, PerSource: maxPushPullsPerSource}
	l.large = places.Places{Most: largePlaces, PerSource: largePlacesPerSource}
	l.ownLarge = places.Places{Most: largePlaces, PerSource: largePlaces}
}

// sourceLimit counts the streams in progress by the host that they come from.
type sourceLimit struct {
	mu    sync.Mutex // leaf
	count map[netip.Addr]int
}

// enter counts a stream, and returns false if its source has maxStreamsPerSource already.
func (s *sourceLimit) enter(source netip.Addr) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.count[source] >= maxStreamsPerSource {
		return false
	}
	if s.count == nil {
		s.count = make(map[netip.Addr]int)
	}
	s.count[source]++
	return true
}

// leave undoes a successful enter.
func (s *sourceLimit) leave(source netip.Addr) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.count[source]--; s.count[source] <= 0 {
		delete(s.count, source)
	}
}

// sourceOf returns the host that a stream comes from. All streams of a transport
// without IP addresses have the same source.
func sourceOf(conn net.Conn) netip.Addr {
	remote, ok := conn.RemoteAddr().(*net.TCPAddr)
	if !ok || remote == nil {
		return netip.Addr{}
	}
	return places.HostOf(remote.AddrPort().Addr())
}
