package memberlist

import (
	"errors"
	"io"
	"net"
	"strings"
	"time"

	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// A packet, record or stream that this node drops is counted under a reason, and logged with advice.
// internal/reason lists the reasons.

func (m *Memberlist) dropPacket(from swim.Endpoint, why reason.Reason, err error) {
	m.meter.ReportDropped(why)
	advice := why.Advice()
	if err == errNotForUs {
		advice = notForUsAdvice
	}
	m.log.Write(logs.Dropped, from, why, err, advice)
}

func (m *Memberlist) refused(why reason.Reason, name string, err error) {
	m.meter.ReportDropped(why)
	m.log.Write(logs.Refused, name, err, why)
	if _, ok := err.(identityError); ok && why != reason.Signature { // a wrong signature says nothing about the member
		m.identity.refused.Store(new(name))
		m.identity.refusedAt.Store(time.Now().UnixNano())
	}
}

func (m *Memberlist) streamFailed(conn net.Conn, err error) {
	if m.closing.Load() {
		return
	}
	m.meter.ReportDropped(dropReason(err))
	text, advice := explain(err)
	m.log.Write(logs.StreamFailed, conn.RemoteAddr(), text, advice)
}

// explain returns the text of an error and what to do about it, for a log line that has both.
func explain(err error) (text, advice string) {
	for _, r := range reason.All() {
		if errors.Is(err, identityError(r)) { // it ends with its advice, for the caller of Join and for the other node
			return strings.TrimSuffix(err.Error(), ". "+r.Advice()), r.Advice()
		}
	}
	if errors.Is(err, errNotForUs) {
		return err.Error(), notForUsAdvice
	}
	return err.Error(), dropReason(err).Advice()
}

// dropReason returns the reason to count for a packet or stream that was dropped with err.
func dropReason(err error) reason.Reason {
	if refused, ok := errors.AsType[identityError](err); ok {
		return reason.Reason(refused)
	}
	switch {
	case errors.Is(err, ErrIdentity):
		return reason.OwnIdentity
	case errors.Is(err, wire.ErrSync):
		return reason.Comparison
	case errors.Is(err, ErrLabelMismatch):
		return reason.Label
	case errors.Is(err, ErrNotEncrypted):
		return reason.NotEncrypted
	case errors.Is(err, ErrEncryptionNotConfigured):
		return reason.Encrypted
	case errors.Is(err, errSealVersion): // a packet in plaintext usually looks like this
		return reason.SealVersion
	case errors.Is(err, ErrSealPolicy):
		return reason.OldSealing
	case errors.Is(err, errOtherStream):
		return reason.Replay
	case errors.As(err, new(unknownKeyError)):
		return reason.UnknownKey
	case errors.Is(err, ErrDecrypt):
		return reason.Decrypt
	case errors.Is(err, io.ErrUnexpectedEOF):
		return reason.Truncated
	case errors.Is(err, ErrMalformed):
		return reason.Malformed
	case errors.Is(err, errOtherCluster):
		return reason.OtherCluster
	case errors.As(err, new(*VersionError)), errors.Is(err, errRemoteVersion):
		return reason.Version
	}
	return reason.Stream
}
