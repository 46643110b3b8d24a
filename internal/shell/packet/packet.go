// Package packet takes packets from the transport to the protocol (Reader), and from the protocol and the program
// to the transport (Sender). Package envelope encrypts and decrypts them.
//
//	reader.go  packets in; replay.go: those that may be recordings; limits.go: what one packet may cost
//	sender.go  packets out; split.go: those that are too long for tunnels
//	outbox.go  packets that wait for a custom transport; missed.go: broadcasts that a member has missed meanwhile
//	recent.go  which user messages are new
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

// Settings are read at each use.
type Settings struct {
	Size      func() int              // Config.UDPBufferSize
	Room      func() int              // how many bytes of messages, each with 2 more for its length, fit into a packet
	CheckName func(name string) error // enforces Config.RequireNodeNames
	Layer     func(body []byte)       // gets the payload of a wire.TypeLayer; does not keep it and does not wait
}

const (
	// DefaultSize is the default of Settings.Size.
	DefaultSize = 1400

	// UDPPayloadMax is what one UDP datagram over IPv4 carries: 65535 less 20
	// bytes of IP and 8 of UDP header.
	UDPPayloadMax = 65535 - 20 - 8
)

// Program is what packets need of the user's code.
type Program interface {
	// Screens reports whether AllowSource or Admit may refuse anything. Vetoes reports whether Admit calls a delegate.
	Screens() bool
	Vetoes() bool

	// AllowSource returns an error if alive messages from addr are refused. addr may be nil.
	AllowSource(addr net.Addr) error

	// Admit returns an error, and the reason to count, if an alive record is refused.
	Admit(a *wire.Alive) (reason.Reason, error)

	// AckPayload appends what the program adds to an ack. AddsToAcks says whether to ask.
	AddsToAcks() bool
	AckPayload(dst []byte) []byte

	// HasDelegate reports whether the program takes user messages, and HasBroadcasts whether it may give any.
	HasDelegate() bool
	HasBroadcasts() bool

	// TakeMessage is that of layer.PacketLayer.
	TakeMessage(msg []byte) (held int, taken bool)

	// EndSilence precedes the first packet after a gap of more than shortestSilence.
	EndSilence(gap time.Duration)

	// Broadcasts returns user messages to fill a packet. They belong to the program. It is called inside a life.Call.
	Broadcasts(room int, forwardQueue uint8, seq uint32) [][]byte
}

// Verifier checks signatures, as package identity does.
type Verifier interface {
	CheckGossip(a *wire.Alive) bool
	CheckAnswer(in *swim.Message) (bool, error)
	CheckLeave(d *wire.Dead)
}

// Transport carries packets away. One of its fields is set.
type Transport struct {
	// Socket is a NetTransport, which does not block and does not keep buf. It uses host if addr is invalid.
	Socket func(buf []byte, addr netip.AddrPort, host string) error

	// Custom is any other transport. It may block, and owns buf.
	Custom func(buf []byte, addr, name string) error
}

// Packet is memberlist.Packet.
type Packet struct {
	Buf       []byte
	From      net.Addr
	Timestamp time.Time
}

// New returns the two directions of a node's packets. v is nil if the node has no Identity.
func New(settings Settings, p Program, v Verifier, t Transport, c *envelope.Codec, d *driver.Driver, b *inbox.Inbox, r *report.Reporter, l *life.Life) (*Reader, *Sender) {
	recent := new(recentMessages)
	return &Reader{size: settings.Size, layer: settings.Layer, program: p, verifier: v, codec: c, driver: d, inbox: b, report: r, life: l, recent: recent},
		&Sender{settings: settings, program: p, transport: t, codec: c, driver: d, report: r, life: l, recent: recent}
}
