package wire

import (
	"encoding/binary"
	"net/netip"
	"slices"
)

// A member with an identity key appends its credential to the six version bytes of its record,
// where hashicorp/memberlist passes it on unchanged:
//
//	version bytes = versions[6] flags[1] [ key[32] started[4] [ signature[64] [ certificate[68] ] ] ]
//	certificate   = until[4] signature[64]        until is in Unix seconds; an authority signs
//	Dead.Sig      = key[32] started[4] signature[64]
//
// The flags say which parts follow. This file builds the bytes that are signed, but does no
// cryptography.
//
// An eighth version byte cannot hold further flags, because members refuse a credential of another
// length. A certificate never travels without the signature, because any member could otherwise use
// it for a name whose owner is down.
const (
	FlagIdentity    = 2 // the member has a key, and answers Ping.Ask
	flagKey         = 4
	flagSignature   = 8
	flagCertificate = 16
	flagsOfParts    = flagKey | flagSignature | flagCertificate

	// signedFlags are the flags that the signature covers: 1 for encryption version 2,
	// FlagIdentity, 32 for crash-detection connections, and FlagShort. It does not cover
	// flagsOfParts, because other nodes may remove parts.
	signedFlags = 1 | FlagIdentity | 32 | FlagShort

	flagsAt        = 6
	KeyLen         = 32
	holderLen      = KeyLen + 4 // the key and the start time
	SignatureLen   = 64
	CertificateLen = 4 + SignatureLen

	// MaxCredentialLen is how many bytes a Credential adds to the six version bytes.
	MaxCredentialLen = 1 + holderLen + SignatureLen + CertificateLen
)

// Credential is the identity data in a member's alive record. A part may be nil only if all later
// parts are nil too.
type Credential struct {
	Key         []byte
	Started     uint32 // start of the member's process, in Unix seconds; sent together with Key
	Signature   []byte // signs AliveStatement or LeaveStatement
	Certificate []byte
}

// HasIdentity reports whether the version bytes have FlagIdentity.
func HasIdentity(vsn []byte) bool { return len(vsn) > flagsAt && vsn[flagsAt]&FlagIdentity != 0 }

// CredentialOf returns the Credential in version bytes, and borrows from them. ok is false, and c
// is zero, if the flags do not fit the length.
func CredentialOf(vsn []byte) (c Credential, ok bool) {
	if len(vsn) <= flagsAt || vsn[flagsAt]&flagsOfParts == 0 {
		return c, true
	}
	parts := vsn[flagsAt] & flagsOfParts
	rest := vsn[flagsAt+1:]
	switch {
	case !HasIdentity(vsn):
	case parts == flagKey && len(rest) == holderLen,
		parts == flagKey|flagSignature && len(rest) == holderLen+SignatureLen,
		parts == flagsOfParts && len(rest) == holderLen+SignatureLen+CertificateLen:
		return cutCredential(rest), true
	}
	return c, false
}

// cutCredential splits b into the parts of a Credential. The caller must have checked the length of
// b.
func cutCredential(b []byte) Credential {
	c := Credential{Key: b[:KeyLen], Started: binary.BigEndian.Uint32(b[KeyLen:])}
	b = b[holderLen:]
	if len(b) > 0 {
		c.Signature = b[:SignatureLen]
	}
	if len(b) > SignatureLen {
		c.Certificate = b[SignatureLen:]
	}
	return c
}

// Credential returns the Credential in d.Sig, and borrows from it. The result is zero if Sig has a
// wrong length.
func (d *Dead) Credential() Credential {
	if len(d.Sig) != holderLen+SignatureLen {
		return Credential{}
	}
	return cutCredential(d.Sig)
}

// LeaveSig encodes c for Dead.Sig. It returns nil if c has no signature.
func (c Credential) LeaveSig() []byte {
	if c.Signature == nil {
		return nil
	}
	return append(binary.BigEndian.AppendUint32(slices.Clone(c.Key), c.Started), c.Signature...)
}

// Into returns a copy of the version bytes vsn with FlagIdentity set and c as their credential. vsn
// must have at least six bytes.
func (c Credential) Into(vsn []byte) []byte {
	into := make([]byte, flagsAt+1, flagsAt+1+holderLen+len(c.Signature)+len(c.Certificate))
	copy(into, vsn)
	into[flagsAt] = into[flagsAt]&^flagsOfParts | FlagIdentity
	for i, part := range [][]byte{c.Key, c.Signature, c.Certificate} {
		if part != nil {
			into[flagsAt] |= flagKey << i
			into = append(into, part...)
			if i == 0 {
				into = binary.BigEndian.AppendUint32(into, c.Started)
			}
		}
	}
	return into
}

// WithoutSignature returns the version bytes without their signature and certificate, but with the
// key. The result may be vsn itself.
func WithoutSignature(vsn []byte) []byte {
	if c, ok := CredentialOf(vsn); !ok || c.Signature != nil {
		return Credential{Key: c.Key, Started: c.Started}.Into(vsn)
	}
	return vsn
}

// ForNewMember returns the version bytes to send to a node that does not know the member yet. It
// drops a signature that has no certificate, because that node could learn nothing from it.
func ForNewMember(vsn []byte) []byte {
	if c, _ := CredentialOf(vsn); c.Signature != nil && c.Certificate == nil {
		return WithoutSignature(vsn)
	}
	return vsn
}

// Until returns when the certificate expires, in Unix seconds, or 0 if there is none.
func (c Credential) Until() int64 {
	if len(c.Certificate) < 4 {
		return 0
	}
	return int64(binary.BigEndian.Uint32(c.Certificate))
}

// AliveStatement returns the bytes that a member signs for its alive record. a.Vsn must have
// FlagIdentity. The bytes include the certificate in c, so that nobody can substitute an older one.
func AliveStatement(label []byte, a *Alive, c Credential) []byte {
	addr, _ := netip.AddrFromSlice(a.Addr)
	ip := addr.As16()
	b := binary.BigEndian.AppendUint32(statement("memberlist alive\x00", label, a.Node), a.Incarnation)
	b = binary.BigEndian.AppendUint16(append(b, ip[:]...), a.Port)
	b = append(appendCounted(b, a.Meta), a.Vsn[:flagsAt]...)
	return append(binary.BigEndian.AppendUint32(append(b, a.Vsn[flagsAt]&signedFlags), c.Started), c.Certificate...)
}

// LeaveStatement returns what a member signs when it leaves.
func LeaveStatement(label, name []byte, incarnation, started uint32) []byte {
	b := binary.BigEndian.AppendUint32(statement("memberlist left\x00", label, name), incarnation)
	return binary.BigEndian.AppendUint32(b, started)
}

// MemberStatement returns what an authority signs about a member.
func MemberStatement(label, name, key []byte, until uint32) []byte {
	return binary.BigEndian.AppendUint32(append(statement("memberlist member\x00", label, name), key...), until)
}

func statement(kind string, label, name []byte) []byte {
	b := append(make([]byte, 0, 256), kind...)
	return appendCounted(append(append(b, byte(len(label))), label...), name)
}

func appendCounted(dst, b []byte) []byte {
	return append(binary.BigEndian.AppendUint16(dst, uint16(len(b))), b...)
}
