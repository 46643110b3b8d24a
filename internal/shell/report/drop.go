package report

import (
	"errors"
	"io"
	"net"
	"strings"
	"time"

	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/seal"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// A packet, record or stream that this node drops is counted under a reason, and logged with
// advice. internal/reason lists the reasons.

// Drop counts and logs a dropped packet, or a dropped message within one.
func (r *Reporter) Drop(from swim.Endpoint, why reason.Reason, err error) {
	r.Meter.ReportDropped(why)
	advice := why.Advice()
	if err == reason.ErrNotForUs {
		advice = NotForUsAdvice
	}
	r.Log.Write(logs.Dropped, from, why, err, advice)
}

// Refused counts and logs that this node has refused the record of the named member.
func (r *Reporter) Refused(why reason.Reason, name string, err error) {
	r.Meter.ReportDropped(why)
	r.Log.Write(logs.Refused, name, err, why)
	// Status does not blame the member for a wrong signature, because anyone can forge one.
	if _, ok := err.(reason.IdentityError); ok && why != reason.Signature {
		r.refused.Store(new(name))
		r.refusedAt.Store(time.Now().UnixNano())
	}
}

// StreamFailed counts and logs the failure of a stream that another node has opened.
func (r *Reporter) StreamFailed(conn net.Conn, err error) {
	if r.life.Closing() {
		return
	}
	r.Meter.ReportDropped(r.ReasonOf(err))
	text, advice := r.Explain(err)
	r.Log.Write(logs.StreamFailed, conn.RemoteAddr(), text, advice)
}

// Explain returns the text of an error and what to do about it, for a log line that has both.
func (r *Reporter) Explain(err error) (text, advice string) {
	for _, why := range reason.All() {
		// The text of an identity error already ends with its advice, because the caller of Join
		// and the other node see only the error.
		if errors.Is(err, reason.IdentityError(why)) {
			return strings.TrimSuffix(err.Error(), ". "+why.Advice()), why.Advice()
		}
	}
	switch {
	case errors.Is(err, reason.ErrNotForUs):
		return err.Error(), NotForUsAdvice
	case errors.Is(err, reason.ErrBusy):
		return err.Error(), "Send fewer messages at once, or look for a slow LocalState."
	case errors.Is(err, reason.ErrStateTooLarge):
		return err.Error(), "Let LocalState return less on all members."
	case errors.Is(err, reason.ErrLongTransfer):
		return err.Error(), "Raise TCPTimeout on all members, or send less."
	case errors.Is(err, reason.ErrLateAnswer):
		return err.Error(), "Look for a slow LocalState or a lack of CPU time, or raise TCPTimeout on all members."
	}
	return err.Error(), r.ReasonOf(err).Advice()
}

// ReasonOf returns the reason to count for a packet or stream that was dropped with err.
func (r *Reporter) ReasonOf(err error) reason.Reason {
	if refused, ok := errors.AsType[reason.IdentityError](err); ok {
		return reason.Reason(refused)
	}
	switch {
	case errors.Is(err, reason.ErrIdentity):
		return reason.OwnIdentity
	case errors.Is(err, wire.ErrSync):
		return reason.Comparison
	case errors.Is(err, reason.ErrLabelMismatch):
		return reason.Label
	case errors.Is(err, reason.ErrNotEncrypted):
		return reason.NotEncrypted
	case errors.Is(err, reason.ErrEncryptionNotConfigured):
		return reason.Encrypted
	case errors.Is(err, seal.ErrVersion): // an unencrypted packet usually gives this error
		return reason.SealVersion
	case errors.Is(err, reason.ErrSealPolicy):
		return reason.OldSealing
	case errors.Is(err, reason.ErrOtherStream):
		return reason.Replay
	case errors.As(err, new(seal.UnknownKeyError)):
		return reason.UnknownKey
	case errors.Is(err, reason.ErrDecrypt):
		return reason.Decrypt
	case errors.Is(err, io.ErrUnexpectedEOF):
		return reason.Truncated
	case errors.Is(err, reason.ErrMalformed):
		return reason.Malformed
	case errors.Is(err, reason.ErrOtherProtocol):
		return reason.OtherProtocol
	case errors.Is(err, reason.ErrOtherCluster):
		return reason.OtherCluster
	case r.settings.IsVersionError(err), errors.Is(err, reason.ErrRemoteVersion):
		return reason.Version
	}
	return reason.Stream
}

const NotForUsAdvice = "Look for a member that advertises this node's address, or had it until now, or has another label."

// SendFailed logs why a packet could not be sent.
func (r *Reporter) SendFailed(to swim.Endpoint, err error) {
	if !r.life.Closing() {
		r.Log.Write(logs.SendFailed, to, err, to.Name)
	}
}
