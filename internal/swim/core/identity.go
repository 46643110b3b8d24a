package core

import (
	"bytes"
	"time"

	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// With Params.Identity, members have keys of their own, and only the holder of a member's key can change
// its record. This file decides which records count. record_query.go asks a member when a record
// is in doubt, and identity_signing.go has this node's own record.
//
// The core has no cryptography. The shell checks each signature and certificate before a step, and passes
// on only those that are right. So each signature that the core sees fits the key in the same message.
//
// A malicious member can hide a crash by forging acks to indirect pings. Among up to IndirectChecks
// + 2 members that lasts as long as the attack, unless the connections for crash detection close,
// and the member cannot return at another address with its key. A replayed record of a forgotten
// member lists it until it fails again or a new process claims the name, and flap damping counts
// these failures.
//
// Without Require, a member that has no certificate can be removed if its clock is over 29 s ahead.
// If a member restarts with a clock behind its last start, replayed records and leave messages of
// its former process count until it refutes them. A member whose UDP is blocked cannot show a new
// key at its old address, unless the new certificate lasts longer.

// credential is a wire.Credential as this node rates it.
type credential struct {
	key     []byte // nil if there is none
	started uint32
	signed  bool
	until   int64 // when the certificate expires, in Unix seconds; 0 without one
}

func (c *Core) credentialOf(vsn []byte) (k credential) {
	if !c.p.Identity.On {
		return k
	}
	shown, _ := wire.CredentialOf(vsn)
	if c.p.Identity.Authority {
		k.until = shown.Until()
	}
	k.key = shown.Key
	k.started = shown.Started
	k.signed = shown.Signature != nil
	return k
}

func (k credential) sameKey(other credential) bool {
	return k.key != nil && bytes.Equal(k.key, other.key)
}

func (k credential) signedBy(key []byte) bool { return k.signed && bytes.Equal(k.key, key) }

// keyed reports whether m is another member whose key this node knows.
func (c *Core) keyed(m *member) bool {
	return m != c.self && c.credentialOf(extendedVersions(m)).key != nil
}

// KeyOf returns the key of a member, which may be gone, or nil. The caller must not modify it.
func (c *Core) KeyOf(name string) []byte {
	if m := c.table.Named(name); m != nil {
		return c.credentialOf(extendedVersions(m)).key
	}
	return nil
}

// Shown returns the credential of a member, or a zero one. The caller must not modify its bytes.
func (c *Core) Shown(name string) (shown wire.Credential) {
	if m := c.table.Named(name); m != nil {
		shown, _ = wire.CredentialOf(extendedVersions(m))
	}
	return shown
}

// FallsShort reports whether a member of the table lacks the key or the certificate that Require asks for.
func (c *Core) FallsShort(name string) bool {
	return c.p.Identity.On && c.credentialOf(extendedVersions(c.table.Named(name))).fallsShort(c.p.Identity)
}

func (k credential) fallsShort(id swim.IdentityPolicy) bool {
	lacksCertificate := id.Authority && k.until == 0
	return k.key == nil || lacksCertificate
}

// Compare tells the shell whether a signature is worth checking. known says that the record is about a member
// in the table. old says that the signature would change nothing: the table has a signed record with the
// same key and this incarnation or a higher one.
func (c *Core) Compare(a *wire.Alive) (known, old bool) {
	m := c.table.Find(a.Node)
	if m == nil {
		return false, false
	}
	have := c.credentialOf(extendedVersions(m))
	got := c.credentialOf(a.Vsn)
	if m == c.self && swim.AddrPort(a.Addr, a.Port) != m.Addr() {
		return true, false // conflictCheck.handleClaim needs the certificate
	}
	provenKey := have.signed && have.sameKey(got)
	later := a.Incarnation > m.Incarnation() || got.started > have.started
	return true, provenKey && !later
}

// Refusal returns why the credential in a record is not enough for a member. A key that this node knows
// already is always enough, so a member stays when its certificate expires.
func (c *Core) Refusal(now time.Time, a *wire.Alive) (why reason.Reason, refused bool) {
	got := c.credentialOf(a.Vsn)
	switch {
	case got.key != nil && bytes.Equal(got.key, c.KeyOf(string(a.Node))):
	case got.until > 0 && got.until < now.Unix():
		return reason.Expired, true
	case c.p.Identity.Require && got.fallsShort(c.p.Identity):
		return reason.NoIdentity, true
	}
	return 0, false
}

// accepts reports whether Refusal has no objection to a record, and traces a refusal. It traces nothing if the
// record only says that its member has a key. A dialer sends such records in a push/pull, and this node gets the
// key in a push/pull that it begins itself.
func (c *Core) accepts(now time.Time, a *wire.Alive) bool {
	why, refused := c.Refusal(now, a)
	if refused && (!wire.HasIdentity(a.Vsn) || c.credentialOf(a.Vsn).key != nil) {
		c.trace(swim.TraceEvent{Kind: swim.TraceIdentity, Node: string(a.Node), Reason: why})
	}
	return !refused
}

// recordDiff says how a received record differs from the one that the table has of its member.
type recordDiff struct {
	have    credential // in the table
	got     credential // in the received record
	sameKey bool       // both have a key, and it is the same
	newer   bool       // the received incarnation is higher
	moved   bool       // the received address is another one
}

// signedByKnownKey reports whether the received record is signed with the key in the table.
func (d *recordDiff) signedByKnownKey() bool { return d.sameKey && d.got.signed }

// provenKey reports whether the table has a signed record with the received key.
func (d *recordDiff) provenKey() bool { return d.sameKey && d.have.signed }

// isOld reports whether the table has a signed record that makes the received one needless.
func (d *recordDiff) isOld() bool {
	restartedElsewhere := d.moved && d.got.signed && d.got.started > d.have.started
	return d.provenKey() && !d.newer && !restartedElsewhere
}

// winsByCertificate reports whether the received record takes the name because its certificate
// lasts longer. That works even against a thief who answers with the former key.
func (d *recordDiff) winsByCertificate() bool {
	lastsLonger := d.got.until > d.have.until
	claimsKeyedName := d.moved && d.have.key != nil
	contests := d.newer || claimsKeyedName
	return lastsLonger && !d.provenKey() && contests
}

// screen applies the rules for keys to a record of m, which is another member. moved says that the record has
// another address than m. screen returns true if the caller must go on with the usual rules for an alive message.
func (c *Core) screen(now time.Time, m *member, a *wire.Alive, moved bool) bool {
	d := recordDiff{
		have:  c.credentialOf(extendedVersions(m)),
		got:   c.credentialOf(a.Vsn),
		newer: a.Incarnation > m.Incarnation(),
		moved: moved,
	}
	d.sameKey = d.have.sameKey(d.got)

	mayBeRestart := d.signedByKnownKey() && !d.newer && !moved
	if mayBeRestart && d.got.started > knownStart(m, d.have) {
		c.recordLaterStart(m, d.got.started)
	}

	switch {
	case d.isOld():
		return false
	case d.winsByCertificate():
		if c.accepts(now, a) {
			c.replace(now, m, a, a.Port)
		}
		return false
	case c.isOfFormerProcess(m, a, &d):
		// A liar may have driven the incarnation of a former process up, and recorded it. Or m's
		// clock was set back.
		if !moved && (d.newer || !d.have.signed) {
			c.hearsay(now, m, a)
		}
		return false
	case d.signedByKnownKey() && d.newer:
		return true
	case moved:
		return c.screenClaim(now, m, a, &d)
	case d.have.key == nil:
		return c.screenKeyless(now, m, a)
	}

	// m has a key, and the record proves nothing. If it says something new, m itself is asked.
	otherKey := d.got.key != nil && !d.sameKey
	differsFromUnsigned := !d.have.signed && !isAsIn(m, a)
	if d.newer || otherKey || differsFromUnsigned {
		c.hearsay(now, m, a)
	}
	return false
}

// isOfFormerProcess reports whether a record has m's key, but an earlier start than the latest one.
// A record with the address of the name's former owner does not count, unless that owner has left.
func (c *Core) isOfFormerProcess(m *member, a *wire.Alive, d *recordDiff) bool {
	if !d.sameKey || d.got.started >= c.latestStart(m, d.have) {
		return false
	}
	formerOwner := oldAddressCheckAt(m, swim.AddrPort(a.Addr, a.Port))
	return !d.moved || formerOwner == nil || formerOwner.left
}

// screenClaim is screen for a record from another address. Such a record is only a claim: the name
// moves when m is gone.
func (c *Core) screenClaim(now time.Time, m *member, a *wire.Alive, d *recordDiff) bool {
	if d.got.until < d.have.until {
		otherCertifiedKey := d.got.until > 0 && !d.sameKey
		if m.Gone() && otherCertifiedKey {
			c.trace(swim.TraceEvent{Kind: swim.TraceIdentity, Node: m.Name(), Reason: reason.ShorterCertificate})
		}
		return false
	}
	mayClaim := d.newer || d.got.key != nil || !c.p.Identity.Require
	return mayClaim && c.accepts(now, a)
}

// screenKeyless is screen for a record from m's address, if this node knows no key of m.
func (c *Core) screenKeyless(now time.Time, m *member, a *wire.Alive) bool {
	if m.Gone() {
		return c.accepts(now, a)
	}
	// Only m itself can show its first key. Otherwise a liar could lock m out with a key of its own.
	if wire.HasIdentity(a.Vsn) {
		a.Vsn = wire.Credential{}.Into(a.Vsn)
		c.queryRecord(now, m)
	}
	return true
}

// latestStart returns the start of m's process, or that of a later one with m's key which claims m's name. So recordings
// cannot refute for m while its successor waits.
func (c *Core) latestStart(m *member, have credential) uint32 {
	if cl := c.claims.of(m); cl != nil {
		if k := c.credentialOf(cl.alive.Vsn); k.signedBy(have.key) {
			return max(knownStart(m, have), k.started)
		}
	}
	return knownStart(m, have)
}

// recordLaterStart handles a new process of m whose incarnation is not above that of the former one. From now on replays of
// the former process do not count. An accusation makes the new one raise its incarnation.
func (c *Core) recordLaterStart(m *member, started uint32) {
	editHistory(m).laterStart = started
	if !m.Gone() {
		c.sendTo(m, appendSuspect(c.fx.Buf, m, c.p.Name))
	}
}

// knownStart returns the start of the newest process at m's address.
func knownStart(m *member, have credential) uint32 { return max(have.started, historyOf(m).laterStart) }

// outlasts reports whether this node's certificate wins against the one in a record with its name.
func (c *Core) outlasts(vsn []byte) bool {
	return c.p.Identity.Authority && c.signing.own.Until() > c.credentialOf(vsn).until
}

// isAsIn reports whether a record has the incarnation, metadata and versions that this node knows of m.
func isAsIn(m *member, a *wire.Alive) bool {
	return a.Incarnation == m.Incarnation() && bytes.Equal(a.Meta, m.Record().Meta) && bytes.HasPrefix(a.Vsn, m.Record().Vsn())
}

// observeKey is called before a record of m is stored. It reports a change of m's key, and forgets m's leave message.
func (c *Core) observeKey(m *member, vsn []byte) {
	if have := c.credentialOf(extendedVersions(m)); have.key != nil && !have.sameKey(c.credentialOf(vsn)) && m.State() != swim.Left {
		c.trace(swim.TraceEvent{Kind: swim.TraceNewKey, Node: m.Name()})
	}
	if signedOf(m) != nil || historyOf(m).laterStart != 0 {
		h := editHistory(m)
		h.signed, h.laterStart = nil, 0
	}
}

// supersedes reports whether a record is newer than m's. Incarnations under different keys cannot be compared.
func (c *Core) supersedes(a *wire.Alive, m *member) bool {
	if a.Incarnation > m.Incarnation() {
		return true
	}
	return c.keyed(m) && !c.credentialOf(extendedVersions(m)).sameKey(c.credentialOf(a.Vsn))
}

// needsNoClock reports whether a record may have an incarnation beyond the limit. A liar can take a member to the limit of
// the member's own clock, and nodes whose clocks are behind must still believe its refutations. The limit stays where
// the name can pass to a member without a key, because that member could not refute.
func (k credential) needsNoClock(id swim.IdentityPolicy) bool {
	certified := k.until > 0
	staysKeyed := k.key != nil && id.Require
	return certified || staysKeyed
}

// A clock before earliestClock has not been set, and says nothing about members that count in seconds. It believes their records
// up to unsetClockLead beyond its limit. This node's own incarnation keeps the limit, or correct clocks would refuse it later.
const (
	earliestClock  = 1_767_225_600 // 2026-01-01, before the first release
	unsetClockLead = 1 << 31
)

// recordInRange is reachable for a record. It names a refused member with a key, because a wrong clock is the likely cause:
// in earlier releases such a member starts at its Unix time, and its later processes continue from there.
func (c *Core) recordInRange(now time.Time, a *wire.Alive, room int64) bool {
	if wire.HasIdentity(a.Vsn) && now.Unix() < earliestClock && string(a.Node) != c.p.Name {
		room -= unsetClockLead
	}
	if wire.HasIdentity(a.Vsn) && incarnationsLeft(now, a.Incarnation) < room {
		c.trace(swim.TraceEvent{Kind: swim.TraceIdentity, Node: string(a.Node), Reason: reason.Incarnation})
		return false
	}
	return c.incarnationInRange(now, a.Incarnation, room)
}

// suspectedIncarnation returns the incarnation at which an accusation of m counts. Accusations are not signed, so
// they cannot raise the incarnation of a member with a key.
func (c *Core) suspectedIncarnation(m *member, incarnation uint32) uint32 {
	if c.keyed(m) {
		return min(incarnation, m.Incarnation())
	}
	return incarnation
}

// hasSigned reports whether the signature of a leave message is by m's key, and not from a former process.
func (c *Core) hasSigned(m *member, d *wire.Dead) bool {
	have := c.credentialOf(extendedVersions(m))
	got := d.Credential()
	return bytes.Equal(got.Key, have.key) && got.Started >= knownStart(m, have)
}

// signedLeave makes m left at once.
func (c *Core) signedLeave(now time.Time, m *member, d *wire.Dead) {
	if m.State() == swim.Left {
		return
	}
	editHistory(m).signed = &signed{leaveSig: bytes.Clone(d.Sig)}
	if m.Gone() {
		c.deadAgain(now, m, d.Incarnation, m.Name())
		return
	}
	c.endCrashCheck(m)
	c.table.SetIncarnation(m, d.Incarnation)
	c.acceptLeave(now, m)
	c.heal.Found(m.Name())
}

// Credentials returns the version bytes for each of the entries from EntriesToSend, or nil for a member without a key.
// It replaces this node's entry by the one that was signed last.
func (c *Core) Credentials(entries []swim.Entry) (versions [][]byte) {
	versions = make([][]byte, len(entries))
	for i, e := range entries {
		m := c.table.Named(e.Node.Name)
		if m == nil {
			continue // a tombstone
		}
		if c.credentialOf(extendedVersions(m)).key != nil {
			versions[i] = extendedVersions(m)
		}
		if m == c.self && !c.leaving {
			entries[i] = signedOf(m).entry
		}
	}
	return versions
}
