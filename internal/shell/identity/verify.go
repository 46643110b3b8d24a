package identity

import (
	"bytes"
	"crypto/ed25519"
	"fmt"
	"time"

	"github.com/swimguard/memberlist/internal/human"
	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/rate"
	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/shell/driver"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
	"github.com/swimguard/memberlist/internal/wire"
)

// A node with an Identity checks signatures and certificates before it passes a message to the
// protocol, which accepts every signature that it gets. So the code in this file drops a record
// with a wrong signature, and strips any signature that it has not checked.

// checksPerSecond limits the signature checks. Gossip, push/pulls started by other nodes, and
// push/pulls started by this node each have such a limit. With certificates, each takes a tenth of
// a CPU at the limit.
//
// Answers to this node's record queries and to its own Join are exempt. So is the first record in
// the answer to a push/pull, because it may be a suspect's refutation, and a malicious member can
// use up the limit with a long answer.
const checksPerSecond = 1000

// mayCheck reports whether l allows another signature check, and counts a drop if not. A nil l
// allows every check.
func (id *Identity) mayCheck(l *rate.Limiter) bool {
	id.mu.Lock()
	ok := l == nil || l.Take(time.Now(), time.Second/checksPerSecond, time.Second)
	id.mu.Unlock()
	if !ok {
		id.report.Meter.ReportDropped(reason.TooManySignatures)
	}
	return ok
}

// CheckGossip reports whether an alive message may go to the protocol.
func (id *Identity) CheckGossip(a *wire.Alive) bool {
	return id.verify(a, &id.gossip)
}

// CheckStates returns the states of a push/pull that may go to the protocol. asked is true if this
// node started the push/pull. own is true if the first state is the sender's own record, which is
// exempt from the rate limit.
func (id *Identity) CheckStates(o core.Origin, states []wire.NodeState, asked, own bool) []wire.NodeState {
	kept := states[:0]
	for i, s := range states {
		limit := &id.pushed
		switch {
		case o.Trusted(), own && i == 0: // this node's own Join, or the sender's own record
			limit = nil
		case asked:
			limit = &id.pulled
		}
		if a := s.Alive(); swim.State(s.State) != swim.Alive || id.verify(&a, limit) {
			s.Vsn = a.Vsn
			kept = append(kept, s)
		}
	}
	return kept
}

// verify reports whether a record may go to the protocol. It skips the signature check if the
// record is not newer than the known one, as is usual, or if the rate limit is exceeded. It then
// strips the signature, and passes the record only if its member is known. The protocol asks that
// member for a signed record if needed, so a flood of records cannot hide a refutation.
func (id *Identity) verify(a *wire.Alive, limit *rate.Limiter) bool {
	if c, ok := wire.CredentialOf(a.Vsn); ok && c.Signature == nil {
		return true
	}
	var known, old bool
	id.driver.Read(func(s *core.Core) { known, old = s.Compare(a) })
	if !old && id.mayCheck(limit) {
		// A forged record about this node is passed on without its signature. This node must refute
		// it, because members without an Identity accept it.
		if ok := id.passes(a, id.check(a)); ok || string(a.Node) != id.driver.Name() {
			return ok
		}
	}
	a.Vsn = wire.WithoutSignature(a.Vsn)
	return known
}

// check returns a reason.IdentityError if the credential in a record is wrong.
func (id *Identity) check(a *wire.Alive) error {
	c, ok := wire.CredentialOf(a.Vsn)
	malformed := a.Port == 0 || len(a.Node) > swim.MaxNameLen || len(a.Meta) > swim.MaxMeta
	switch authorities := id.authorities; {
	case ok && c.Signature == nil:
	case !ok, malformed, !ed25519.Verify(c.Key, wire.AliveStatement(id.label, a, c), c.Signature):
		return reason.IdentityError(reason.Signature)
	case c.Certificate != nil && len(authorities) > 0 && !Certified(authorities, id.label, a.Node, c):
		return reason.IdentityError(reason.Authority)
	case bytes.Equal(c.Key, id.public) && string(a.Node) != id.driver.Name():
		id.report.Log.Write(logs.SameIdentity, string(a.Node))
	}
	return nil
}

// passes reports whether err is nil. Otherwise it counts and logs that the record a is refused.
func (id *Identity) passes(a *wire.Alive, err error) bool {
	if err != nil {
		id.report.Refused(id.report.ReasonOf(err), string(a.Node[:min(len(a.Node), swim.MaxNameLen)]), err)
	}
	return err == nil
}

// CheckAnswer decodes the record in an ack, and reports whether the ack may go to the protocol.
func (id *Identity) CheckAnswer(in *swim.Message) (bool, error) {
	asked := driver.Get(id.driver, func(s *core.Core) bool { return s.TakeAnswer(in.Ack.SeqNo) })
	if !asked {
		return false, nil
	}
	if _, err := in.Alive.Decode(in.Ack.Alive); err != nil {
		return false, err
	}
	return id.passes(&in.Alive, id.check(&in.Alive)), nil
}

// CheckLeave strips the signature from a dead message, unless it has verified that signature.
func (id *Identity) CheckLeave(d *wire.Dead) {
	if len(d.Sig) == 0 {
		return
	}
	var old bool
	id.driver.Read(func(s *core.Core) {
		member := s.Member(string(d.Node))
		old = member.Record == nil || member.State == swim.Left || d.Incarnation < member.Incarnation
	})
	if c := d.Credential(); old || c.Key == nil || !id.mayCheck(&id.gossip) {
		d.Sig = nil
	} else if !ed25519.Verify(c.Key, wire.LeaveStatement(id.label, d.Node, d.Incarnation, c.Started), c.Signature) {
		id.report.Meter.ReportDropped(reason.Signature)
		d.Sig = nil
	}
}

// CheckJoin returns an error if this node refuses the identity of the other node of a join, whose
// record is a.
func (id *Identity) CheckJoin(a *wire.Alive) (err error) {
	err = id.check(a)
	if err == nil {
		id.driver.Read(func(s *core.Core) {
			if why, refused := s.Refusal(time.Now(), a); refused {
				err = reason.IdentityError(why)
			}
		})
	}
	if err == nil {
		return nil
	}
	refuser := human.Name(id.driver.Name())
	if err == reason.IdentityError(reason.Expired) {
		refuser += ", whose clock shows " + time.Now().UTC().Format(time.DateOnly) + ","
	}
	return fmt.Errorf("%s refuses %s: %w", refuser, human.Name(string(a.Node)), err)
}

// Authorities returns the keys that this node trusts. The caller must not modify them.
func (id *Identity) Authorities() []ed25519.PublicKey { return id.authorities }

// HasCertified reports whether authority has signed the current certificate of the named member.
func (id *Identity) HasCertified(authority ed25519.PublicKey, name string) bool {
	c := driver.Get(id.driver, func(s *core.Core) wire.Credential { return s.Shown(name) })
	return c.Certificate != nil && Certified([]ed25519.PublicKey{authority}, id.label, []byte(name), c)
}
