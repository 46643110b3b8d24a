package core

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// A node with a key signs each of its records, and its leave message. The signer is the program's
// code, and may be slow. So the core changes its record at once, but keeps sending the last signed
// record until the new signature is ready:
//
//	refute, UpdateMeta, Leave ► Effects.Sign ► the shell: Unsigned, sign, Signed ► gossip

// signed holds a member's signed data, other than the key and signature in its alive message.
type signed struct {
	entry    swim.Entry // for this node only: its last signed record
	leaveSig []byte     // the Sig of the leave message, or nil
}

// signedOf returns m's signed data, which is nil for most members.
func signedOf(m *member) *signed { return historyOf(m).signed }

// signing holds this node's credential, and everything that waits for its next signature.
type signing struct {
	own         wire.Credential // without a signature
	first       *Statement      // the first record; set from Introduce until Start
	leaveQueued bool            // Leave has queued a leave message
	ticket      swim.Ticket     // the ticket of a waiting UpdateMeta or Leave
	waiting     []swim.Endpoint // nodes to send the message to once it is signed
}

// maxWaiting limits how many nodes are sent this node's alive message directly once it is signed.
// It exceeds the number of members that check one suspect.
const maxWaiting = 16

// Statement is an alive or leave message that this node has to sign.
type Statement struct {
	entry     swim.Entry
	own       wire.Credential
	IsLeave   bool
	Signature []byte // the shell sets it; it may stay nil for a leave message
}

// Bytes returns what is to be signed.
func (s *Statement) Bytes(label []byte) []byte {
	n := s.entry.Node
	if s.IsLeave {
		return wire.LeaveStatement(label, wire.Bytes(n.Name), s.entry.Incarnation, s.own.Started)
	}
	return wire.AliveStatement(label, new(n.AliveMessage(s.entry.Incarnation, s.versions())), s.own)
}

func (s *Statement) shown() wire.Credential {
	shown := s.own
	shown.Signature = s.Signature
	return shown
}

func (s *Statement) versions() []byte {
	return s.shown().Into(s.entry.Node.Versions(new(swim.Versions)))
}

// incarnationCycle is the number of seconds after which first incarnations repeat: 24 days. It is
// below maxJump, so every node accepts a first incarnation, however wrong the clocks are.
const incarnationCycle = maxJump / 2

// Introduce gives this node its key and certificate, and returns its first alive message. The
// caller must sign that before Start.
//
// The first incarnation follows the clock, so that it differs from the last one before a restart.
// If they were equal, members would keep the old start time and certificate. A lower one is
// harmless: this node refutes, and replays are detected by the start time.
func (c *Core) Introduce(now time.Time, self *swim.Node, own wire.Credential) *Statement {
	r := swim.Record{Node: *self, Flags: c.p.Flags()}
	own.Started = uint32(max(1, now.Unix()))
	incarnation := c.p.FirstIncarnation() + own.Started%incarnationCycle
	c.signing = signing{own: own, first: &Statement{entry: swim.Entry{Node: r.Copy(), Incarnation: incarnation}, own: own}}
	return c.signing.first
}

// Unsigned returns the statement that waits for a signature, or nil.
func (c *Core) Unsigned() *Statement {
	if !c.awaitsSignature() {
		return nil
	}
	return &Statement{entry: swim.Entry{Node: c.self.Record(), Incarnation: c.incarnation}, own: c.signing.own, IsLeave: c.leaving}
}

func (c *Core) awaitsSignature() bool {
	if c.self == nil || signedOf(c.self) == nil {
		return false
	}
	if c.leaving {
		return c.signing.leaveQueued
	}
	return signedOf(c.self).entry.Incarnation != c.incarnation
}

// Signed gossips a message from Unsigned that now has its signature. It does so even if this node's
// incarnation has risen meanwhile. Otherwise repeated suspect messages could outdate every
// refutation before it is sent.
func (c *Core) Signed(now time.Time, s *Statement) {
	if s.IsLeave != c.leaving {
		c.fx.Sign = true
		return
	}
	if s.IsLeave {
		signedOf(c.self).leaveSig = s.shown().LeaveSig()
		c.signing.leaveQueued = false
		c.queueDead(now, c.self, c.p.Name)
	} else {
		keepSigned(c.self, s)
		c.queueAlive(now, c.self)
	}
	for _, to := range c.signing.waiting {
		c.fx.Send(to, c.appendSelf(c.fx.Buf))
	}
	c.signing.waiting = nil
	c.fx.Sign = c.awaitsSignature()
	if c.signing.ticket == 0 {
		return
	}
	if c.fx.Sign && c.self.Record() != s.entry.Node {
		return // the ticket waits for newer metadata
	}
	c.gossip.Await(c.self.Update, c.signing.ticket)
	if s.IsLeave {
		c.sendLeave(now, c.signing.ticket)
	}
	c.signing.ticket = 0
}

func keepSigned(m *member, s *Statement) {
	h := editHistory(m)
	h.versions = s.versions()
	h.signed = &signed{entry: s.entry}
}

// afterSignature stores the ticket of an UpdateMeta or Leave, to complete when its message is
// signed and gossiped. An older waiting ticket completes at once, because its message is replaced.
func (s *signing) afterSignature(fx *swim.Effects, ticket swim.Ticket) {
	if older := s.ticket; older != 0 {
		fx.Completed = append(fx.Completed, swim.Completion{Ticket: older, OK: true})
	}
	s.ticket = ticket
}

// sendWhenSigned reports whether this node's alive or leave message is waiting for its signature.
// If so, Signed will send the message to the given endpoint.
func (c *Core) sendWhenSigned(to swim.Endpoint) bool {
	s := &c.signing
	if !c.awaitsSignature() {
		return false
	}
	if len(s.waiting) < maxWaiting && !slices.Contains(s.waiting, to) {
		s.waiting = append(s.waiting, to)
	}
	return true
}

// sendOwnAlive sends this node's alive message to m, now or as soon as it is signed.
func (c *Core) sendOwnAlive(m *member) {
	if !c.sendWhenSigned(m.Endpoint()) {
		c.sendTo(m, c.appendSelf(c.fx.Buf))
	}
}
