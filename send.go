package memberlist

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"syscall"
	"time"

	"github.com/swimguard/memberlist/internal/meter"
	"github.com/swimguard/memberlist/internal/seal"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
	"github.com/swimguard/memberlist/internal/wire"
)

// The way of a packet out:
//
//	sendDatagram, for a step, or sendUser, for the program → sendPacket
//	     → encodePacket: compound, compress, checksum, encrypt, label → transport

// SendBestEffort sends msg to a node, once, without delay, in a packet of its own. The
// packet may be lost. The receiver's Delegate.NotifyMsg gets msg at most once, unless the
// network duplicates packets. msg is copied, and may be empty.
//
// The program may make the Node itself: Name, Addr and Port say where to send, and with
// PMax 5 or more a checksum is added. In version 2 of the encryption ([SealPolicy]) Name must
// be the receiver's, or empty. A message that does not fit into a packet of the
// NetTransport (about 64 KiB) gives ErrMessageTooLarge. One that is larger than
// Config.UDPBufferSize may be fragmented or lost on the way. Other errors:
// ErrNodeNameRequired, ErrShutdown, and those of the transport.
func (m *Memberlist) SendBestEffort(to *Node, msg []byte) error {
	if to == nil {
		return errNoNode
	}
	return m.sendUser(nodeEndpoint(to), to.PMax >= 5, msg)
}

// SendToAddress is SendBestEffort to an address, which need not be a member's. Its Addr
// is "host:port".
func (m *Memberlist) SendToAddress(a Address, msg []byte) error {
	return m.sendUser(parseEndpoint(a.Addr, a.Name), false, msg)
}

// SendTo is SendToAddress without a name.
//
// Deprecated: use SendToAddress, which works with transports that need names.
func (m *Memberlist) SendTo(to net.Addr, msg []byte) error {
	if to == nil {
		return errNoNode
	}
	return m.sendUser(parseEndpoint(to.String(), ""), false, msg)
}

// SendToUDP is SendBestEffort.
//
// Deprecated: use SendBestEffort.
func (m *Memberlist) SendToUDP(to *Node, msg []byte) error { return m.SendBestEffort(to, msg) }

// SendReliable sends msg to a node over a stream of its own. It returns when the local
// end of the stream has taken msg; nil does not mean that the receiver got or accepted
// it. Opening the stream and writing may take Config.TCPTimeout each. msg may be reused
// afterwards. An empty message is not delivered. In version 2 of the encryption ([SealPolicy]) it
// also waits that long for a handshake with the receiver, whose Name must be right or empty.
//
// The program may make the Node itself: only Name, Addr and Port are used. A message of
// more than 20 MiB gives ErrMessageTooLarge, because no member would accept it. Other
// errors: ErrNodeNameRequired, ErrShutdown, and those of the transport.
func (m *Memberlist) SendReliable(to *Node, msg []byte) error {
	return m.SendReliableContext(context.Background(), to, msg)
}

// SendReliableContext is SendReliable that also gives up when ctx ends. The error is then
// the cause of ctx.
func (m *Memberlist) SendReliableContext(ctx context.Context, to *Node, msg []byte) error {
	if to == nil {
		return errNoNode
	}
	if m.closing.Load() {
		return ErrShutdown
	}
	if len(msg) > wire.MaxUserMessage {
		return messageTooLarge(len(msg), wire.MaxUserMessage)
	}
	ctx, cancel := m.bind(ctx)
	defer cancel()
	timeout := m.config.tcpTimeout()
	r, err := m.connect(ctx, nodeEndpoint(to), m.sealingFor(nodeEndpoint(to)), wire.TypeUser, timeout)
	if err != nil {
		return err
	}
	defer r.close()
	defer r.conn.Close()
	defer context.AfterFunc(ctx, func() { r.conn.Close() })()
	r.conn.SetDeadline(time.Now().Add(timeout))
	b := wire.UserHeader{UserMsgLen: len(msg)}.Append(nil)
	if err := r.send(whole(append(b, msg...))); err != nil {
		return m.dialerError(ctx, err)
	}
	return nil
}

