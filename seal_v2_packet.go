package memberlist

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/seal"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
	"github.com/swimguard/memberlist/internal/wire"
)

// A packet in version 2 is used only if seal.Sessions finds it fresh. If its time does not fit, it is
// a recording, or one of the two clocks is wrong. The receiver holds it and finds out:
//
//	sender ── packet ────────────────────────────────► receiver: unproven
//	       ◄─ challenge ──────────────────────────────
//	       ── proof, which quotes the challenge's header ► judges the packet again
//
// The proof is checked by the header that it quotes, so a flood of recordings cannot make it fail. Pings and
// acks do not wait for the proof, so failure detection does not depend on clocks.

const (
	// A node keeps sessionsPerMember sessions for each member, and spareSessions more.
	sessionsPerMember = 4
	spareSessions     = 1024

	// When more packets or bytes wait for a proof, the oldest packets are dropped.
	maxHeld      = 256
	maxHeldBytes = 1 << 20

	// challengePause is the least time between two challenges to one address about one session.
	challengePause = 200 * time.Millisecond
)

// opened says how the present packet was encrypted. The zero value stands for plaintext.
type opened struct {
	key      KeyID
	sealing  swim.Sealing
	header   seal.Header // of version 2
	doubtful bool        // the packet may be a recording: it is unproven, or SealRequired refuses its version
}

// replayGuard is the state of a packetReader for version 2. It is made for the first such packet.
type replayGuard struct {
	cipher    seal.Cipher
	sessions  seal.Sessions
	held      []heldPacket // the oldest first
	heldBytes int
}

// heldPacket is an unproven packet that waits for the proof.
type heldPacket struct {
	opened
	body       []byte
	source     net.Addr
	received   time.Time
	since      time.Time
	challenged swim.Endpoint // where a challenge went because of this packet; may be zero
}

// openNew decrypts a packet in version 2, in place.
func (r *packetReader) openNew(b, label []byte) ([]byte, *ringKey, error) {
	if len(b) <= seal.Overhead {
		return nil, nil, fmt.Errorf("%w: %d bytes", errSealedShort, len(b))
	}
	r.header = seal.Header(b)
	key := keyWithID(r.m.config.Keyring.keys(), r.header.KeyID())
	if key == nil {
		return nil, nil, unknownKeyError(r.header.KeyID())
	}
	if r.guard == nil {
		r.guard = new(replayGuard)
	}
	r.guard.cipher.Reset(&key.Key, &r.header, &seal.Scope{Label: label, To: r.m.name})
	sealed := b[seal.HeaderLen:]
	plain, ok := r.guard.cipher.Open(sealed[:0], sealed)
	if !ok {
		return nil, nil, errNotForUs
	}
	return plain, key, nil
}

// useIfFresh handles the body of a packet in version 2.
func (r *packetReader) useIfFresh(body []byte) {
	g, now := r.guard, r.m.sealTime()
	g.sessions.Max = sessionsPerMember*r.m.NumMembers() + spareSessions
	switch verdict := g.sessions.Judge(now, &r.header); {
	case verdict == seal.Replay:
		r.useDoubtful(body) // a holder of the key may have forged the session, to make the sender look dead
		r.drop(reason.Replay, errReplay)
	case hasType(body, wire.TypeChallenge):
		r.answerChallenge(body[1:])
	case hasType(body, wire.TypeProof):
		r.takeProof(now, body[1:])
	case verdict == seal.Unproven:
		r.hold(body, r.useDoubtful(body))
	default:
		r.use(body)
	}
	r.trimHeld()
}

func hasType(msg []byte, t wire.Type) bool { return len(msg) > 0 && wire.Type(msg[0]) == t }

// useDoubtful handles the harmless messages of a packet that may be a recording: see
// core.Core.HandleDoubtful. It returns where the sender can be reached.
func (r *packetReader) useDoubtful(body []byte) (sender swim.Endpoint) {
	r.doubtful, sender = true, r.from
	r.use(body)
	for _, in := range r.doubted {
		r.m.step(func(s *core.Core, now time.Time) { sender = s.HandleDoubtful(now, in) })
	}
	r.doubtful, r.doubted = false, nil
	return sender
}

// dispatchDoubtful is dispatch for one message of a packet that may be a recording.
func (r *packetReader) dispatchDoubtful(kind wire.Type, body []byte) {
	if r.isTimeless(kind, body) {
		r.addToBatch(kind, body) // cannot fail: isTimeless has decoded it
	}
	if kind == wire.TypeDead {
		r.noteGoodbye(body)
	}
	if kind != wire.TypePing && kind != wire.TypeAck || r.pings >= packetPings {
		return
	}
	r.pings++
	in := &swim.Message{From: r.from, Received: r.received, Key: r.key, Sealing: r.sealing}
	if err := in.Decode(kind, body); err != nil {
		r.malformed(err)
		return
	}
	r.doubted = append(r.doubted, in)
}

