package stream

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/swimguard/memberlist/internal/reason"
)

// otherProtocol returns an error if a stream without a label begins like TLS or with text, which no message does.
// No key or label would make such a stream readable.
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
