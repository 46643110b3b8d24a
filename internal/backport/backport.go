// Package backport provides two additions of Go 1.26, because this module requires only Go 1.25.
package backport

import "errors"

// New returns a pointer to a copy of value, like new(value) in Go 1.26.
func New[T any](value T) *T { return &value }

// AsType is errors.AsType.
func AsType[E error](err error) (found E, ok bool) {
	ok = errors.As(err, &found)
	return found, ok
}
