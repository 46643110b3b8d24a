package memberlist

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync/atomic"

	"github.com/swimguard/memberlist/internal/swim"
)

// This file chooses the version of the encryption. The other parts of security are in:
//
//	key.go, keyring.go, keysource.go  the keys, and where they come from
//	readiness.go                      whether all members are ready for a change of keys
//	seal_v1.go                        versions 0 and 1, which v0.7.0 speaks too
//	seal_v2*.go, internal/seal        version 2, which refuses recordings
//	identity*.go                      the members' own keys and signatures
//
// These functions encrypt and decrypt:
//
//	packets   Memberlist.encodePacket in send.go   packetReader.decrypt in net.go
//	streams   frameReader.send in frame.go         frameReader.decrypt in frame.go

// SealPolicy says which versions of the encryption a node uses. Version 1 is that of v0.7.0. Version 2
// refuses recorded packets and streams, and its keys do not wear out. Both use the same keys.
//
// A new cluster can begin with SealRequired. A running cluster takes one step at a time, on all members,
// in either direction: SealPreferred works with each of the other two policies.
type SealPolicy uint32

const (
	// SealCompatible sends version 1, as v0.7.0 does, and accepts all versions.
	SealCompatible SealPolicy = iota

	// SealPreferred sends version 2 to members with SealPreferred or SealRequired, and accepts all
	// versions. It does not protect from recordings. Take the next step when [Readiness.OldSealing] is
	// empty.
	SealPreferred

	// SealRequired sends and accepts only version 2, except that it answers pings in older versions.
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

// sealPolicy returns the policy that is in force. A node that sends plaintext has SealCompatible.
func (c *Config) sealPolicy() SealPolicy {
	p := c.SealPolicy.load()
	if p == SealCompatible || !c.GossipVerifyOutgoing || !c.Keyring.enabled() {
		return SealCompatible
	}
	return min(p, SealRequired)
}

// sealingFor returns the version for a stream, or for a packet of the program.
func (m *Memberlist) sealingFor(to swim.Endpoint) swim.Sealing {
	switch m.config.sealPolicy() {
	case SealCompatible:
		return swim.SealOld
	case SealRequired:
		return swim.SealNew
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.swim.SealingFor(to)
}

// packetKey returns the key for a packet, or nil for plaintext, and whether to use version 2.
func (m *Memberlist) packetKey(d *swim.Datagram) (key *ringKey, version2 bool, err error) {
	conf := m.config
	switch {
	case d.Key != KeyID{}:
		if key = keyWithID(conf.Keyring.keys(), d.Key); key == nil {
			return nil, false, errKeyNotInRing
		}
	case conf.GossipVerifyOutgoing || d.Sealing == swim.SealNew:
		key = conf.Keyring.primary()
	}
	return key, key != nil && (d.Sealing == swim.SealNew || d.Sealing != swim.SealOld && conf.SealPolicy.load() >= SealRequired), nil
}

// SetSealPolicy changes Config.SealPolicy while the node runs. The other members learn of it by gossip.
// Meanwhile the program must not read that field, nor copy or print the Config.
//
// It fails, without a change, if p skips SealPreferred, or if Config.Validate would refuse p. It refuses
// the step to SealRequired while another member is in [Readiness.OldSealing], because that member
// would be cut off. It cannot check the step back to SealCompatible: first take all members to SealPreferred.
func (m *Memberlist) SetSealPolicy(p SealPolicy) error {
	m.policyChange.Lock()
	defer m.policyChange.Unlock()
	if m.closing.Load() {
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
	m.mu.Lock()
	defer m.mu.Unlock()
	m.wakeup.timer.Reset(0) // timerLoop hands the policy to the protocol, now or at the next deadline
	return nil
}

// cutOffBySealing returns the other members whose messages this node refuses, because it has SealRequired.
func (m *Memberlist) cutOffBySealing() (names []string) {
	if m.config.sealPolicy() != SealRequired {
		return nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for member := range m.swim.Members {
		if !member.Gone() && !member.Seal2() && member.Name != m.name {
			names = append(names, member.Name)
		}
	}
	return names
}

// load reads Config.SealPolicy in a running node, where SetSealPolicy may write it.
func (p *SealPolicy) load() SealPolicy { return SealPolicy(atomic.LoadUint32((*uint32)(p))) }

// seals reports whether this node encrypts the packets and frames that it sends.
func (m *Memberlist) seals() bool {
	return m.config.GossipVerifyOutgoing && m.config.Keyring.enabled()
}

// sealVersion returns which of the encryption versions 0 and 1 this node sends. Receivers
// understand both.
func (c *Config) sealVersion() uint8 {
	if c.ProtocolVersion == 1 {
		return sealPadded
	}
	return sealUnpadded
}
