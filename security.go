package memberlist

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/swimguard/memberlist/internal/seal"
	"github.com/swimguard/memberlist/internal/shell/driver"
	"github.com/swimguard/memberlist/internal/shell/envelope"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
)

// This file has the encryption policy, and the check whether a cluster is ready for a change of
// keys or policy. The other security code is in:
//
//	keyring.go, internal/seal             the keys, where they come from, and the ciphers
//	internal/shell/envelope               where packets and frames are encrypted and decrypted
//	identity.go, internal/shell/identity  the members' own keys and signatures

// Readiness says whether the cluster is ready for the next step of a change of keys, or of
// [SealPolicy]. The lists hold sorted names of members. This node can be among them.
type Readiness struct {
	// Keys has an entry for each key of this node, the primary key first.
	Keys []KeyReadiness

	// Silent members are alive or suspect, but have answered under no key. They may use a key that
	// this node lacks.
	Silent []string

	// Plaintext members have a key, but GossipVerifyOutgoing is cleared on them. They are in no
	// KeyReadiness.Using. If this node has GossipVerifyIncoming, it refuses their answers, and they
	// are Silent.
	Plaintext []string

	// Lost members have failed, and may come back with the keys that they had. MayUse and MayRemove
	// ignore them. They are listed for Config.HealTimeout. If healing is off, they are listed for
	// about GossipToTheDeadTime. [Memberlist.Forget] takes one out at once.
	Lost []string

	// OldSealing members have SealCompatible, or do not know version 2 of the encryption.
	OldSealing []string

	// Unsigned members have shown no key of their own, or no certificate if this node has
	// Identity.Authorities. When none is left, Identity.Require may be set. If this node has no
	// [Identity], the list is empty.
	Unsigned []string

	// Left members have called Leave, perhaps for a reboot, and may come back with the keys that
	// they had. MayUse and MayRemove ignore them. A node lists the last 256 that it has seen leave,
	// each for 24 hours or until [Memberlist.Forget].
	Left []string

	// Authorities has an entry for each of this node's Identity.Authorities, in their order.
	Authorities []AuthorityReadiness
}

// AuthorityReadiness says which members depend on an authority. Members do not advertise which
// authorities they trust.
type AuthorityReadiness struct {
	Key       ed25519.PublicKey
	Certified []string // these members are alive or suspect, and have their certificate from it
}

// KeyReadiness says how far one key has spread.
type KeyReadiness struct {
	ID      KeyID
	Missing []string // these members have answered under another key, but not under this one
	Using   []string // these members have it as their primary key
}

// MayUse reports whether all members have the key, so that it may become the primary key.
func (r *Readiness) MayUse(id KeyID) bool {
	return len(r.Silent) == 0 && slices.ContainsFunc(r.Keys, func(k KeyReadiness) bool { return k.ID == id && len(k.Missing) == 0 })
}

// MayRemove reports whether no member uses the key, and all members have another one.
func (r *Readiness) MayRemove(id KeyID) bool {
	used := slices.ContainsFunc(r.Keys, func(k KeyReadiness) bool { return k.ID == id && len(k.Using) > 0 })
	return !used && slices.ContainsFunc(r.Keys, func(k KeyReadiness) bool { return k.ID != id && r.MayUse(k.ID) })
}

// Readiness pings each member up to readinessTries times with each key. The pings are
// readinessPingGap apart.
const (
	readinessTries   = 3
	readinessPingGap = time.Second / 200
)

// Readiness finds out which encryption keys the members have and use. (For a readiness probe, see
// [github.com/swimguard/memberlist/seeds.Ready].) It pings each member under each key of this node:
// a member answers if it has that key, and encrypts the answer with its primary key. So it works
// with members of any implementation. A member that lacks a key logs these pings as packets that it
// cannot decrypt. No member is suspected because of them.
//
// The pings are paced: with 1,000 members and two keys Readiness takes 10 to 20 s. Lost packets can
// make a step look unsafe; call Readiness again then. They make a step look safe only if a member
// is declared dead because of them, so check [Readiness.Lost] and [Readiness.Left] too. Errors
// match ErrShutdown or the cause of ctx.
func (m *Memberlist) Readiness(ctx context.Context) (*Readiness, error) {
	if m.life.Closing() {
		return nil, ErrShutdown
	}
	r, members := m.readinessByTable()
	r.Authorities = m.authorityReadiness(members)
	for _, key := range m.config.Keyring.keys().Keys() {
		r.Keys = append(r.Keys, KeyReadiness{ID: key.ID})
	}
	if len(r.Keys) == 0 {
		return r, nil
	}
	answers, err := m.pingUnderKeys(ctx, members, r.Keys)
	if err != nil {
		return nil, err
	}
	for i, n := range members {
		r.add(n.Name, answers[i*len(r.Keys):][:len(r.Keys)])
	}
	return r, nil
}