// SendToTCP is SendReliable.
//
// Deprecated: use SendReliable.
func (m *Memberlist) SendToTCP(to *Node, msg []byte) error { return m.SendReliable(to, msg) }

// GossipSoon says that Delegate.GetBroadcasts has a new message. After a quiet time the message then
// leaves within milliseconds, and not with the next GossipInterval. Frequent calls do not make
// gossip more frequent on average. GossipSoon never waits.
func (m *Memberlist) GossipSoon() {
	m.step(func(s *core.Core, now time.Time) { s.UserNews(now) })
}

var errNoNode = errors.New("memberlist: no node to send to")

// packetTooLarge includes the error that the system would return, because programs for hashicorp/memberlist look for that.
func packetTooLarge(n int) error {
	return fmt.Errorf("%w: %w", messageTooLarge(n, udpPayloadMax), syscall.EMSGSIZE)
}

func (m *Memberlist) sendUser(to swim.Endpoint, checksum bool, msg []byte) error {
	if m.closing.Load() {
		return ErrShutdown
	}
	if err := m.nameRequired(to); err != nil {
		return err
	}
	// Compressed, such a message might fit into a packet, but receivers would refuse it.
	if m.netTransport != nil && len(msg) > wire.MaxDecompressed {
		return packetTooLarge(len(msg))
	}
	p := packetPool.Get().(*packetBuffers)
	defer p.release()
	p.userMsgs = append(append(p.userMsgs, byte(wire.TypeUser)), msg...)
	p.parts = append(p.parts, p.userMsgs)
	return m.sendPacket(p, &swim.Datagram{To: to, Checksum: checksum, Sealing: m.sealingFor(to)}, p.parts, true)
}

// sendDatagram sends a packet that a step asks for. If the packet has room, sendDatagram
// asks the Delegate for broadcasts to fill it. p must be empty, and is empty afterwards.
// watch times the Delegate. direct says that the caller may wait for the transport.
func (m *Memberlist) sendDatagram(p *packetBuffers, d *swim.Datagram, msgs [][]byte, watch *stopwatch, direct bool) error {
	if p.underHalfFull && (d.OnlyIfHalfFull || d.Optional && p.repeats) {
		return nil // the broadcasts wait for pings, acks and later rounds
	}
	p.underHalfFull, p.repeats = false, false
	defer p.reset()
	p.parts = append(p.parts, msgs...)
	if d.Room > userOverhead && (direct || d.Follows || m.goesOutNow(d)) {
		m.fill(p, d, watch)
	}
	err := m.sendParts(p, d, p.parts, direct)
	// User messages for which the first packet has no room go into further packets. A
	// packet that is too long may be lost, and with it the ping or ack.
	for len(p.rest) > 0 {
		// A message that is longer than a packet, or than a part may be, goes alone.
		n, left := 0, m.config.packetRoom()
		for n < len(p.rest) && n < wire.MaxCompoundParts {
			size := len(p.rest[n]) + wire.CompoundPartLen
			if n > 0 && (size > left || len(p.rest[n]) > wire.MaxPartLen || len(p.rest[0]) > wire.MaxPartLen) {
				break
			}
			left -= size
			n++
		}
		rest := *d
		rest.Seq, rest.Gossip = 0, true // no ping or ack waits behind it
		if restErr := m.sendParts(p, &rest, p.rest[:n], direct); err == nil && d.Seq == 0 {
			err = restErr
		}
		p.rest = p.rest[n:]
	}
	return err
}

// goesOutNow reports whether the transport is free for a packet to this destination. If it
// is not, the Delegate is not asked, because it counts what it returns as sent.
func (m *Memberlist) goesOutNow(d *swim.Datagram) bool {
	return m.netTransport != nil || m.config.Delegate == nil || !m.outbox.writing(&route{d.To, d.Gossip})
}

