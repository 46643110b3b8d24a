package hub

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/sockets"
	"github.com/swimguard/memberlist/internal/swim"
)

// Magic begins the hello and its answer, which are the first messages on every connection. Only the
// answer proves that a member is at the other end, because a proxy may accept connections that it
// cannot complete.
//
//	dialer:    magic[3] kind[1] process[8] port[2] length[2] name
//	listener:  magic[3] result[1] process[8] seconds[2]
//
// Numbers are big-endian.
const Magic = "ML\x01"

// Kind says what follows the hello.
type Kind byte

const (
	KindPackets Kind = 'P' // packets, framed by link.send
	KindStream  Kind = 'S' // one stream of the library
)

type hello struct {
	Kind    Kind
	Process uint64
	Port    uint16 // the port that the dialer advertises
	NameLen uint16
}

type answer struct {
	Result  certResult
	Process uint64
	Seconds uint16 // how long the dialer may send packets; a duration, because clocks differ
}

func writeHeader(w io.Writer, header any, name string) error {
	b, _ := binary.Append([]byte(Magic), binary.BigEndian, header) // both headers have a fixed size
	_, err := w.Write(append(b, name...))
	return err
}

func readHeader(r io.Reader, header any) error {
	var magic [len(Magic)]byte
	if _, err := io.ReadFull(r, magic[:]); err != nil {
		return err
	}
	if string(magic[:]) != Magic {
		return errNoHello
	}
	return binary.Read(r, binary.BigEndian, header)
}

func readHello(r io.Reader) (h hello, name string, err error) {
	if err := readHeader(r, &h); err != nil {
		return h, "", err
	}
	knownKind := h.Kind == KindPackets || h.Kind == KindStream
	if !knownKind || h.NameLen > swim.MaxNameLen {
		return h, "", errNoHello
	}
	b := make([]byte, h.NameLen)
	_, err = io.ReadFull(r, b)
	return h, string(b), err
}

// Connect opens a connection for one stream.
func (h *Hub) Connect(ctx context.Context, to memberlist.Address) (net.Conn, error) {
	conn, _, err := h.connect(ctx, to, KindStream)
	return conn, err
}

// connect dials and exchanges the hello. It logs and counts a refusal, but not a timeout or a
// closed port, because failed probes already report those.
func (h *Hub) connect(ctx context.Context, to memberlist.Address, kind Kind) (conn net.Conn, reply answer, err error) {
	if err := h.bridge.Check(to.Addr); err != nil {
		return nil, answer{}, err
	}
	var conf *tls.Config
	valid := maxAge
	if h.trust != nil {
		conf = h.trust.client(to.Name, &valid)
		h.trust.warnIfEnding(h.Log())
	}
	conn, err = h.dial(ctx, to.Addr, conf)
	isOpen := err == nil || errors.Is(err, ErrHandshake)
	if err == nil {
		reply, err = h.sayHello(ctx, conn, kind)
	}
	switch {
	case err == nil:
		reply.Seconds = min(reply.Seconds, seconds(valid))
		return conn, reply, nil
	case ctx.Err() != nil && isOpen:
		err = fmt.Errorf("no connection to %s, which %w: %w", to.Addr, sockets.ErrAccepted, ctx.Err())
	case ctx.Err() != nil:
		err = fmt.Errorf("no connection to %s: %w", to.Addr, ctx.Err())
	default:
		h.report(to.Addr, err)
	}
	return nil, answer{}, err
}

// sayHello sends the hello and reads the answer. It closes conn on any error.
func (h *Hub) sayHello(ctx context.Context, conn net.Conn, kind Kind) (a answer, err error) {
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	name := h.owner.Load().name
	err = writeHeader(conn, hello{kind, h.process, uint16(h.port.Load()), uint16(len(name))}, name)
	if err == nil {
		err = readHeader(conn, &a)
	}
	if !stop() {
		return a, ctx.Err()
	}
	if err == nil && a.Result != accepted {
		err = fmt.Errorf("%w: %v", ErrOwnCertificate, a.Result)
	}
	if err != nil {
		conn.Close()
		return a, HandshakeError(err)
	}
	return a, nil
}

// seconds converts d to seconds. It rounds up, because otherwise each packet in a certificate's
// last second would need a new handshake.
func seconds(d time.Duration) uint16 { return uint16((d + time.Second - 1) / time.Second) }
