//go:build !unix

package agent

import (
	"errors"
	"io"
)

func dialSyslog(int, string) (io.WriteCloser, error) { return nil, errors.ErrUnsupported }