// readinessByTable fills the fields of Readiness that follow from the member list alone, without
// pings. It also returns the alive and suspect members, sorted by name.
func (m *Memberlist) readinessByTable() (r *Readiness, members []*swim.Node) {
	r = new(Readiness)
	m.driver.Read(func(s *core.Core) {
		r.Lost = s.LostNames()
		r.Left = s.Search().Left(time.Now())
		for member := range s.Members {
			if member.State == swim.Dead && !member.Forgotten {
				r.Lost = append(r.Lost, member.Name)
			}
			if member.Gone() {
				continue
			}
			members = append(members, &member.Node)
			if !member.Seal2() {
				r.OldSealing = append(r.OldSealing, member.Name)
			}
			if s.FallsShort(member.Name) {
				r.Unsigned = append(r.Unsigned, member.Name)
			}
		}
	})
	slices.SortFunc(members, func(a, b *swim.Node) int { return strings.Compare(a.Name, b.Name) })
	slices.Sort(r.OldSealing)
	slices.Sort(r.Unsigned)
	slices.Sort(r.Left)
	slices.Sort(r.Lost)
	r.Lost = slices.Compact(r.Lost)
	return r, members
}

// absentMembers returns the time at which each member in Readiness.Lost and Readiness.Left failed
// or left.
func (m *Memberlist) absentMembers() map[string]time.Time {
	r, _ := m.readinessByTable()
	goneAt := map[string]time.Time{}
	m.driver.Read(func(s *core.Core) {
		for _, name := range slices.Concat(r.Lost, r.Left) {
			goneAt[name] = s.Search().GoneAt(name)
		}
	})
	return goneAt
}

func (m *Memberlist) authorityReadiness(members []*swim.Node) (all []AuthorityReadiness) {
	if m.identity == nil {
		return nil
	}
	for _, key := range m.identity.Authorities() {
		a := AuthorityReadiness{Key: slices.Clone(key)}
		for _, n := range members {
			if m.identity.HasCertified(key, n.Name) {
				a.Certified = append(a.Certified, n.Name)
			}
		}
		all = append(all, a)
	}
	return all
}

// pingUnderKeys pings each member once with each key, and repeats the unanswered pings. The result
// for member i and key k is at index i*len(keys)+k.
func (m *Memberlist) pingUnderKeys(ctx context.Context, members []*swim.Node, keys []KeyReadiness) ([]swim.Completion, error) {
	answers := make([]swim.Completion, len(members)*len(keys))
	for range readinessTries {
		var pings []driver.Operation
		var indexes []int // for each ping, its index in answers
		for i := range answers {
			n, key := members[i/len(keys)], keys[i%len(keys)].ID
			if n.Name == m.name {
				answers[i].OK = true
				// This node does not ping itself. Set Key only if it encrypts, because an answer
				// without a Key is listed as plaintext.
				if m.config.GossipVerifyOutgoing && m.config.EncryptionEnabled() {
					answers[i].Key = keys[0].ID
				}
			}
			if !answers[i].OK {
				pings = append(pings, func(s *core.Core, now time.Time) swim.Ticket { return s.PingUnder(now, n, key) })
				indexes = append(indexes, i)
			}
		}
		ends, err := m.driver.MeasureAll(ctx, pings, readinessPingGap)
		if err != nil {
			return nil, err
		}
		for i, end := range ends {
			answers[indexes[i]] = end
		}
	}
	return answers, nil
}

// add records the ping results of one member. answers has one entry for each of r.Keys.
func (r *Readiness) add(name string, answers []swim.Completion) {
	if !slices.ContainsFunc(answers, func(a swim.Completion) bool { return a.OK }) {
		r.Silent = append(r.Silent, name)
		return
	}
	if slices.ContainsFunc(answers, func(a swim.Completion) bool { return a.OK && a.Key == KeyID{} }) {
		r.Plaintext = append(r.Plaintext, name)
	}
	for i := range r.Keys {
		k := &r.Keys[i]
		if !answers[i].OK {
			k.Missing = append(k.Missing, name)
		}
		if slices.ContainsFunc(answers, func(a swim.Completion) bool { return a.OK && a.Key == k.ID }) {
			k.Using = append(k.Using, name)
		}
	}
}

// SealPolicy says which versions of the encryption a node uses. Version 1 is that of
// hashicorp/memberlist. Version 2 prevents replay attacks, and is not subject to version 1's limit
// of 2^32 messages for each key. Both use the same keys. With version 2, never restore a memory
// snapshot of a running node: even one revert of a VM repeats nonces, which lets an attacker read
// and forge messages.
//
// A new cluster can begin with SealRequired. A running cluster takes one step at a time, on all
// members, in either direction: SealPreferred works with each of the other two policies.
type SealPolicy uint32

