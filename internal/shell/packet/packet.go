// Package packet takes packets from the transport to the protocol (Reader), and from the protocol
// and the program to the transport (Sender). Package envelope encrypts and decrypts them.
//
//	reader.go  incoming packets
//	replay.go  protection against replayed packets
//	limits.go  what one incoming packet may cost
//	sender.go  outgoing packets
//	split.go   packets that are too long for tunnels
//	outbox.go  packets that wait for a custom transport
//	missed.go  broadcasts that a member has missed while a write was blocked
//	recent.go  which user messages are new
//
// A step is one input to the protocol under the lock of package driver, together with the effects
// that follow from it.
package packet

import (
	"net"
	"net/netip"
	"time"

	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/shell/driver"
	"github.com/swimguard/memberlist/internal/shell/envelope"
	"github.com/swimguard/memberlist/internal/shell/inbox"
	"github.com/swimguard/memberlist/internal/shell/life"
	"github.com/swimguard/memberlist/internal/shell/report"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// Settings are functions that read the current configuration. They are called at each use.
type Settings struct {
	Size func() int // Config.UDPBufferSize
	// Room returns how many bytes of messages fit into a packet. Each message takes 2 extra bytes
	// for its length.
	Room      func() int
	CheckName func(name string) error // enforces Config.RequireNodeNames
	// Layer receives the body of a wire.TypeLayer message. It must not keep body or block.
	Layer func(body []byte)
}

const (
	// DefaultSize is the default of Settings.Size.
	DefaultSize = 1400

	// UDPPayloadMax is what one UDP datagram over IPv4 carries: 65535 less 20
	// bytes of IP and 8 of UDP header.
	UDPPayloadMax = 65535 - 20 - 8
)

// Program is the part of the user's code that Reader and Sender call.
type Program interface {
	// Screens reports whether AllowSource or Admit may refuse anything. Vetoes reports whether
	// Admit calls a delegate.
	Screens() bool
	Vetoes() bool

	// AllowSource returns an error if alive messages from addr are refused. addr may be nil.
	AllowSource(addr net.Addr) error

	// Admit returns an error, and the reason to count, if an alive record is refused.
	Admit(a *wire.Alive) (reason.Reason, error)

	// AckPayload appends the program's payload for an ack to dst. It is called only if AddsToAcks
	// returns true.
	AddsToAcks() bool
	AckPayload(dst []byte) []byte

	// HasDelegate reports whether the program receives user messages, and HasBroadcasts whether it
	// may have any to send.
	HasDelegate() bool
	HasBroadcasts() bool

	// TakeMessage calls layer.PacketLayer.TakeMessage, if the Delegate has that method.
	TakeMessage(msg []byte) (held int, taken bool)

	// EndSilence is called before the first packet after a gap of more than shortestSilence.
	EndSilence(gap time.Duration)

	// Broadcasts returns user messages to fill a packet. The program still owns their memory. It is
	// called inside a life.Call.
	Broadcasts(room int, forwardQueue uint8, seq uint32) [][]byte
}

// Verifier checks signatures, as package identity does.
type Verifier interface {
	CheckGossip(a *wire.Alive) bool
	CheckAnswer(in *swim.Message) (bool, error)
	CheckLeave(d *wire.Dead)
}

// Transport sends packets. Exactly one of its fields is set.
type Transport struct {
	// Socket sends through a NetTransport. It does not block or keep buf, and uses host if addr is
	// invalid.
	Socket func(buf []byte, addr netip.AddrPort, host string) error

	// Custom sends through any other transport. It may block, and owns buf.
	Custom func(buf []byte, addr, name string) error
}

// Packet has the same fields as memberlist.Packet.
type Packet struct {
	Buf       []byte
	From      net.Addr
	Timestamp time.Time
}

// New returns the Reader and the Sender of a node. v is nil if the node has no Identity.
func New(settings Settings, p Program, v Verifier, t Transport, c *envelope.Codec, d *driver.Driver, b *inbox.Inbox, r *report.Reporter, l *life.Life) (*Reader, *Sender) {
	recent := new(recentMessages)
	return &Reader{size: settings.Size, layer: settings.Layer, program: p, verifier: v, codec: c, driver: d, inbox: b, report: r, life: l, recent: recent},
		&Sender{settings: settings, program: p, transport: t, codec: c, driver: d, report: r, life: l, recent: recent}
}