// fill asks the Delegate for broadcasts. It puts those that fit in d.Room bytes into
// p.parts and the others into p.rest.
func (m *Memberlist) fill(p *packetBuffers, d *swim.Datagram, watch *stopwatch) {
	room := d.Room
	msgs := m.userBroadcasts(room, watch)
	if m.netTransport == nil && len(msgs) > 0 {
		m.outbox.keepIfMissed(msgs)
	}
	size := 0
	for _, msg := range msgs {
		size += wire.UserHeaderLen + len(msg)
	}
	p.underHalfFull = size > 0 && size < room/2 // otherwise more broadcasts may wait, or one that is too long
	p.repeats = d.Gossip && size > 0 && m.recent.sent(msgs) && !d.Optional
	if cap(p.userMsgs) < size {
		p.userMsgs = make([]byte, 0, size) // it must not grow later, because p.parts points into it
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
func (m *Memberlist) sendParts(p *packetBuffers, d *swim.Datagram, parts [][]byte, direct bool) error {
	if len(parts) == 0 {
		return nil
	}
	if err := m.nameRequired(d.To); err != nil {
		return err
	}
	for len(parts) > wire.MaxCompoundParts {
		if err := m.sendPacket(p, d, parts[:wire.MaxCompoundParts], direct); err != nil {
			return err
		}
		parts = parts[wire.MaxCompoundParts:]
	}
	return m.sendPacket(p, d, parts, direct)
}

// sendPacket puts messages into one packet and sends it.
//
// If the transport is a NetTransport, like the one that Create makes, sendPacket calls it
// directly: a NetTransport does not block, and does not keep the packet, so the buffer is used
// again. A custom transport is one of any other type, from Config.Transport. It may block and may
// keep the packet. So it gets a new buffer for each packet and, unless direct is set, pushPacket
// lets another goroutine call it.
func (m *Memberlist) sendPacket(p *packetBuffers, d *swim.Datagram, parts [][]byte, direct bool) error {
	var buf []byte
	if m.netTransport != nil {
		buf = p.buf[:0]
	}
	buf, labelled, err := m.encodePacket(p, buf, parts, d)
	if err != nil {
		return err
	}
	if m.config.mustSplit(len(buf), len(parts)) {
		p.buf = buf // to be used again
		return m.sendHalves(p, d, parts, direct)
	}
	m.meter.Report(meter.UDPSent, len(buf)-labelled)
	if m.netTransport != nil {
		p.buf = buf
		if len(buf) > udpPayloadMax {
			return packetTooLarge(len(buf))
		}
		if d.To.Addr.IsValid() {
			return m.netTransport.writeAddrPort(buf, d.To.Addr)
		}
		_, err := m.netTransport.WriteTo(buf, d.To.Host)
		return err
	}
	if direct {
		if !m.workers.Enter() {
			return ErrShutdown
		}
		defer m.workers.Leave()
		return m.writeCustom(buf, Address{Addr: d.To.String(), Name: d.To.Name})
	}
	return m.pushPacket(&outPacket{route: route{d.To, d.Gossip}, buf: buf, seq: d.Seq})
}

// writeCustom gives a packet to a custom transport, which owns buf from then on, and
// waits until the transport returns. The caller must have entered m.workers, for which
// Shutdown waits. So no packet is given to the transport after Shutdown has returned.
func (m *Memberlist) writeCustom(buf []byte, to Address) (err error) {
	if m.closing.Load() {
		return ErrShutdown
	}
	if m.aware != nil {
		_, err = m.aware.WriteToAddress(buf, to)
	} else {
		_, err = m.transport.WriteTo(buf, to.Addr)
	}
	return err
}

// encodePacket makes one packet of parts, in buf, which must be empty. If buf is too small,
// encodePacket allocates just as much as the packet needs, because a custom transport may keep
// it. labelled is the length of the label header.
func (m *Memberlist) encodePacket(p *packetBuffers, buf []byte, parts [][]byte, d *swim.Datagram) (framed []byte, labelled int, err error) {
	conf, checksum := m.config, d.Checksum
	key, version2, err := m.packetKey(d)
	if err != nil {
		return nil, 0, err
	}
	labelled = len(m.labelHeader)
	start, size := labelled, m.packetOverhead(len(parts), checksum) // start is where the plaintext begins
	if version2 {
		start, size = start+seal.HeaderLen, size+seal.Overhead
	} else if key != nil {
		start, size = start+sealHeaderSize, size+sealOverhead(conf.sealVersion())
	}
	for _, part := range parts {
		size += len(part)
	}
	if cap(buf) < size {
		buf = make([]byte, 0, size)
	}
	buf = append(buf, m.labelHeader...)
	body := start
	if checksum {
		body += wire.ChecksumLen
	}
	buf = buf[:body]
	if len(parts) == 1 {
		buf = append(buf, parts[0]...)
	} else {
		buf = wire.AppendCompound(buf, parts)
	}
	if conf.EnableCompression && len(buf)-body > wire.TooShort && !hasType(buf[body:], wire.TypeChallenge) { // useIfFresh does not decompress
		p.compressed = m.compress(p.compressed[:0], buf[body:])
		if len(p.compressed) < len(buf)-body {
			buf = append(buf[:body], p.compressed...)
		}
	}
	if checksum {
		wire.PutChecksum(buf[start:])
	}
	if version2 {
		h := m.beginSeal(&p.cipher, key, &seal.Scope{Label: m.label, To: d.To.Name})
		buf = p.cipher.Seal(append(buf[:labelled], h[:]...), buf[start:])
	} else if key != nil {
		buf, err = key.seal(buf[:labelled], conf.sealVersion(), buf[start:], m.label)
	}
	return buf, labelled, err
}

// packetOverhead returns how many bytes a packet needs in addition to its parts and its encryption.
func (m *Memberlist) packetOverhead(parts int, checksum bool) int {
	n := len(m.labelHeader)
	if parts > 1 {
		n += wire.CompoundHeaderLen + parts*wire.CompoundPartLen
	}
	if checksum {
		n += wire.ChecksumLen
	}
	return n
}

func (m *Memberlist) compress(dst, msg []byte) []byte {
	algo := m.config.compressionAlgorithm()
	n := len(dst)
	if algo == CompressionAlgorithmSnappy {
		dst = wire.AppendSnappy(dst, msg)
	} else {
		dst = wire.AppendCompressed(dst, msg)
	}
	m.countCompression(algo, len(msg), len(dst)-n)
	return dst
}

func (m *Memberlist) compressStream(dst []byte, msg streamMessage) []byte {
	algo := m.config.compressionAlgorithm()
	n := len(dst)
	if algo == CompressionAlgorithmSnappy {
		dst = wire.AppendSnappy(dst, msg.appendTo(make([]byte, 0, msg.size)))
	} else {
		dst = wire.AppendCompressedPieces(dst, msg.size, msg.pieces)
	}
	m.countCompression(algo, msg.size, len(dst)-n)
	return dst
}

// countCompression counts a compression, and separately one that saved nothing.
func (m *Memberlist) countCompression(algo CompressionAlgorithm, before, after int) {
	m.meter.ReportCompression(meter.CompressAttempts, string(algo))
	if after >= before {
		m.meter.ReportCompression(meter.CompressSkipped, string(algo))
	}
}

func algorithmName(algo uint8) string {
	switch algo {
	case wire.AlgoLZW:
		return string(CompressionAlgorithmLZW)
	case wire.AlgoSnappy:
		return string(CompressionAlgorithmSnappy)
	default:
		return "unknown"
	}
}

// packetBuffers is memory for making packets, which is used again.
type packetBuffers struct {
	parts      [][]byte // messages of the packet
	rest       [][]byte // user messages for which it has no room
	userMsgs   []byte   // all user messages with their type bytes; parts and rest point into it
	buf        []byte   // the whole packet, unless a custom transport gets it
	compressed []byte   // its messages, compressed
	cipher     seal.Cipher

	// The user broadcasts of the last packet; reset keeps these.
	underHalfFull bool // they took less than half of the room
	repeats       bool // all were repeats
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
	clear(p.parts)
	clear(p.rest)
	p.parts, p.rest, p.userMsgs, p.buf, p.compressed = p.parts[:0], p.rest[:0], p.userMsgs[:0], p.buf[:0], p.compressed[:0]
}

func (p *packetBuffers) large() bool {
	return cap(p.userMsgs) > packetKeep || cap(p.buf) > packetKeep || cap(p.compressed) > packetKeep
}
