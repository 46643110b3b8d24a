package memberlist

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/meter"
	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/seal"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
	"github.com/swimguard/memberlist/internal/wire"
)

// The way of a received packet, on one call stack:
//
//	Transport → receive → unwrap: cut the label, decrypt, check the checksum
//	          → useIfFresh, in version 2 of the encryption → use
//	          → dispatch: split, decompress → decode → prepare: ask the delegates
//	          → flush: handle the messages in a step
//
// A NetTransport calls receive on the goroutine that reads its socket. packetLoop takes
// the packets of custom transports, and those that the program gives to IngestPacket.

// packetLoop handles the packets from the transport's channel. Create starts it. It ends
// when Shutdown closes m.stop; Shutdown waits for it in m.loops. Between the call of
// Shutdown and that moment it takes packets and drops them, because a transport may block
// until its packets are taken.
func (m *Memberlist) packetLoop() {
	defer m.loops.Leave()
	packets := m.transport.PacketCh()
	for {
		var p *Packet
		ok := true
		select {
		case p, ok = <-packets: // a select with one channel takes half the time
		default:
			select {
			case p, ok = <-packets:
			case <-m.stop:
				return
			}
		}
		switch {
		case !ok:
			packets = nil // closed by the transport
		case m.closing.Load():
			// The first select above does not look at m.stop while packets keep coming.
			select {
			case <-m.stop:
				return
			default:
			}
		case p != nil:
			m.receiveBurst(p, packets)
		}
	}
}

// receive handles a packet, or drops it if Shutdown has been called. It waits while
// another goroutine handles a packet. The caller may use p again afterwards.
func (m *Memberlist) receive(p *Packet) { m.receiveBurst(p, nil) }

// receiveBurst handles p, and up to packetBurst-1 packets that are in the buffer of the
// channel behind. They share a step, because a step costs as much as the rest of a ping.
// behind may be nil.
func (m *Memberlist) receiveBurst(p *Packet, behind <-chan *Packet) {
	r := &m.reader
	r.turn.Lock()
	defer r.turn.Unlock()
	slow := m.slowQueries.Load()
	for n := 1; p != nil && !m.closing.Load(); n++ {
		r.take(p)
		p = nil
		// An AliveDelegate or a slow delegate may delay the next packet. Then each packet
		// gets its own step, so that it does not wait for the next one.
		if n < packetBurst && len(behind) > 0 && m.config.Alive == nil && m.slowQueries.Load() == slow {
			select {
			case p = <-behind:
			default:
			}
		}
	}
	r.flush()
}

// packetReader turns packets into messages, one packet at a time.
type packetReader struct {
	turn     sync.Mutex // held while a packet is handled, also during calls of delegates
	m        *Memberlist
	source   net.Addr      // sender of the packet; may be nil
	from     swim.Endpoint // source as an endpoint
	received time.Time
	opened
	guard        *replayGuard
	room         int    // bytes to which the rest of the packet may decompress
	free         int    // bytes of room that do not count towards budget
	messages     int    // of this packet
	pings        int    // of this packet
	batch        *batch // decoded, for the next step; nil if there are none
	payloads     []byte // memory of the AckPayload of the messages in batch
	userMsgs     [][]byte
	lastMsgs     [][]byte        // dead messages, and the pings behind them
	doubted      []*swim.Message // the pings and acks of a doubtful packet
	nextUserNews time.Time       // until then UserNews need not be called again
	budget       decompressionBudget
}

// take handles a packet. It leaves the packet's messages in the batch, unless there are
// user or dead messages, which must come after them.
func (r *packetReader) take(p *Packet) {
	r.begin(p)
	switch body, ok := r.unwrap(p.Buf); {
	case !ok:
	case r.sealing == swim.SealNew:
		r.useIfFresh(body)
	case r.m.config.sealPolicy() == SealRequired:
		r.useDoubtful(body)
		if !hasType(body, wire.TypePing) { // members with SealPreferred repeat pings in version 1
			r.drop(reason.OldSealing, ErrSealPolicy)
		}
	default:
		r.use(body)
	}
	r.source = nil
}