// noteGoodbye adds a dead message to the pings before it, if it is the goodbye of their sender.
func (r *packetReader) noteGoodbye(body []byte) {
	var d wire.Dead
	if _, err := d.Decode(body); err != nil || !bytes.Equal(d.Node, d.From) {
		return
	}
	for _, in := range r.doubted {
		if bytes.Equal(in.Ping.SourceNode, d.Node) {
			in.Dead = d
		}
	}
}

// isTimeless reports whether news in a doubtful packet may be used: see core.Core.IsTimeless.
func (r *packetReader) isTimeless(kind wire.Type, body []byte) bool {
	news := kind == wire.TypeAlive || kind == wire.TypeSuspect || kind == wire.TypeDead
	if !news || r.m.identity == nil || r.sealing != swim.SealNew {
		return false
	}
	var in swim.Message
	if in.Decode(kind, body) != nil {
		return false
	}
	r.m.mu.Lock()
	defer r.m.mu.Unlock()
	return r.m.swim.IsTimeless(&in)
}

// hold keeps an unproven packet, and challenges its sender.
func (r *packetReader) hold(body []byte, sender swim.Endpoint) {
	g := r.guard
	p := heldPacket{opened: r.opened, body: bytes.Clone(body), source: r.source, received: r.received, since: time.Now()}
	if udp, ok := r.source.(*net.UDPAddr); ok && udp != nil {
		p.source = net.UDPAddrFromAddrPort(udp.AddrPort()) // a NetTransport uses the address again
	}
	if !slices.ContainsFunc(g.held, func(h heldPacket) bool {
		return h.challenged == sender && h.header.Session() == p.header.Session() && p.since.Sub(h.since) < challengePause
	}) {
		p.challenged = sender
		r.m.step(func(s *core.Core, _ time.Time) { s.Challenge(sender) })
	}
	g.held, g.heldBytes = append(g.held, p), g.heldBytes+len(body)
}

// trimHeld drops the packets that have waited too long, or for which there is no room.
func (r *packetReader) trimHeld() {
	for g := r.guard; len(g.held) > 0; g.held = g.held[1:] {
		p := &g.held[0]
		if len(g.held) <= maxHeld && g.heldBytes <= maxHeldBytes && time.Since(p.since) <= seal.ProofTime*time.Second {
			return
		}
		r.m.dropPacket(sourceEndpoint(p.source), reason.Unproven, errUnproven)
		g.heldBytes -= len(p.body)
		*p = heldPacket{}
	}
}

func (r *packetReader) answerChallenge(body []byte) {
	var challenge wire.Ping
	if _, err := challenge.Decode(body); err != nil {
		r.malformed(err)
		return
	}
	r.m.step(func(s *core.Core, _ time.Time) { s.AnswerChallenge(&r.from, &challenge, r.header[:]) })
}

// takeProof learns the sender's clock from the answer to a challenge, and judges its held packets again.
func (r *packetReader) takeProof(now seal.Time, quoted []byte) {
	if len(quoted) != seal.HeaderLen || !r.m.sealedLately(now, (*seal.Header)(quoted)) {
		r.drop(reason.Replay, errReplay)
		return
	}
	g, session := r.guard, r.header.Session()
	g.sessions.Prove(now, &r.header, (*seal.Header)(quoted))
	if skew := (time.Duration(r.header.Time()-now.Unix) * time.Second).Abs(); skew > seal.MaxAge*time.Second {
		r.m.log.Write(logs.ClocksDiffer, r.from, skew)
	}
	proven := func(p heldPacket) bool { return p.header.Session() == session }
	for _, p := range g.held {
		if !proven(p) {
			continue
		}
		g.heldBytes -= len(p.body)
		r.begin(&Packet{Buf: p.body, From: p.source, Timestamp: p.received})
		if r.opened = p.opened; g.sessions.Judge(now, &p.header) == seal.Fresh {
			r.use(p.body)
		} else {
			r.drop(reason.Replay, errReplay)
		}
	}
	g.held = slices.DeleteFunc(g.held, proven)
}

var (
	errReplay   = errors.New("it has arrived before, or is too old")
	errUnproven = errors.New("its time does not fit the clock of this node, and its sender has not shown that it is new")
)
