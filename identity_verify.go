package memberlist

import (
	"bytes"
	"crypto/ed25519"
	"fmt"
	"time"

	"github.com/swimguard/memberlist/internal/human"
	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/rate"
	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
	"github.com/swimguard/memberlist/internal/wire"
)

// A node with an Identity checks signatures and certificates before the step. The protocol believes every
// signature that it gets. So this file drops a record with a wrong signature, and removes a signature that it has
// not checked. internal/swim/core/identity.go decides which member may hold which key.

// checksPerSecond bounds the records that this node checks. Gossip, the push/pulls of other nodes and this node's own
// have one such limit each. With certificates, each takes a tenth of a processor at the limit. Answers to this
// node's inquiries and to its own Join have no limit. Nor has the first record in the answer to a push/pull, because
// that may be a suspect's refutation, and a liar's long answer can use up the limit.
const checksPerSecond = 1000

// mayCheck reports whether l allows another check, and counts a drop if not. A nil l allows every check.
func (m *Memberlist) mayCheck(l *rate.Limiter) bool {
	m.identity.mu.Lock()
	ok := l == nil || l.Take(time.Now(), time.Second/checksPerSecond, time.Second)
	m.identity.mu.Unlock()
	if !ok {
		m.meter.ReportDropped(reason.TooManySignatures)
	}
	return ok
}

// verifyGossip reports whether an alive message may go to the protocol.
func (m *Memberlist) verifyGossip(a *wire.Alive) bool {
	return m.identity == nil || m.verify(a, &m.identity.gossip)
}

// verifyStates returns those of the states from remote that may go to the protocol. first says that they begin the table.
func (m *Memberlist) verifyStates(remote *remoteState, o core.Origin, states []wire.NodeState, first bool) []wire.NodeState {
	if m.identity == nil {
		return states
	}
	kept := states[:0]
	for i, s := range states {
		limit := &m.identity.pushed
		switch {
		case o.Trusted(), (remote.join || remote.asked) && first && i == 0: // this node joins, or this is the other node's own record
			limit = nil
		case remote.asked:
			limit = &m.identity.pulled
		}
		if a := s.Alive(); NodeStateType(s.State) != StateAlive || m.verify(&a, limit) {
			s.Vsn = a.Vsn
			kept = append(kept, s)
		}
	}
	return kept
}

// verify reports whether a record may go to the protocol. It does not check old news, and most copies are old.
// Beyond the limit, it removes the signature from a known member's record. The protocol then asks that member,
// so a flood of records hides no refutation.
func (m *Memberlist) verify(a *wire.Alive, limit *rate.Limiter) bool {
	if c, ok := wire.CredentialOf(a.Vsn); ok && c.Signature == nil {
		return true
	}
	m.mu.Lock()
	known, old := m.swim.Compare(a)
	m.mu.Unlock()
	if !old && m.mayCheck(limit) {
		// This node must refute a forged record of itself, because members without an Identity believe it.
		if ok := m.passes(a, m.check(a)); ok || string(a.Node) != m.name {
			return ok
		}
	}
	a.Vsn = wire.WithoutSignature(a.Vsn)
	return known
}

// check returns an identityError if the credential in a record is wrong.
func (m *Memberlist) check(a *wire.Alive) error {
	c, ok := wire.CredentialOf(a.Vsn)
	switch authorities := m.identity.Authorities; {
	case ok && c.Signature == nil:
	case !ok || a.Port == 0 || len(a.Node) > swim.MaxNameLen || len(a.Meta) > MetaMaxSize,
		!ed25519.Verify(c.Key, wire.AliveStatement(m.label, a, c), c.Signature):
		return identityError(reason.Signature)
	case c.Certificate != nil && len(authorities) > 0 && !certified(authorities, m.label, a.Node, c):
		return identityError(reason.Authority)
	case bytes.Equal(c.Key, m.identity.public) && string(a.Node) != m.name:
		m.log.Write(logs.SameIdentity, string(a.Node))
	}
	return nil
}

