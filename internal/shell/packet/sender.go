package packet

import (
	"cmp"
	"fmt"
	"sync"
	"syscall"
	"time"

	"github.com/swimguard/memberlist/internal/meter"
	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/shell/driver"
	"github.com/swimguard/memberlist/internal/shell/envelope"
	"github.com/swimguard/memberlist/internal/shell/life"
	"github.com/swimguard/memberlist/internal/shell/report"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// The path of an outgoing packet:
//
//	Send, for a step, or SendUser, for the program → sendPacket
//	     → envelope.WrapPacket: compound, compress, checksum, encrypt, label → transport

// Sender sends the packets of one node. Any goroutine may use it.
type Sender struct {
	settings  Settings
	program   Program
	transport Transport
	codec     *envelope.Codec
	driver    *driver.Driver
	report    *report.Reporter
	life      *life.Life
	recent    *recentMessages
	outbox    outbox
}

// Send implements driver.Outputs.Send: it sends the datagrams of a step. began is the start of that
// step.
func (s *Sender) Send(fx *swim.Effects, began time.Time, direct bool) (failed []uint32, sendErr error) {
	p := packetPool.Get().(*packetBuffers)
	watch := stopwatch{began: began, together: s.transport.Socket == nil && !direct}
	for i := range fx.Datagrams {
		d := &fx.Datagrams[i]
		err := s.sendDatagram(p, d, fx.Msgs[d.Lo:d.Hi], &watch, direct)
		watch.stale = true
		if err == nil {
			continue
		}
		sendErr = cmp.Or(sendErr, err)
		if d.Seq != 0 {
			failed = append(failed, d.Seq)
		}
		s.report.SendFailed(d.To, err)
	}
	p.release()
	if watch.together && watch.calls > 0 && sendErr == nil {
		s.life.ReportSlow("GetBroadcasts", watch.calls, began)
	}
	return failed, sendErr
}

// packetTooLarge returns the error for a packet of n bytes that is too large for UDP. It wraps
// EMSGSIZE, because programs written for hashicorp/memberlist check for that.
func packetTooLarge(n int) error {
	return fmt.Errorf("%w: %w", reason.MessageTooLarge(n, UDPPayloadMax), syscall.EMSGSIZE)
}

// SendUser sends a message of the program in a packet of its own, and waits for the transport.
func (s *Sender) SendUser(to *swim.Endpoint, checksum bool, msg []byte) error {
	if s.life.Closing() {
		return reason.ErrShutdown
	}
	if to.Name == "" {
		if err := s.settings.CheckName(""); err != nil {
			return err
		}
	}
	if s.transport.Socket == nil {
		if buf, labelled := s.codec.WrapPlain(msg, checksum); buf != nil {
			s.report.Meter.Report(meter.UDPSent, len(buf)-labelled)
			return s.writeDirectly(buf, to)
		}
	}
	return s.wrapAndSendUser(to, checksum, msg)
}

func (s *Sender) wrapAndSendUser(to *swim.Endpoint, checksum bool, msg []byte) error {
	// Once compressed, such a large message might fit into a packet, but receivers would refuse it.
	if s.transport.Socket != nil && len(msg) > wire.MaxDecompressed {
		return packetTooLarge(len(msg))
	}
	p := packetPool.Get().(*packetBuffers)
	defer p.release()
	p.userMsgs = append(append(p.userMsgs, byte(wire.TypeUser)), msg...)
	p.parts = append(p.parts, p.userMsgs)
	return s.sendPacket(p, &swim.Datagram{To: *to, Checksum: checksum, Sealing: s.driver.SealingFor(*to)}, p.parts, true)
}

// MarkOwn records that msg is a broadcast of this node, so that gossip sends it at the full rate.
func (s *Sender) MarkOwn(msg []byte) { s.recent.remember(msg) }

// Fits reports whether the messages fit into one packet. Unless the program has raised
// UDPBufferSize, that packet may have safePacket bytes at most.
func (s *Sender) Fits(msgs ...[]byte) bool {
	// DefaultSize is more than enough to leave room for the headers.
	room := min(s.settings.Room(), UDPPayloadMax-DefaultSize)
	if size := s.settings.Size(); size <= DefaultSize {
		room -= max(0, size-safePacket)
	}
	for _, msg := range msgs {
		room -= len(msg) + wire.CompoundPartLen
	}
	return room >= 0
}

// Post sends messages in a packet of their own, and does not wait for the transport.
func (s *Sender) Post(d *swim.Datagram, msgs ...[]byte) error {
	p := packetPool.Get().(*packetBuffers)
	defer p.release()
	return s.sendPacket(p, d, msgs, false)
}

// sendDatagram sends one datagram of a step. If the packet has room, sendDatagram asks the Delegate
// for broadcasts to fill it. buffers must be empty, and is empty afterwards. watch times the
// Delegate. direct is true if the caller may wait for the transport.
func (s *Sender) sendDatagram(buffers *packetBuffers, datagram *swim.Datagram, msgs [][]byte, watch *stopwatch, direct bool) error {
	wouldOnlyRepeat := datagram.Optional && buffers.repeats
	if buffers.underHalfFull && (datagram.OnlyIfHalfFull || wouldOnlyRepeat) {
		return nil // pings, acks and later rounds will carry the broadcasts
	}
	buffers.underHalfFull, buffers.repeats = false, false
	canFill := datagram.Room > UserOverhead && s.program.HasBroadcasts()
	asksDelegate := canFill && (direct || datagram.ForwardQueue != 0 || s.goesOutNow(datagram))
	if !asksDelegate {
		return s.sendParts(buffers, datagram, msgs, direct)
	}
	defer buffers.reset()
	buffers.parts = append(buffers.parts, msgs...)
	s.fill(buffers, datagram, watch)
	err := s.sendParts(buffers, datagram, buffers.parts, direct)
	// User messages that do not fit into the first packet go into further packets, because an
	// oversized packet may be lost, and with it the ping or ack.
	for len(buffers.rest) > 0 {
		// A message that exceeds a packet, or the limit for a part of a compound, is sent alone.
		n := 0
		left := s.settings.Room()
		for n < len(buffers.rest) && n < wire.MaxCompoundParts {
			size := len(buffers.rest[n]) + wire.CompoundPartLen
			tooLongForPart := len(buffers.rest[n]) > wire.MaxPartLen || len(buffers.rest[0]) > wire.MaxPartLen
			if n > 0 && (size > left || tooLongForPart) {
				break
			}
			left -= size
			n++
		}
		rest := *datagram
		rest.Seq, rest.Gossip = 0, true // send it as gossip, so that it delays no ping or ack
		if restErr := s.sendParts(buffers, &rest, buffers.rest[:n], direct); err == nil && datagram.Seq == 0 {
			err = restErr
		}
		buffers.rest = buffers.rest[n:]
	}
	return err
}

// goesOutNow reports whether the transport is free for a packet to this destination. If it
// is not, the Delegate is not asked, because it counts what it returns as sent.
func (s *Sender) goesOutNow(d *swim.Datagram) bool {
	return s.transport.Socket != nil || !s.outbox.writing(&route{d.To, d.Gossip})
}

// fill asks the Delegate for broadcasts. It puts those that fit in d.Room bytes into
// p.parts and the others into p.rest.
func (s *Sender) fill(p *packetBuffers, d *swim.Datagram, watch *stopwatch) {
	room := d.Room
	msgs := s.userBroadcasts(d, watch)
	if s.transport.Socket == nil && len(msgs) > 0 {
		s.outbox.keepIfMissed(msgs)
	}
	size := 0
	for _, msg := range msgs {
		size += wire.UserHeaderLen + len(msg)
	}
	// The Delegate has probably run out of broadcasts if they take less than half of the room. If
	// it has returned none, it may have one that is too long for this packet.
	p.underHalfFull = size > 0 && size < room/2
	p.repeats = false
	if d.Gossip && size > 0 {
		// Record the transmission even if the packet is optional.
		allRepeats := s.recent.sent(msgs)
		p.repeats = allRepeats && !d.Optional
	} else if size > 0 {
		s.recent.remember(msgs...)
	}
	if cap(p.userMsgs) < size {
		// Allocate all the room now, because p.parts will point into it.
		p.userMsgs = make([]byte, 0, size)
	}
	for _, msg := range msgs {
		start := len(p.userMsgs)
		p.userMsgs = append(p.userMsgs, byte(wire.TypeUser))
		p.userMsgs = append(p.userMsgs, msg...)
		part := p.userMsgs[start:len(p.userMsgs):len(p.userMsgs)]
		if cost := len(part) + wire.CompoundPartLen; cost <= room && len(part) <= wire.MaxPartLen && len(p.parts) < wire.MaxCompoundParts {
			p.parts = append(p.parts, part)
			room -= cost
		} else {
			p.rest = append(p.rest, part)
		}
	}
}

// sendParts sends messages to d.To, in as few packets as the format allows.
func (s *Sender) sendParts(p *packetBuffers, d *swim.Datagram, parts [][]byte, direct bool) error {
	if len(parts) == 0 {
		return nil
	}
	if err := s.settings.CheckName(d.To.Name); err != nil {
		return err
	}
	for len(parts) > wire.MaxCompoundParts {
		if err := s.sendPacket(p, d, parts[:wire.MaxCompoundParts], direct); err != nil {
			return err
		}
		parts = parts[wire.MaxCompoundParts:]
	}
	return s.sendPacket(p, d, parts, direct)
}

// sendPacket puts messages into one packet and sends it.
//
// A NetTransport is called directly. It does not block or keep the packet, so the buffer is reused.
// A custom transport, which is any other type in Config.Transport, may do both. So it gets a new
// buffer for each packet and, unless direct is set, is called by another goroutine through
// pushPacket.
func (s *Sender) sendPacket(p *packetBuffers, d *swim.Datagram, parts [][]byte, direct bool) error {
	var buf []byte
	if s.transport.Socket != nil {
		buf = p.buf[:0]
	}
	buf, labelled, err := s.codec.WrapPacket(&p.Buffers, buf, parts, d)
	if err != nil {
		return err
	}
	if s.mustSplit(len(buf), len(parts)) {
		p.buf = buf // keep the buffer for reuse
		return s.sendHalves(p, d, parts, direct)
	}
	s.report.Meter.Report(meter.UDPSent, len(buf)-labelled)
	if s.transport.Socket != nil {
		p.buf = buf
		if len(buf) > UDPPayloadMax {
			return packetTooLarge(len(buf))
		}
		return s.transport.Socket(buf, d.To.Addr, d.To.Host)
	}
	if direct {
		return s.writeDirectly(buf, &d.To)
	}
	return s.pushPacket(&outPacket{route: route{d.To, d.Gossip}, buf: buf, seq: d.Seq})
}

// writeDirectly calls writeCustom on the caller's goroutine, which it counts as a worker meanwhile.
func (s *Sender) writeDirectly(buf []byte, to *swim.Endpoint) error {
	if !s.life.EnterWork() {
		return reason.ErrShutdown
	}
	defer s.life.LeaveWork()
	addr := to.Host // to.String would copy the whole endpoint
	if to.Addr.IsValid() {
		addr = to.Addr.String()
	}
	return s.writeCustom(buf, addr, to.Name)
}

// writeCustom gives a packet to a custom transport, which owns buf from then on, and waits until
// the transport returns. The caller must be counted as a worker of s.life, so that no packet is
// given to the transport after Shutdown has returned.
func (s *Sender) writeCustom(buf []byte, addr, name string) error {
	if s.life.Closing() {
		return reason.ErrShutdown
	}
	return s.transport.Custom(buf, addr, name)
}

// userBroadcasts gets user messages from the Delegate to fill a packet. The program still owns
// their memory.
func (s *Sender) userBroadcasts(d *swim.Datagram, watch *stopwatch) (msgs [][]byte) {
	watch.start()
	s.life.Call("GetBroadcasts", "", watch.began, func() {
		msgs = s.program.Broadcasts(d.Room, d.ForwardQueue, d.Seq)
		if !watch.together {
			s.life.ReportSlow("GetBroadcasts", 1, watch.began)
		}
	})
	return msgs
}

// UserOverhead is how many bytes a user message takes in a packet besides its own: two
// for its length and one for its type.
const UserOverhead = 3

// stopwatch times the calls of GetBroadcasts in one step. Reading the clock takes a tenth
// of the time of a ping, so the stopwatch reads it as seldom as possible.
type stopwatch struct {
	began    time.Time // when the call began; for the first packet, when the step began
	stale    bool      // a packet was sent since began, so the next call must set it
	together bool      // the step only queues packets, so all its calls are timed as one
	calls    int
}

func (w *stopwatch) start() {
	w.calls++
	if w.stale && !w.together {
		w.began = time.Now()
		w.stale = false
	}
}

// packetBuffers is reusable memory for building packets.
type packetBuffers struct {
	parts    [][]byte // messages of the packet
	rest     [][]byte // user messages that do not fit into the packet
	userMsgs []byte   // all user messages with their type bytes; parts and rest point into it
	buf      []byte   // the whole packet, unless a custom transport gets it
	envelope.Buffers

	// These fields describe the user broadcasts of the previous packet. reset does not clear them.
	underHalfFull bool // they took less than half of the room
	repeats       bool // this node had already passed them all on
}

var packetPool = sync.Pool{New: func() any { return new(packetBuffers) }}

// packetKeep is the size in bytes up to which a buffer is kept for reuse.
const packetKeep = 64 << 10

func (p *packetBuffers) release() {
	p.reset()
	if !p.large() {
		packetPool.Put(p)
	}
}

func (p *packetBuffers) reset() {
	swim.Empty(&p.parts)
	swim.Empty(&p.rest)
	p.userMsgs = p.userMsgs[:0]
}

func (p *packetBuffers) large() bool {
	return cap(p.userMsgs) > packetKeep || cap(p.buf) > packetKeep || p.Size() > packetKeep
}
