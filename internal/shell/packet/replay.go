package packet

import (
	"bytes"
	"errors"
	"net"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/seal"
	"github.com/swimguard/memberlist/internal/shell/driver"
	"github.com/swimguard/memberlist/internal/shell/envelope"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
	"github.com/swimguard/memberlist/internal/wire"
)

// This file keeps an attacker from replaying captured packets of encryption version 2. A packet is
// used only if seal.Sessions finds it fresh. If its timestamp does not fit, the packet is unproven:
// it is a replay, or one of the two clocks is wrong. The receiver holds it and challenges the
// sender:
//
//	sender ── packet ────────────────────────────────► receiver: unproven
//	       ◄─ challenge ──────────────────────────────
//	       ── proof, which quotes the challenge's header ► validates the packet again
//
// The receiver checks the proof by the header that it quotes, so a flood of replays cannot make it
// fail. Pings and acks do not wait for the proof, so failure detection does not depend on clocks.

const (
	// A node keeps sessionsPerMember sessions for each member, and spareSessions more.
	sessionsPerMember = 4
	spareSessions     = 1024

	// If more than maxHeld packets or maxHeldBytes bytes wait for a proof, the oldest packets are
	// dropped.
	maxHeld      = 256
	maxHeldBytes = 1 << 20

	// challengeInterval is the minimum time between two challenges to one address about one
	// session.
	challengeInterval = 200 * time.Millisecond
)

// replayGuard is a Reader's state for detecting replays. It is allocated for the first packet in
// encryption version 2.
type replayGuard struct {
	sessions  seal.Sessions
	held      []heldPacket // the oldest first
	heldBytes int
}

// heldPacket is an unproven packet that waits for the proof.
type heldPacket struct {
	envelope.Opened
	body       []byte
	source     net.Addr
	received   time.Time
	since      time.Time
	challenged swim.Endpoint // where this packet caused a challenge to be sent, or zero
}

// useIfFresh handles the body of a packet in encryption version 2, unless the packet may be a
// replay.
func (r *Reader) useIfFresh(body []byte) {
	if r.guard == nil {
		r.guard = new(replayGuard)
	}
	g := r.guard
	now := r.codec.Sealer.Now()
	g.sessions.Max = sessionsPerMember*r.inbox.NumMembers() + spareSessions
	switch result := g.sessions.Validate(now, &r.Header); {
	case result == seal.Replay:
		// Still handle pings and acks: a holder of the key may have forged the session, to make the
		// sender look dead.
		r.handleUnproven(body)
		r.drop(reason.Replay, errReplay)
	case envelope.HasType(body, wire.TypeChallenge):
		r.answerChallenge(body[1:])
	case envelope.HasType(body, wire.TypeProof):
		r.takeProof(now, body[1:])
	case result == seal.Unproven:
		r.hold(body, r.handleUnproven(body))
	default:
		r.use(body)
	}
	r.trimHeld()
}

// handleUnproven handles a packet that may be a replay. It uses only pings, acks, and the
// membership updates that do no harm if replayed. It returns the address at which to challenge the
// sender.
func (r *Reader) handleUnproven(body []byte) (sender swim.Endpoint) {
	sender = *r.sender()
	r.unproven = true
	r.use(body)
	for _, in := range r.unprovenProbes {
		r.driver.Step(func(s *core.Core, now time.Time) { sender = s.HandleUnproven(now, in) })
	}
	r.unproven, r.unprovenProbes = false, nil
	return sender
}

// dispatchUnproven replaces dispatch for one message of a packet that may be a replay.
func (r *Reader) dispatchUnproven(kind wire.Type, body []byte) {
	if r.isTimeless(kind, body) {
		r.addToBatch(kind, body) // cannot fail: isTimeless has decoded it
	}
	if kind == wire.TypeDead {
		r.attachLeave(body)
	}
	isProbe := kind == wire.TypePing || kind == wire.TypeAck
	if !isProbe || r.pings >= packetPings {
		return
	}
	r.pings++
	in := &swim.Message{From: *r.sender(), Received: r.received, Key: r.Key, Sealing: r.Sealing}
	if err := in.Decode(kind, body); err != nil {
		r.malformed(err)
		return
	}
	r.unprovenProbes = append(r.unprovenProbes, in)
}