// passes reports whether err, the result of check, is nil. If not, it counts and logs the record as refused.
func (m *Memberlist) passes(a *wire.Alive, err error) bool {
	if err != nil {
		m.refused(dropReason(err), string(a.Node[:min(len(a.Node), swim.MaxNameLen)]), err)
	}
	return err == nil
}

// verifyAnswer decodes the record in an ack, and reports whether the ack may go to the protocol.
func (m *Memberlist) verifyAnswer(in *swim.Message) (bool, error) {
	m.mu.Lock()
	asked := m.swim.TakeAnswer(in.Ack.SeqNo)
	m.mu.Unlock()
	if !asked {
		return false, nil
	}
	if _, err := in.Alive.Decode(in.Ack.Alive); err != nil {
		return false, err
	}
	return m.passes(&in.Alive, m.check(&in.Alive)) && m.admit(&in.Alive), nil
}

// verifyGoodbye removes the signature of a dead message, unless it is right.
func (m *Memberlist) verifyGoodbye(d *wire.Dead) {
	if len(d.Sig) == 0 || m.identity == nil {
		return
	}
	m.mu.Lock()
	member := m.swim.Member(string(d.Node))
	old := member.Record == nil || member.State == swim.Left || d.Incarnation < member.Incarnation
	m.mu.Unlock()
	if c := d.Credential(); old || c.Key == nil || !m.mayCheck(&m.identity.gossip) {
		d.Sig = nil
	} else if !ed25519.Verify(c.Key, wire.GoodbyeStatement(m.label, d.Node, d.Incarnation, c.Started), c.Signature) {
		m.meter.ReportDropped(reason.Signature)
		d.Sig = nil
	}
}

// judgeIdentity returns an error if this node would refuse the other node of a join, which comes first in its table.
func (m *Memberlist) judgeIdentity(remote *remoteState) (err error) {
	if m.identity == nil {
		return nil
	}
	remote.batches(false, func(states []wire.NodeState) bool {
		a := states[0].Alive()
		if err = m.check(&a); err == nil {
			m.mu.Lock()
			if why, refused := m.swim.Refusal(time.Now(), &a); refused {
				err = identityError(why)
			}
			m.mu.Unlock()
		}
		if err != nil {
			err = fmt.Errorf("%s refuses %s: %w", human.Name(m.name), human.Name(string(a.Node)), err)
		}
		return false
	})
	return err
}

// trimCredentials leaves out the keys and signatures that the other node does not need. The sender's own
// credential, in record 0, always stays. request is nil if this node is the dialer.
//
//   - In a join, the dialer sends the credentials of all alive members.
//   - In other push/pulls, the dialer only marks the members whose keys it has.
//   - The listener sends the credentials that the dialer lacks, or none if the dialer has no Identity.
func (s *tableState) trimCredentials(request *remoteState) {
	has := make(map[string]uint32) // the incarnations of the members whose keys the dialer has
	dialer := ""
	if request != nil {
		request.batches(false, func(states []wire.NodeState) bool {
			for _, r := range states {
				if wire.HasIdentity(r.Vsn) {
					if len(has) == 0 {
						dialer = string(r.Name)
					}
					has[string(r.Name)] = r.Incarnation
				}
			}
			return true
		})
	}
	for i := 1; i < len(s.records); i++ {
		e, vsn := s.records[i], s.versions[i]
		switch {
		case vsn == nil, e.Node.State == swim.Alive && request == nil && s.join:
		case e.Node.State == swim.Alive && s.join && e.Node.Name == dialer: // another node may have its name
		case e.Node.State != swim.Alive, len(has) == 0, has[e.Node.Name] == e.Incarnation:
			s.versions[i] = wire.Credential{}.Into(vsn)
		case has[e.Node.Name] == 0:
			s.versions[i] = wire.ForNewcomer(vsn)
		}
	}
}

// identityError is why a member's Identity is refused. It matches ErrIdentity.
type identityError reason.Reason

func (e identityError) Error() string {
	return fmt.Sprintf("%v (%v): %s %s", ErrIdentity, reason.Reason(e), reason.Reason(e).Meaning(), reason.Reason(e).Advice())
}

func (e identityError) Unwrap() error { return ErrIdentity }
