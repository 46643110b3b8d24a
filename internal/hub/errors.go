package hub

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"

	"github.com/swimguard/memberlist/internal/reason"
)

// Package tlstransport exports and describes these errors.
var (
	ErrCertificate    error = &reason.Error{Reason: reason.Certificate, Text: "this node refuses the other end's certificate"}
	ErrOwnCertificate error = &reason.Error{Reason: reason.OwnCertificate, Text: "the other end refuses this node's certificate"}
	ErrHandshake      error = &reason.Error{Reason: reason.Handshake, Text: "the handshake failed"}
)

// ErrAlert represents the TLS alert with which a dialer refuses this node's certificate. The alert
// gives no reason.
var ErrAlert = fmt.Errorf("%w: check its dates, authority and names; the log at the other end says which", ErrOwnCertificate)

// ErrCrowded says that a connection was refused or closed because a connection limit or the
// handshake rate limit was reached.
var ErrCrowded error = &reason.Error{Reason: reason.TooManyStreams, Text: "too many connections, in all or from that host; check who can reach the port"}

var (
	errQueueFull = errors.New("too many packets wait for the connection")
	errNoHello   = errors.New("the other end speaks another protocol")
)

// certResult says whether a node accepts a certificate, or why not. The values are part of the wire
// format.
type certResult uint8

const (
	accepted certResult = iota
	foreign
	expired
	misnamed
	wrongUsage
)

func (v certResult) String() string {
	switch v {
	case expired:
		return "it has expired or is not valid yet; renew it, and check both clocks"
	case misnamed:
		return "it is for another name; issue it for the name that Verify or ServerName expects"
	case wrongUsage:
		return "it is not for this use; issue it for both server and client authentication"
	}
	return "it is not trusted; have it signed by an authority that all members trust"
}

func certResultOf(err error) certResult {
	invalid, ok := errors.AsType[x509.CertificateInvalidError](err)
	switch {
	case ok && invalid.Reason == x509.Expired:
		return expired
	case ok && invalid.Reason == x509.IncompatibleUsage:
		return wrongUsage
	case errors.As(err, new(x509.HostnameError)):
		return misnamed
	}
	return foreign
}

// refusal is the error for a certificate that this node refuses. It matches ErrCertificate.
type refusal struct {
	result certResult
	cause  error
}

// Error truncates the cause, because the cause may quote a non-member's certificate.
func (r *refusal) Error() string {
	return fmt.Sprintf("%v: %v (%.200v)", ErrCertificate, r.result, r.cause)
}

func (r *refusal) Unwrap() []error { return []error{ErrCertificate, r.cause} }

// HandshakeError returns the error to report when err has ended a handshake or a hello.
func HandshakeError(err error) error {
	if r, ok := errors.AsType[*refusal](err); ok {
		return r
	}
	// Package tls has no type for the alerts that it receives.
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "remote error" && op.Err.Error() == "tls: bad certificate" {
		return ErrAlert
	}
	if errors.Is(err, ErrOwnCertificate) || errors.Is(err, ErrCrowded) {
		return err
	}
	if record, ok := errors.AsType[tls.RecordHeaderError](err); ok && string(record.RecordHeader[:]) == "HTTP/" {
		err = fmt.Errorf("an HTTP server has answered at this port (%w)", err)
	}
	return fmt.Errorf("%w: %w; check that a member with the same transport runs at the other end", ErrHandshake, err)
}