const (
	// SealCompatible sends version 1, as hashicorp/memberlist does, and accepts all versions.
	SealCompatible SealPolicy = iota

	// SealPreferred sends version 2 to members with SealPreferred or SealRequired, and accepts all
	// versions. It does not protect against replay attacks. Take the next step when
	// [Readiness.OldSealing] is empty.
	SealPreferred

	// SealRequired sends and accepts only version 2, except that it answers pings in older
	// versions.
	SealRequired
)

var sealPolicies = []string{"compatible", "preferred", "required"}

// String returns "compatible", "preferred" or "required".
func (p SealPolicy) String() string {
	if p > SealRequired {
		return "SealPolicy(" + strconv.Itoa(int(p)) + ")"
	}
	return sealPolicies[p]
}

// MarshalText returns String.
func (p SealPolicy) MarshalText() ([]byte, error) { return []byte(p.String()), nil }

// UnmarshalText reads what String returns.
func (p *SealPolicy) UnmarshalText(text []byte) error {
	i := slices.Index(sealPolicies, string(text))
	if i < 0 {
		return fmt.Errorf("%q is not a seal policy: use compatible, preferred or required", text)
	}
	*p = SealPolicy(i)
	return nil
}

// sealPolicy returns the effective policy, which is SealCompatible if the node sends plaintext.
func (c *Config) sealPolicy() SealPolicy {
	p := c.SealPolicy.load()
	if p == SealCompatible || !c.GossipVerifyOutgoing || !c.Keyring.keys().Enabled() {
		return SealCompatible
	}
	return min(p, SealRequired)
}

// SetSealPolicy changes Config.SealPolicy while the node runs. The other members learn of it by
// gossip. Meanwhile the program must not read that field, nor copy or print the Config.
//
// It fails, without a change, if p skips SealPreferred, or if Config.Validate would refuse p. It
// refuses the step to SealRequired while another member is in [Readiness.OldSealing], because that
// member would be cut off. It cannot check the step back to SealCompatible: first take all members
// to SealPreferred.
func (m *Memberlist) SetSealPolicy(p SealPolicy) error {
	m.policyChange.Lock()
	defer m.policyChange.Unlock()
	if m.life.Closing() {
		return ErrShutdown
	}
	next := *m.config
	if next.SealPolicy == p {
		return nil
	}
	before := next.SealPolicy
	next.SealPolicy = p
	v := validator{c: &next}
	v.sealing()
	v.numbers()
	if err := errors.Join(v.errs...); err != nil {
		return err
	}
	if before != SealPreferred && p != SealPreferred {
		return fmt.Errorf("memberlist: the seal policy cannot go from %v to %v: first take all members to preferred", before, p)
	}
	r, _ := m.readinessByTable()
	if old := slices.DeleteFunc(r.OldSealing, func(name string) bool { return name == m.name }); p == SealRequired && len(old) > 0 {
		return fmt.Errorf("memberlist: the seal policy required would cut off %d of the members, such as %q: first take all members to preferred", len(old), old[0])
	}
	atomic.StoreUint32((*uint32)(&m.config.SealPolicy), uint32(p))
	m.driver.Wake() // the next timer step passes the new policy to the protocol
	return nil
}

// load reads Config.SealPolicy atomically, because SetSealPolicy may write it while the node runs.
func (p *SealPolicy) load() SealPolicy { return SealPolicy(atomic.LoadUint32((*uint32)(p))) }

// sealVersion returns the encryption version, 0 (padded) or 1, that this node sends when it does
// not use version 2. All receivers understand both.
func (c *Config) sealVersion() uint8 {
	if c.ProtocolVersion == 1 {
		return seal.Padded
	}
	return seal.Unpadded
}

// The build fails when the policies of package seal differ from the exported ones.
var _ [0]struct{} = [SealRequired - SealPolicy(seal.Required)]struct{}{}

// incoming returns the settings with which package envelope decrypts and verifies received
// messages.
func (c *Config) incoming() envelope.Incoming {
	if ring := c.Keyring.keys(); ring.Enabled() {
		return envelope.Incoming{Keys: ring, Policy: seal.Policy(c.sealPolicy()), Verify: c.GossipVerifyIncoming}
	}
	return envelope.Incoming{}
}

// outgoing returns the settings with which package envelope encrypts messages.
func (c *Config) outgoing() envelope.Outgoing {
	if ring := c.Keyring.keys(); ring.Enabled() {
		return envelope.Outgoing{Keys: ring, Encrypt: c.GossipVerifyOutgoing, Required: c.SealPolicy.load() >= SealRequired, Version: c.sealVersion()}
	}
	return envelope.Outgoing{}
}
