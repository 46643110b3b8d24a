package agent

import (
	"errors"
	"io/fs"
	"net"
)

// hostError marks an error that comes from the state of the host, so that DependsOnHost reports
// true for it.
type hostError struct{ error }

func (e hostError) Unwrap() error { return e.error }

// DependsOnHost reports whether an error of Load may go away without a change of the settings.
// While a host boots, its interfaces, name servers, mounts, secrets and groups may become available
// only after the agent has started.
func DependsOnHost(err error) bool {
	return errors.As(err, new(hostError)) || errors.As(err, new(*net.DNSError)) || errors.As(err, new(*fs.PathError)) ||
		errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) || errors.Is(err, errNoFiles)
}
