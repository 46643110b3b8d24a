// Package stream dials, accepts, bounds and frames the streams of a node, and keeps its wires open.
//
// Each stream carries one request: a push/pull, a ping, a user message or a wire. Package pushpull
// has the contents of the first kind, and package envelope encrypts and decrypts the frames.
//
//	others open it:       Serve → serveRequest
//	                           → a PushPull, answerPing, takeUserMessage or acceptIdleConn
//	this node opens it:   Ping or OpenIdleConn for the protocol, SendUser for the program, or a push/pull
//	                           → Connect → dial → Conn.Request
package stream

import (
	"context"
	"net"
	"sync/atomic"
	"time"

	"github.com/swimguard/memberlist/internal/shell/driver"
	"github.com/swimguard/memberlist/internal/shell/envelope"
	"github.com/swimguard/memberlist/internal/shell/inbox"
	"github.com/swimguard/memberlist/internal/shell/life"
	"github.com/swimguard/memberlist/internal/shell/report"
	"github.com/swimguard/memberlist/internal/swim"
)

// Settings are read at each use.
type Settings struct {
	Timeout     func() time.Duration    // Config.TCPTimeout
	CheckName   func(name string) error // enforces Config.RequireNodeNames
	NoPings     func(name string) bool  // asks Config.DisableTcpPingsForNode
	RemoteError func(text string) error // makes a memberlist.RemoteError
	Layer       func(body []byte)       // gets the payload of a wire.TypeLayer; does not keep it and does not wait
}

// Transport opens streams.
type Transport struct {
	// Dial opens a stream, and gives up after timeout. mark is for sockets.DialMarked, and 0 unless the stream is to be a wire.
	Dial func(to swim.Endpoint, mark int, timeout time.Duration) (net.Conn, error)

	// Sockets says that it is a NetTransport.
	Sockets bool
}

// Streams has the streams of one node. Any goroutine may use it.
type Streams struct {
	settings  Settings
	transport Transport
	codec     *envelope.Codec
	driver    *driver.Driver
	inbox     *inbox.Inbox
	report    *report.Reporter
	life      *life.Life

	diagnosing atomic.Bool

	limits    streamLimits
	idleConns map[swim.DialID]context.CancelFunc // each makes an open wire send a close notification; guarded by the driver's lock
}

// New returns the Streams of a node.
func New(settings Settings, t Transport, c *envelope.Codec, d *driver.Driver, b *inbox.Inbox, r *report.Reporter, l *life.Life) *Streams {
	s := &Streams{settings: settings, transport: t, codec: c, driver: d, inbox: b, report: r, life: l, idleConns: make(map[swim.DialID]context.CancelFunc)}
	s.limits.init()
	return s
}

// AreCustom reports whether the streams are those of another transport than NetTransport.
func (s *Streams) AreCustom() bool { return !s.transport.Sockets }

// Timeout returns how long each direction of an exchange may take.
func (s *Streams) Timeout() time.Duration { return s.settings.Timeout() }