// begin makes p the present packet.
func (r *packetReader) begin(p *Packet) {
	r.source, r.from, r.received = p.From, sourceEndpoint(p.From), p.Timestamp
	if from := r.from.Addr; from.Addr().Zone() != "" && r.m.self.Load().Addr.IsLinkLocalUnicast() {
		r.from.Addr = withoutZone(from) // the transport adds the zone of its own address to an answer
	}
	if r.received.IsZero() {
		r.received = time.Now()
	}
	r.room = max(packetExpansion, packetExpansionFactor*len(p.Buf))
	r.free = r.m.config.freeDecompression()
	r.messages, r.pings = 0, 0
	r.opened = opened{}
}

// use handles the messages in the body of the present packet.
func (r *packetReader) use(body []byte) {
	r.dispatch(body, 0)
	if len(r.userMsgs)+len(r.lastMsgs) > 0 {
		r.flush()
	}
	if len(r.userMsgs) > 0 && r.m.config.Delegate != nil {
		flood := r.m.pushMessages(r.userMsgs, r.from) > 4*recentLen // too many to tell new ones from copies
		// The Delegate may pass new ones on, so it should be asked for broadcasts soon.
		if (flood || r.m.recent.received(r.userMsgs)) && !r.received.Before(r.nextUserNews) {
			r.m.step(func(s *core.Core, now time.Time) { r.nextUserNews = s.UserNews(now) })
		}
	}
	// A member that leaves may say so in a user message, which must come before its
	// dead message: see wait.Progress. A ping behind a dead message asks whether the dead message is
	// true, so the ack must come after that message.
	for _, b := range r.lastMsgs {
		if err := r.addToBatch(wire.Type(b[0]), b[1:]); err != nil {
			r.malformed(err)
		}
	}
	clear(r.userMsgs)
	clear(r.lastMsgs)
	r.userMsgs, r.lastMsgs = r.userMsgs[:0], r.lastMsgs[:0]
}

// unwrap removes the label, decrypts the packet and checks its checksum. ok is false if
// the packet must not be used.
func (r *packetReader) unwrap(b []byte) (body []byte, ok bool) {
	conf := r.m.config
	label, b, err := wire.CutLabel(b)
	if err != nil {
		r.drop(reason.Label, err)
		return nil, false
	}
	skip := conf.SkipInboundLabelCheck
	if string(label) != conf.Label && (!skip || beginsWithFrameHeader(label, len(b))) {
		r.drop(reason.Label, &labelError{string(label), conf.Label})
		return nil, false
	}
	if conf.Keyring.enabled() {
		// A proxy may have removed the label with which the packet is authenticated.
		twoLabels := skip && !bytes.Equal(label, r.m.label)
		plain, err := r.decrypt(b, label, twoLabels || !conf.GossipVerifyIncoming)
		if err != nil && twoLabels {
			plain, err = r.decrypt(b, r.m.label, !conf.GossipVerifyIncoming)
		}
		switch {
		case err == nil:
			b = plain
		case conf.GossipVerifyIncoming:
			r.drop(dropReason(err), err)
			return nil, false
		default: // b may be in plaintext
		}
	}
	if b, err = wire.CutChecksum(b); err != nil {
		r.drop(reason.Checksum, err)
		return nil, false
	}
	return b, true
}

// decrypt opens a packet in any version of the encryption. If it fails and keep is set, b is unchanged.
func (r *packetReader) decrypt(b, label []byte, keep bool) (plain []byte, err error) {
	if keep && (seal.IsVersion2(b) || len(b) > scratchSize) {
		b = bytes.Clone(b)
	}
	var key *ringKey
	sealing := swim.SealOld
	if seal.IsVersion2(b) {
		sealing = swim.SealNew
		plain, key, err = r.openNew(b, label)
	} else {
		plain, key, err = r.m.config.Keyring.open(b, label)
	}
	if err == nil {
		r.key, r.sealing = key.ID, sealing
		key.countOpened(r.received)
	}
	return plain, err
}

// Errors of messages that are not used, in addition to those of package wire.
var (
	errNoType       = errors.New("missing type byte")
	errTooDeep      = errors.New("messages are nested too deep")
	errTooMany      = errors.New("too many messages in one packet")
	errTooManyPings = errors.New("too many pings, offers and requests in one packet")
)

