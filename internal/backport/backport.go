// Package backport is imported only by the quictransport of commit 3b943b42, which must compile with
// today's library. Delete it after the next release.
package backport

import "errors"

// AsType is errors.AsType.
func AsType[E error](err error) (E, bool) { return errors.AsType[E](err) }
