package agent

import (
	"errors"
	"io/fs"
	"net"
)

// hostError marks an error for DependsOnHost.
type hostError struct{ error }

func (e hostError) Unwrap() error { return e.error }

// DependsOnHost reports whether an error of Load may go away without a change of the settings. While a
// host boots, its interfaces, name servers, mounts, secrets and groups can come later than the agent.
func DependsOnHost(err error) bool {
	return errors.As(err, new(hostError)) || errors.As(err, new(*net.DNSError)) || errors.As(err, new(*fs.PathError)) ||
		errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) || errors.Is(err, errNoFiles)
}