// dispatch handles one message and the messages in it.
func (r *packetReader) dispatch(b []byte, depth int) {
	if r.messages++; r.messages > packetMessages {
		r.malformed(errTooMany)
		return
	}
	if len(b) == 0 {
		r.malformed(errNoType)
		return
	}
	kind, body := wire.Type(b[0]), b[1:]
	nested := kind == wire.TypeCompound || kind == wire.TypeCompress
	switch {
	case nested && depth >= packetNesting:
		r.malformed(errTooDeep)
	case kind == wire.TypeCompound:
		r.split(body, depth+1)
	case kind == wire.TypeCompress:
		r.decompress(body, depth+1)
	case r.doubtful:
		r.dispatchDoubtful(kind, body)
	case kind == wire.TypeUser:
		r.userMsgs = append(r.userMsgs, body)
	case kind == wire.TypeDead, kind == wire.TypePing && len(r.lastMsgs) > 0:
		r.lastMsgs = append(r.lastMsgs, b)
	default:
		if err := r.addToBatch(kind, body); err != nil {
			r.malformed(err)
		}
	}
}

func (r *packetReader) split(body []byte, depth int) {
	parts, err := wire.Parts(body)
	if err != nil {
		r.malformed(err)
		return
	}
	for part, ok := parts.Next(); ok; part, ok = parts.Next() {
		if r.messages >= packetMessages {
			r.malformed(errTooMany)
			return
		}
		r.dispatch(part, depth)
	}
	if n := parts.Truncated(); n > 0 {
		r.malformed(fmt.Errorf("compound request had %d truncated messages", n))
	}
}

func (r *packetReader) decompress(body []byte, depth int) {
	var c wire.Compressed
	if _, err := c.Decode(body); err != nil {
		r.malformed(err)
		return
	}
	r.m.meter.ReportCompression(meter.DecompressAttempts, algorithmName(c.Algo))
	limit := min(r.room, r.free+r.budget.left(time.Now()))
	if r.doubtful {
		limit = min(r.room, r.free) // enough for a ping or an ack, and recordings must not use up the budget
	}
	b, err := wire.DecompressPart(nil, &c, limit)
	exhausted := limit < r.room && errors.Is(err, wire.ErrTooLarge)
	produced := len(b) // also with an error, because these bytes took time too
	free := min(produced, r.free)
	r.free -= free
	r.budget.spend(produced - free)
	r.room -= produced
	if exhausted && r.doubtful {
		return // the packet is held, or counted for another reason
	}
	if err != nil {
		r.m.meter.ReportCompression(meter.DecompressErrors, algorithmName(c.Algo))
		if exhausted {
			r.drop(reason.Decompression, errBudget)
		} else {
			r.malformed(err)
		}
		return
	}
	r.dispatch(b, depth)
}

// addToBatch adds a message to the batch if prepare allows it.
func (r *packetReader) addToBatch(kind wire.Type, body []byte) (err error) {
	if r.batch != nil && len(*r.batch) == packetBatch {
		r.flush()
	}
	if r.batch == nil {
		r.batch = batches.Get().(*batch)
	}
	msgs := *r.batch
	// The message is decoded in its place, because it takes half a kilobyte. flush has
	// released the one that was there before.
	msgs = slices.Grow(msgs, 1)
	msgs = msgs[:len(msgs)+1]
	in := &msgs[len(msgs)-1]
	in.From, in.Received, in.Key, in.Sealing = r.from, r.received, r.key, swim.SealAny
	if r.m.config.sealPolicy() == SealPreferred {
		in.Sealing = r.sealing // answer in the ping's version, because the table may be out of date
	}
	keep := true
	if err = in.Decode(kind, body); err == nil {
		keep, err = r.prepare(in)
	}
	if err != nil || !keep {
		in.Release()
		msgs = msgs[:len(msgs)-1]
	}
	*r.batch = msgs
	return err
}

// prepare reports whether a message may be used. If it is a ping for this node, prepare also
// asks the PingDelegate what to add to the ack.
func (r *packetReader) prepare(in *swim.Message) (keep bool, err error) {
	switch in.Type {
	case wire.TypePing, wire.TypeIndirectPing, wire.TypeShortAlive: // the last is an offer or a request
		if r.pings++; r.pings > packetPings {
			return false, errTooManyPings
		}
		if in.Type == wire.TypePing && r.m.isForUs(in.Ping.Node) {
			from := len(r.payloads)
			if r.payloads = r.m.appendAckPayload(r.payloads); len(r.payloads) > from {
				in.AckPayload = r.payloads[from:]
			}
		}
	case wire.TypeAlive:
		return r.m.sourceAllowed(r.source) && r.m.verifyGossip(&in.Alive) && r.m.admit(&in.Alive), nil
	case wire.TypeAck:
		if len(in.Ack.Alive) > 0 {
			return r.m.verifyAnswer(in)
		}
	case wire.TypeDead:
		r.m.verifyGoodbye(&in.Dead)
	}
	return true, nil
}

