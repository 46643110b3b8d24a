package wire

import (
	"encoding/binary"
	"errors"

	"github.com/swimguard/memberlist/internal/sketch"
)

// Sync is one message of a delta sync, a push/pull in which two nodes exchange only the differences
// between their member lists. It is also used for a referral, in which a busy seed lets another
// member send the list. It is sent in PushPullHeader.Sync. Numbers are big-endian:
//
//	version[1] kind[1]                           the highest bit of kind is Sync.User
//	hello      members[4] view[8] ask[2] digest
//	equal
//	symbols    members[4] {sum[8] check[4] count[2]}...
//	more       ask[2]
//	give       rank[4]...
//	last
//	offer                                        in a join: the sender accepts a referral
//	referral   members[4]                        the answer to an offer
//
// Whole lists still travel if more than about a sixth of the members differ, with
// hashicorp/memberlist, and while a node with an identity lacks a member's key.
type Sync struct {
	Kind SyncKind

	// User, in a hello, says that user states are to be exchanged. In the answer it asks for the
	// dialer's user state, because the hello had only its Digest.
	User bool

	Members uint32        // how many members are alive or suspect at the sender
	View    uint64        // the hash of these members, from core.Core.ViewHash
	Ask     uint16        // how many symbols the dialer wants
	Digest  []byte        // hash of the dialer's user state, or empty
	Symbols sketch.Sketch // empty if the member lists differ too much
	// Ranks identifies the members whose states the dialer wants, by the upper 32 bits of their
	// ranks (hashes of their names), in ascending order.
	Ranks []uint32
}

// SyncKind says which message a Sync is. Zero means none.
type SyncKind uint8

const (
	SyncHello SyncKind = 1 + iota
	SyncEqual
	SyncSymbols
	SyncMore
	SyncGive
	SyncLast
	SyncOffer
	SyncReferral
)

const (
	// MaxSymbols is how many symbols or ranks one Sync can have, and MaxDigest the length of the
	// longest Digest.
	MaxSymbols = 4096
	MaxDigest  = 32

	syncVersion = 1
	syncUser    = 0x80
	symbolLen   = 8 + 4 + 2
	helloLen    = 4 + 8 + 2
)

var (
	// ErrSync means that a Sync is malformed or not allowed at this step of the exchange.
	ErrSync = errors.New("a message of the comparison is malformed, out of turn, or asks for too much")

	// ErrSyncVersion means that a Sync is empty, or of a version that this package does not know.
	ErrSyncVersion = errors.New("unknown version of the comparison")
)

// Append appends the encoded message.
func (m *Sync) Append(dst []byte) []byte {
	be := binary.BigEndian
	dst = append(dst, syncVersion, byte(m.Kind))
	if m.User {
		dst[len(dst)-1] |= syncUser
	}
	switch m.Kind {
	case SyncHello:
		dst = be.AppendUint64(be.AppendUint32(dst, m.Members), m.View)
		dst = append(be.AppendUint16(dst, m.Ask), m.Digest...)
	case SyncSymbols, SyncReferral:
		dst = be.AppendUint32(dst, m.Members)
		for _, s := range m.Symbols {
			dst = be.AppendUint16(be.AppendUint32(be.AppendUint64(dst, s.Sum), s.Check), uint16(s.Count))
		}
	case SyncMore:
		dst = be.AppendUint16(dst, m.Ask)
	case SyncGive:
		for _, rank := range m.Ranks {
			dst = be.AppendUint32(dst, rank)
		}
	}
	return dst
}

// Decode decodes all of b. Digest borrows from b.
func (m *Sync) Decode(b []byte) error {
	*m = (Sync{})
	if len(b) < 2 || b[0] != syncVersion {
		return ErrSyncVersion
	}
	m.Kind = SyncKind(b[1] &^ syncUser)
	m.User = b[1]&syncUser != 0
	b = b[2:]
	be := binary.BigEndian
	n := len(b)
	hasNoBody := m.Kind == SyncEqual || m.Kind == SyncLast || m.Kind == SyncOffer
	switch {
	case m.Kind == SyncHello && helloLen <= n && n <= helloLen+MaxDigest:
		m.Members = be.Uint32(b)
		m.View = be.Uint64(b[4:])
		m.Ask = be.Uint16(b[12:])
		m.Digest = b[helloLen:]
	case m.Kind == SyncSymbols && n%symbolLen == 4 && n/symbolLen <= MaxSymbols:
		m.Members = be.Uint32(b)
		m.Symbols = make(sketch.Sketch, n/symbolLen)
		for i := range m.Symbols {
			s := b[4+i*symbolLen:]
			m.Symbols[i] = sketch.Symbol{Sum: be.Uint64(s), Check: be.Uint32(s[8:]), Count: int16(be.Uint16(s[12:]))}
		}
	case m.Kind == SyncMore && n == 2:
		m.Ask = be.Uint16(b)
	case m.Kind == SyncGive && n%4 == 0 && n/4 <= MaxSymbols:
		m.Ranks = make([]uint32, n/4)
		for i := range m.Ranks {
			m.Ranks[i] = be.Uint32(b[4*i:])
			if i > 0 && m.Ranks[i] <= m.Ranks[i-1] {
				return ErrSync
			}
		}
	case m.Kind == SyncReferral && n == 4:
		m.Members = be.Uint32(b)
	case hasNoBody && n == 0:
	default:
		return ErrSync
	}
	return nil
}
