package memberlist

import (
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/swimguard/memberlist/internal/seal"
	"github.com/swimguard/memberlist/internal/swim"
)

// This file chooses the version of the encryption. internal/seal has the format of version 2,
// replay.go receives its packets, and handshake.go has its streams.

// SealPolicy says which versions of the encryption a node uses. Version 1 is that of v0.7.0. Version 2
// refuses recorded packets and streams, and its keys do not wear out. Both use the same keys.
//
// A new cluster can begin with SealRequired. A running cluster takes one step at a time, on all members,
// in either direction: SealPreferred works with each of the other two policies.
type SealPolicy uint32

const (
	// SealCompatible sends what v0.7.0 sends, and accepts all versions.
	SealCompatible SealPolicy = iota

	// SealPreferred sends version 2 to members with SealPreferred or SealRequired, and accepts all versions. It
	// does not yet protect from recordings. Take the next step when [Readiness.OldSealing] is empty.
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
		return fmt.Errorf("%q is no seal policy: use compatible, preferred or required", text)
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

// sealer makes the headers of everything that this node sends in version 2.
type sealer struct {
	mu     sync.Mutex // leaf
	sender seal.Sender

	skew atomic.Int64 // seconds that tests add to the wall clock
}

func (m *Memberlist) sealTime() seal.Time {
	now := time.Now()
	return seal.Time{Unix: now.Unix() + m.sealer.skew.Load(), Uptime: int64(now.Sub(m.created) / time.Second)}
}

// beginSeal returns a new header, and prepares c for what follows it.
func (m *Memberlist) beginSeal(c *seal.Cipher, key *ringKey, scope *seal.Scope) seal.Header {
	now := m.sealTime()
	m.sealer.mu.Lock()
	h := m.sealer.sender.Next(now, &key.Key, scope.To != "")
	m.sealer.mu.Unlock()
	key.sealedNew.Add(1)
	c.Reset(&key.Key, &h, scope)
	return h
}

// sealedLately reports whether this node has made h within the last seal.ProofTime seconds.
func (m *Memberlist) sealedLately(now seal.Time, h *seal.Header) bool {
	m.sealer.mu.Lock()
	defer m.sealer.mu.Unlock()
	return m.sealer.sender.MadeLately(now, h)
}

// unknownKeyError is an ErrDecrypt that names the missing key.
type unknownKeyError KeyID

func (e unknownKeyError) Error() string {
	return fmt.Sprintf("%v: the sender uses key %v, which the receiver does not have", ErrDecrypt, KeyID(e))
}

func (e unknownKeyError) Unwrap() error { return ErrDecrypt }

var errNotForUs = fmt.Errorf("%w: the key is right, but the message was changed, or is for another name or label", ErrDecrypt)

const notForUsAdvice = "Look for a member that advertises this node's address, or had it until now, or has another label."
