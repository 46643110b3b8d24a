package wire

import (
	"encoding/binary"
	"net/netip"
	"slices"
)

// A member with a key of its own shows it behind its six version bytes, where v0.7.0 passes it on in gossip:
//
//	version bytes = six flags[1] [ key[32] started[4] [ signature[64] [ certificate[68] ] ] ]
//	certificate   = until[4] signature[64]        until is in Unix seconds; an authority signs
//	Dead.Sig      = key[32] started[4] signature[64]
//
// The flags say which parts follow. This file has the bytes that are signed, and no cryptography.
const (
	FlagIdentity    = 2 // the member has a key, and answers Ping.Ask
	flagKey         = 4
	flagSignature   = 8
	flagCertificate = 16
	flagsOfParts    = flagKey | flagSignature | flagCertificate

	// signedFlags are the flags that the signature covers: 1 for encryption version 2, 32 for wires, and
	// FlagShort. The flags of the parts are left out, because other nodes remove parts.
	signedFlags = 1 | FlagIdentity | 32 | FlagShort

	flagsAt        = 6
	KeyLen         = 32
	holderLen      = KeyLen + 4 // the key and the start
	SignatureLen   = 64
	CertificateLen = 4 + SignatureLen

	// MaxCredentialLen is how many bytes a Credential adds to the six version bytes.
	MaxCredentialLen = 1 + holderLen + SignatureLen + CertificateLen
)

// Credential is what an alive record shows of its member's key. Each part may be nil if those after it are.
type Credential struct {
	Key         []byte
	Started     uint32 // when the member's process began, in Unix seconds; it travels with Key
	Signature   []byte // of AliveStatement or LeaveStatement
	Certificate []byte
}

// HasIdentity reports whether the version bytes have FlagIdentity.
func HasIdentity(vsn []byte) bool { return len(vsn) > flagsAt && vsn[flagsAt]&FlagIdentity != 0 }

// CredentialOf returns the Credential in version bytes, and borrows from them. ok is false, and c is
// zero, if the flags do not fit the length.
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

// cutCredential splits b, which must end with a whole part.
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

// Credential returns what d.Sig holds, and borrows from it. It is zero if Sig has a wrong length.
func (d *Dead) Credential() Credential {
	if len(d.Sig) != holderLen+SignatureLen {
		return Credential{}
	}
	return cutCredential(d.Sig)
}

// LeaveSig returns c as the Sig of a Dead, or nil if c has no signature.
func (c Credential) LeaveSig() []byte {
	if c.Signature == nil {
		return nil
	}
	return append(binary.BigEndian.AppendUint32(slices.Clone(c.Key), c.Started), c.Signature...)
}

// Into returns new version bytes: those of vsn, which must have six at least, with FlagIdentity and c.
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

// WithoutSignature returns the version bytes with no more of their Credential than the key. They may be vsn itself.
func WithoutSignature(vsn []byte) []byte {
	if c, ok := CredentialOf(vsn); !ok || c.Signature != nil {
		return Credential{Key: c.Key, Started: c.Started}.Into(vsn)
	}
	return vsn
}

// ForNewMember returns the version bytes for a node that does not know the member. Without a certificate, the
// signature would prove nothing to that node.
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

// AliveStatement returns what a member signs about itself. a.Vsn must have FlagIdentity. The statement
// includes the certificate in c, so that nobody can put an older one in its place.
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
