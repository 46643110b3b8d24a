package wire

import (
	"errors"
	"fmt"
)

// Errors of decoding. Callers may compare them with ==, except ErrMalformed, which is
// always wrapped.
var (
	// ErrShort means that the input ended before the message did. A stream reader reads
	// more bytes and decodes again from the start of the message. For a packet the error
	// is final.
	ErrShort = errors.New("unexpected end of message")

	// ErrMalformed means that no further bytes can make the input valid.
	ErrMalformed = errors.New("malformed message")

	// ErrTooLarge means that decompressing would exceed the caller's limit.
	ErrTooLarge = errors.New("decompressed message exceeds the limit")

	// ErrLabelTruncated means that a packet ends within its label header.
	ErrLabelTruncated = errors.New("cannot decode label; packet has been truncated")

	// ErrLabelEmpty means that a label header announces an empty label. A node without
	// a label sends no label header.
	ErrLabelEmpty = errors.New("label header cannot be empty when present")

	// ErrCompoundLength means that a compound has no count byte.
	ErrCompoundLength = errors.New("missing compound length byte")

	// ErrCompoundTruncated means that a compound ends within its table of lengths.
	ErrCompoundTruncated = errors.New("truncated len slice")
)

// MalformedError says which message and field could not be decoded, and why.
// It wraps ErrMalformed.
type MalformedError struct {
	Message string // "ping", "node state", ...
	Field   string // field name or unknown key; empty when the message is no struct
	Reason  string
}

func (e *MalformedError) Error() string {
	if e.Field == "" {
		return fmt.Sprintf("malformed %s: %s", e.Message, e.Reason)
	}
	return fmt.Sprintf("malformed %s: field %q: %s", e.Message, e.Field, e.Reason)
}

func (e *MalformedError) Unwrap() error { return ErrMalformed }

// ChecksumError means that a packet was damaged on its way. It wraps ErrMalformed.
type ChecksumError struct {
	Computed  uint32 // checksum of the payload as it arrived
	Announced uint32 // checksum that the sender wrote
}

func (e *ChecksumError) Error() string {
	return fmt.Sprintf("invalid checksum: computed %08x, announced %08x", e.Computed, e.Announced)
}

func (e *ChecksumError) Unwrap() error { return ErrMalformed }
