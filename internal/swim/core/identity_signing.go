package core

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/backport"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// A node with a key signs each of its records, and its leave message. The signer is the program's code, and may be slow.
// So the core changes its record at once, but goes on sending the last signed one until the signature is there:
//
//	refute, UpdateMeta, Leave ► Effects.Sign ► the shell: Unsigned, sign, Signed ► gossip

// signed holds the signed data of a member that its version bytes have no room for.
type signed struct {
	entry    swim.Entry // for this node only: the record that the version bytes sign
	leaveSig []byte     // the Sig of the leave message, or nil
}

// signedOf returns nil for most members.
func signedOf(m *member) *signed { return historyOf(m).signed }

// signing is what waits for this node's next signature.
type signing struct {
	own         wire.Credential // without a signature
	first       *Statement      // from Introduce until Start
	leaveQueued bool            // Leave has queued a leave message
	ticket      swim.Ticket     // of UpdateMeta or Leave
	waiting     []swim.Endpoint // these nodes get the signed record directly
}

// maxWaiting is above the number of members that watch one suspect.
const maxWaiting = 16

// Statement is something that this node has to sign.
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
	return wire.AliveStatement(label, backport.New(n.AliveMessage(s.entry.Incarnation, s.versions())), s.own)
}

func (s *Statement) shown() wire.Credential {
	shown := s.own
	shown.Signature = s.Signature
	return shown
}

func (s *Statement) versions() []byte {
	return s.shown().Into(s.entry.Node.Versions(new(swim.Versions)))
}

// incarnationCycle is the number of seconds after which first incarnations repeat: 24 days. It is below maxJump, so every
// node believes a first incarnation, whatever the two clocks show.
const incarnationCycle = maxJump / 2

// Introduce gives this node its key and certificate, and returns its first record. The shell must sign that before Start.
//
// The first incarnation follows the clock, so that it differs from the last one of the former process. With an equal one, members
// would keep the former start and certificate. If it is lower, this node refutes. Started, not the incarnation, exposes replays.
func (c *Core) Introduce(now time.Time, self *swim.Node, own wire.Credential) *Statement {
	r := swim.Record{Node: *self, Flags: c.p.Flags()}
	own.Started = uint32(max(1, now.Unix()))
	incarnation := c.p.FirstIncarnation() + own.Started%incarnationCycle
	c.signing = signing{own: own, first: &Statement{entry: swim.Entry{Node: r.Copy(), Incarnation: incarnation}, own: own}}
	return c.signing.first
}

// Unsigned returns what waits for a signature, or nil.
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

// Signed sends what Unsigned has returned. The node may have changed again meanwhile. The record is sent all the
// same, because otherwise an accuser could keep every signature out of date.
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

// afterSignature makes ticket wait for the signature, and then for the gossip. An older ticket that waits for a
// signature completes, as it does in the gossip queue when a newer update replaces the one that it waits for.
func (s *signing) afterSignature(fx *swim.Effects, ticket swim.Ticket) {
	if older := s.ticket; older != 0 {
		fx.Completed = append(fx.Completed, swim.Completion{Ticket: older, OK: true})
	}
	s.ticket = ticket
}

// sendWhenSigned reports whether this node's record waits for its signature. If so, Signed sends it to that node.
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

// sendOwnAlive sends this node's record to m.
func (c *Core) sendOwnAlive(m *member) {
	if !c.sendWhenSigned(m.Endpoint()) {
		c.sendTo(m, c.appendSelf(c.fx.Buf))
	}
}
