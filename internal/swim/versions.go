package swim

import (
	"fmt"

	"github.com/swimguard/memberlist/internal/wire"
)

// A member announces six version bytes, which users see. Any further bytes are called the tail. Its
// first byte holds flags for what the member can do beyond the protocol of hashicorp/memberlist.
//
// hashicorp/memberlist forwards a tail in gossip, and loses it in push/pulls. This library does the
// same with a foreign tail (one that it does not understand), except that its push/pulls keep the
// KnownFlags. A tail with a wire.Credential is stored like a foreign tail.
//
// Package wire uses the flags 2 to 16 for credentials, so the byte is full. FlagChannel must stay
// out of signedFlags and defaultVersions in package wire, because all members must agree on these.
// Further flags go into the key Flags of an alive message. Members that do not know that key skip
// it and do not forward it, so a member must send its record itself, as it does for the channel. A
// further layer needs no flag, only a number like wire.LayerChannel.
const (
	VersionsLen = 6
	MaxTail     = 256

	FlagSeal2 = 1  // the member asks for encryption version 2
	FlagWires = 32 // the member accepts crash-detection connections
	// FlagShort announces two abilities for high churn. The member reads short records (compact
	// alive messages), and it runs extra push/pulls, which repair what gossip has missed.
	FlagShort   = wire.FlagShort
	FlagChannel = 128 // the member has opened a channel, and reads wire.TypeLayer

	KnownFlags = FlagSeal2 | FlagWires | FlagShort | FlagChannel
)

// tailOf returns the bytes after the six version bytes.
func tailOf(vsn []byte) []byte { return vsn[min(len(vsn), VersionsLen):] }

// FlagsOf returns the KnownFlags that are set in the tail of vsn.
func FlagsOf(vsn []byte) uint8 {
	if len(vsn) <= VersionsLen {
		return 0
	}
	return vsn[VersionsLen] & KnownFlags
}

// HasForeignTail reports whether vsn has a tail that a Record cannot hold. A Record holds only a
// tail of one byte with some of the KnownFlags.
func HasForeignTail(vsn []byte) bool {
	tail := tailOf(vsn)
	if len(tail) == 0 {
		return false
	}
	return len(tail) > 1 || tail[0] == 0 || tail[0] != FlagsOf(vsn)
}

func (r *Record) AcceptsWires() bool { return r.Flags&FlagWires != 0 }

func (r *Record) ReadsShort() bool { return r.Flags&FlagShort != 0 }

func (r *Record) HasChannel() bool { return r.Flags&FlagChannel != 0 }

// Seal2 reports whether the member has asked for encryption version 2.
func (r *Record) Seal2() bool { return r.Flags&FlagSeal2 != 0 }

// Versions is a buffer for the version bytes of one Record.
type Versions [VersionsLen + 1]byte

// Versions returns the version bytes of r with its flags. The result may point into room.
func (r *Record) Versions(room *Versions) []byte {
	if r.Flags == 0 {
		return r.Vsn()
	}
	copy(room[:], r.Vsn())
	room[VersionsLen] = r.Flags
	return room[:]
}

// BadVersions reports whether the lowest protocol version is 0 or above the highest, or the
// tail is too long.
func BadVersions(vsn []byte) bool {
	if len(vsn) < 3 {
		return false
	}
	lowest, highest := vsn[0], vsn[1]
	return lowest == 0 || lowest > highest || len(vsn) > VersionsLen+MaxTail
}

// Mismatch says that a node speaks a version that the other side does not understand. It
// has the same fields as memberlist.VersionError, which users see.
type Mismatch struct {
	Node     string
	Version  uint8
	Min, Max uint8 // what the other side understands
	Delegate bool  // Version is that of the Delegate
}

// String names the node, its version and the range that the other side understands.
func (m *Mismatch) String() string {
	kind := "protocol version"
	if m.Delegate {
		kind = "delegate protocol version"
	}
	return fmt.Sprintf("Node '%s' %s (%d) is incompatible: [%d, %d]", m.Node, kind, m.Version, m.Min, m.Max)
}

// Mismatch returns why this node and the one described by r cannot understand each other,
// or nil if each speaks a version that the other understands.
func (p *Params) Mismatch(r *wire.NodeState) *Mismatch {
	if len(r.Vsn) < 6 {
		return &Mismatch{Node: string(r.Name), Min: OldestProtocol, Max: NewestProtocol}
	}
	pMin := r.Vsn[0]
	pMax := r.Vsn[1]
	pCur := r.Vsn[2]
	dMin := r.Vsn[3]
	dMax := r.Vsn[4]
	dCur := r.Vsn[5]
	switch {
	case pCur < OldestProtocol || pCur > NewestProtocol:
		return &Mismatch{Node: string(r.Name), Version: pCur, Min: OldestProtocol, Max: NewestProtocol}
	case p.ProtocolVersion < pMin || p.ProtocolVersion > pMax:
		return &Mismatch{Node: p.Name, Version: p.ProtocolVersion, Min: pMin, Max: pMax}
	case dCur < p.DelegateMin || dCur > p.DelegateMax:
		return &Mismatch{Node: string(r.Name), Delegate: true, Version: dCur, Min: p.DelegateMin, Max: p.DelegateMax}
	case p.DelegateVersion < dMin || p.DelegateVersion > dMax:
		return &Mismatch{Node: p.Name, Delegate: true, Version: p.DelegateVersion, Min: dMin, Max: dMax}
	}
	return nil
}
