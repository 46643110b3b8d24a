package stream

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/wire"
)

// otherProtocol returns an error if the first bytes of a stream without a label look like TLS or
// text. No message begins that way, so the cause is not a wrong key or label.
func otherProtocol(start []byte) error {
	isBinary := func(b byte) bool { return b < ' ' || b > '~' }
	var like string
	switch {
	case bytes.HasPrefix(start, []byte("\x16\x03")):
		like = "probably TLS"
	case len(start) >= 2 && !slices.ContainsFunc(start[:2], isBinary):
		like = "such as HTTP"
	default:
		return nil
	}
	return fmt.Errorf("received invalid msgType (%d): %w, %s", start[0], reason.ErrOtherProtocol, like)
}

// otherServers has the first bytes of the answers of other services. No message begins like one of
// them.
var otherServers = []struct{ start, name string }{
	{"HTTP/", "an HTTP server"},
	{"SSH-", "an SSH server"},
}

// readAnswerType is like ReadType, for the dialer. If a service in otherServers has answered, the
// error names it.
func (c *Conn) readAnswerType() (wire.Type, error) {
	if err := c.need(1); err != nil {
		return 0, err
	}
	for _, server := range otherServers {
		if c.buf[0] != server.start[0] {
			continue
		}
		if err := c.need(len(server.start)); err == nil && bytes.HasPrefix(c.buf, []byte(server.start)) {
			_, err := c.ReadType()
			return 0, &otherServerError{server.name, cmp.Or(err, reason.ErrMalformed)}
		}
	}
	return c.ReadType()
}

// otherServerError says that another service has answered. It wraps the error of reading that
// answer, but omits its text, which may wrongly blame the keys.
type otherServerError struct {
	name  string
	cause error
}

func (e *otherServerError) Error() string { return e.name + " has answered at this port" }

func (e *otherServerError) Unwrap() []error { return []error{e.cause, reason.ErrOtherProtocol} }