// isForUs reports whether a ping for the named node is for this node. A ping without a
// name is for any node that receives it.
func (m *Memberlist) isForUs(node []byte) bool { return len(node) == 0 || string(node) == m.name }

// sourceAllowed reports whether Config.CIDRsAllowed permits alive messages from addr.
func (m *Memberlist) sourceAllowed(addr net.Addr) bool {
	conf := m.config
	if !conf.IPMustBeChecked() {
		return true
	}
	ip := net.IP(nil)
	if addr != nil {
		text := addr.String()
		if text == "pipe" {
			return true // a net.Pipe, which has no IP address
		}
		if ap, err := netip.ParseAddrPort(text); err == nil {
			ip = ap.Addr().Unmap().AsSlice()
		}
	}
	err := conf.IPAllowed(ip)
	if err != nil {
		m.meter.ReportDropped(reason.Address)
		m.log.Write(logs.SenderRefused, addr, err)
	}
	return err == nil
}

// admit reports whether Config.CIDRsAllowed and the AliveDelegate permit an alive record.
func (m *Memberlist) admit(a *wire.Alive) bool {
	if a.Addr != nil {
		if err := m.config.IPAllowed(net.IP(a.Addr)); err != nil {
			m.refused(reason.Address, string(a.Node), err)
			return false
		}
	}
	d := m.config.Alive
	if d == nil {
		return true
	}
	if len(a.Vsn) < 6 {
		m.refused(reason.Version, string(a.Node), errNoVersions)
		return false
	}
	n := &Node{Name: string(a.Node), Addr: slices.Clone(net.IP(a.Addr)), Port: m.portOf(a.Port), Meta: bytes.Clone(a.Meta)}
	n.setVersions(a.Vsn)
	if err := m.notifyAlive(d, n); err != nil {
		m.refused(reason.Delegate, string(a.Node), err)
		return false
	}
	return true
}

// portOf returns the port of a member that announces port. 0 means Config.BindPort.
func (m *Memberlist) portOf(port uint16) uint16 {
	if port == 0 {
		return uint16(m.config.BindPort)
	}
	return port
}

var (
	//lint:ignore ST1005 the log line of v0.7.0 ends with these words
	errNoVersions = errors.New("Vsn is not present")
	errVersions   = errors.New("its protocol versions contradict each other or are missing")
)

func (r *packetReader) flush() {
	if r.batch == nil {
		return
	}
	if msgs := *r.batch; len(msgs) > 0 {
		r.m.step(func(s *core.Core, now time.Time) {
			for i := range msgs {
				s.Handle(now, &msgs[i])
				msgs[i].Release()
			}
		})
		*r.batch = msgs[:0]
	}
	batches.Put(r.batch)
	r.batch, r.payloads = nil, r.payloads[:0]
}

// batch holds decoded messages. It takes up to 20 KB, so an idle node does not keep one.
type batch []swim.Message

var batches = sync.Pool{New: func() any { return new(batch) }}

func (r *packetReader) malformed(err error) { r.drop(reason.Malformed, err) }

// drop counts and logs why a packet or message is not used.
func (r *packetReader) drop(why reason.Reason, err error) { r.m.dropPacket(r.from, why, err) }

// sourceEndpoint converts the address of a sender. nil gives the zero endpoint.
func sourceEndpoint(addr net.Addr) swim.Endpoint {
	switch a := addr.(type) {
	case nil:
		return swim.Endpoint{}
	case *net.UDPAddr:
		if a == nil {
			return swim.Endpoint{}
		}
		ap := a.AddrPort()
		return swim.Endpoint{Addr: netip.AddrPortFrom(ap.Addr().Unmap(), ap.Port())}
	case *net.TCPAddr:
		e := parseEndpoint(a.String(), "")
		e.Addr = withoutZone(e.Addr)
		return e
	default:
		return parseEndpoint(addr.String(), "")
	}
}

// withoutZone returns an address as members announce it.
func withoutZone(a netip.AddrPort) netip.AddrPort {
	return netip.AddrPortFrom(a.Addr().WithZone(""), a.Port())
}
