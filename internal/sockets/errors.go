package sockets

import (
	"errors"
	"io"
	"net"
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
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrClosedPipe) || errors.Is(err, syscall.EPIPE) || Reset(err)
}

// Reset reports whether a stream was reset: by the other end, by a firewall, or by this host.
func Reset(err error) bool {
	return errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.ECONNABORTED) || errors.Is(err, windowsReset) || errors.Is(err, windowsAborted)
}

// Refused reports whether a stream could not be opened because nothing listens.
func Refused(err error) bool {
	return errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, windowsRefused)
}

// PortClosed is Refused, but also believes what TypeDialError has read in a text. That is too weak to declare a member dead.
func PortClosed(err error) bool { return Refused(err) || errors.Is(err, errClosedPort) }

// FoundNobody reports whether a transport's dial has failed before anybody answered: the port is closed, or the
// host is silent or has no route. A dial may include a handshake, so any other error counts as an answer.
func FoundNobody(err error) bool {
	if errors.As(err, new(*reason.Error)) {
		return false
	}
	if op, ok := backport.AsType[*net.OpError](err); ok && op.Op == "dial" {
		return true
	}
	netErr, ok := backport.AsType[net.Error](err)
	timedOut := ok && netErr.Timeout()
	return timedOut || PortClosed(err) || errors.Is(err, errSilent)
}

var (
	errClosedPort = errors.New("the port is closed")
	errSilent     = errors.New("the host is silent")
)

// TypeDialError gives a type to the error of a program's own transport, if that has kept only the text of its cause.
// The transports of this library return typed errors, which it leaves as they are.
func TypeDialError(err error) error {
	if err == nil || errors.As(err, new(net.Error)) || errors.As(err, new(*reason.Error)) {
		return err
	}
	switch text := err.Error(); {
	case strings.Contains(text, "connection refused"), strings.Contains(text, "actively refused"):
		return reason.Tag(err, errClosedPort)
	case strings.Contains(text, "timeout"):
		return reason.Tag(err, errSilent)
	}
	return err
}
