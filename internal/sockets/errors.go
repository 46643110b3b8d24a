package sockets

import (
	"errors"
	"io"
	"net"
	"slices"
	"strings"
	"syscall"

	"github.com/swimguard/memberlist/internal/backport"
	"github.com/swimguard/memberlist/internal/reason"
)

// Windows has other numbers for these errors than package syscall. No other system uses them.
const (
	windowsAborted = syscall.Errno(10053)
	windowsReset   = syscall.Errno(10054)
	windowsRefused = syscall.Errno(10061)
)

// ClosedByPeer reports whether a stream was closed or reset.
func ClosedByPeer(err error) bool {
	closed := errors.Is(err, io.EOF) || errors.Is(err, io.ErrClosedPipe) || errors.Is(err, syscall.EPIPE)
	return closed || Reset(err)
}

// Reset reports whether a stream was reset: by the other end, by a firewall, or by this host.
func Reset(err error) bool {
	onUnix := errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.ECONNABORTED)
	return onUnix || errors.Is(err, windowsReset) || errors.Is(err, windowsAborted)
}

// Refused reports whether a stream could not be opened because nothing listens.
func Refused(err error) bool {
	return errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, windowsRefused)
}

// PortClosed is Refused, but also believes what TypeDialError has read in a text. That is too weak to declare a member dead.
func PortClosed(err error) bool { return Refused(err) || errors.Is(err, errClosedPort) }

// FoundNobody reports whether a transport's dial has failed before it had a connection, for
// whatever cause. The dial of a program's own transport may include a handshake, so an error that
// does not show which step has failed counts as an answer.
func FoundNobody(err error) bool {
	if errors.As(err, new(*reason.Error)) || errors.Is(err, ErrAccepted) {
		return false
	}
	if op, ok := backport.AsType[*net.OpError](err); ok && slices.Contains(connectOps, op.Op) {
		return true
	}
	netErr, ok := backport.AsType[net.Error](err)
	timedOut := ok && netErr.Timeout()
	noRoute := errors.Is(err, syscall.ENETUNREACH) || errors.Is(err, syscall.EHOSTUNREACH)
	unreachable := timedOut || noRoute
	return unreachable || PortClosed(err) || errors.Is(err, errNotConnected)
}

// connectOps are the values of net.OpError.Op for opening a connection: directly, through SOCKS,
// and through an HTTP proxy. Unlike the causes, they are the same on all systems.
var connectOps = []string{"dial", "socks connect", "proxyconnect"}

// NotConnected makes FoundNobody true for the error of a dialer that only opens a connection.
func NotConnected(err error) error {
	if FoundNobody(err) {
		return err // callers may assert its type
	}
	return reason.Tag(err, errNotConnected)
}

// ErrAccepted matches the timeout of a dial whose connection was accepted, and then got no answer.
var ErrAccepted = errors.New("has accepted the connection, but does not answer")

var (
	errClosedPort   = errors.New("the port is closed")
	errNotConnected = errors.New("no connection was opened")
)

// TypeDialError gives a type to the error of a program's own transport or dialer, if that has kept only the text of its
// cause, as a SOCKS proxy does. The transports of this library return typed errors, which need no such help.
func TypeDialError(err error) error {
	cause := err
	for errors.Unwrap(cause) != nil {
		cause = errors.Unwrap(cause)
	}
	if _, isTyped := cause.(net.Error); cause == nil || isTyped || errors.As(err, new(*reason.Error)) {
		return err
	}
	says := func(text string) bool { return strings.Contains(cause.Error(), text) }
	namesConnect := slices.ContainsFunc(connectOps, func(op string) bool { return says(op + " tcp") })
	switch {
	case says("connection refused"), says("actively refused"):
		return reason.Tag(err, errClosedPort)
	case namesConnect, says("timeout"), says("timed out"), says("unreachable"), says("no route to"):
		return reason.Tag(err, errNotConnected)
	}
	return err
}
