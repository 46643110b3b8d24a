// Package backport stands in for two additions of Go 1.26, because this module asks only for Go 1.25.
package backport

import "errors"

// New is new(value).
func New[T any](value T) *T { return &value }

// AsType is errors.AsType.
func AsType[E error](err error) (found E, ok bool) {
	ok = errors.As(err, &found)
	return found, ok
}