// attachLeave attaches a dead message to the packet's earlier pings, if it says that their sender
// has left.
func (r *Reader) attachLeave(body []byte) {
	var d wire.Dead
	if _, err := d.Decode(body); err != nil || !bytes.Equal(d.Node, d.From) {
		return
	}
	for _, in := range r.unprovenProbes {
		if bytes.Equal(in.Ping.SourceNode, d.Node) {
			in.Dead = d
		}
	}
}

// isTimeless reports whether a message is a membership update that is harmless even as a replay,
// such as a member's newer signed record. core.Core.IsTimeless decides.
func (r *Reader) isTimeless(kind wire.Type, body []byte) bool {
	isUpdate := kind == wire.TypeAlive || kind == wire.TypeSuspect || kind == wire.TypeDead
	if !isUpdate || r.verifier == nil || r.Sealing != swim.SealNew {
		return false
	}
	var in swim.Message
	if in.Decode(kind, body) != nil {
		return false
	}
	return driver.Get(r.driver, func(s *core.Core) bool { return s.IsTimeless(&in) })
}

// hold keeps an unproven packet, and challenges its sender.
func (r *Reader) hold(body []byte, sender swim.Endpoint) {
	g := r.guard
	p := heldPacket{Opened: r.Opened, body: bytes.Clone(body), source: r.source, received: r.received, since: time.Now()}
	if udp, ok := r.source.(*net.UDPAddr); ok && udp != nil {
		p.source = net.UDPAddrFromAddrPort(udp.AddrPort()) // a NetTransport reuses udp
	}
	if !slices.ContainsFunc(g.held, func(h heldPacket) bool {
		return h.challenged == sender && h.Header.Session() == p.Header.Session() && p.since.Sub(h.since) < challengeInterval
	}) {
		p.challenged = sender
		r.driver.Step(func(s *core.Core, _ time.Time) { s.Challenge(sender) })
	}
	g.held = append(g.held, p)
	g.heldBytes += len(body)
}

// trimHeld drops the packets that have waited too long, or for which there is no room.
func (r *Reader) trimHeld() {
	for g := r.guard; len(g.held) > 0; g.held = g.held[1:] {
		p := &g.held[0]
		if len(g.held) <= maxHeld && g.heldBytes <= maxHeldBytes && time.Since(p.since) <= seal.ProofTime*time.Second {
			return
		}
		r.report.Drop(driver.SourceEndpoint(p.source), reason.Unproven, errUnproven)
		g.heldBytes -= len(p.body)
		*p = heldPacket{}
	}
}

func (r *Reader) answerChallenge(body []byte) {
	var challenge wire.Ping
	if _, err := challenge.Decode(body); err != nil {
		r.malformed(err)
		return
	}
	r.driver.Step(func(s *core.Core, _ time.Time) { s.AnswerChallenge(r.sender(), &challenge, r.Header[:]) })
}

// takeProof handles the answer to a challenge. It learns the sender's clock, and validates the
// sender's held packets again.
func (r *Reader) takeProof(now seal.Time, quoted []byte) {
	if len(quoted) != seal.HeaderLen || !r.codec.Sealer.MadeRecently(now, (*seal.Header)(quoted)) {
		r.drop(reason.Replay, errReplay)
		return
	}
	g := r.guard
	session := r.Header.Session()
	g.sessions.Prove(now, &r.Header, (*seal.Header)(quoted))
	if skew := (time.Duration(r.Header.Time()-now.Unix) * time.Second).Abs(); skew > seal.MaxAge*time.Second {
		r.report.Log.Write(logs.ClocksDiffer, *r.sender(), skew)
	}
	proven := func(p heldPacket) bool { return p.Header.Session() == session }
	for _, p := range g.held {
		if !proven(p) {
			continue
		}
		g.heldBytes -= len(p.body)
		p.Policy = r.Policy // the policy may have changed while the packet was held
		r.begin(&Packet{Buf: p.body, From: p.source, Timestamp: p.received})
		r.Opened = p.Opened
		if g.sessions.Validate(now, &p.Header) == seal.Fresh {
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
