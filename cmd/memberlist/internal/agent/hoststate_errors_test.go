package agent

import (
	"fmt"
	"io"
	"net"
	"os"
	"testing"
)

func TestWhichErrorsDependOnTheHost(t *testing.T) {
	for _, err := range []error{hostError{io.EOF}, new(net.DNSError), &os.PathError{Err: io.EOF}, os.ErrNotExist, os.ErrPermission, errNoFiles} {
		if !DependsOnHost(fmt.Errorf("-flag: %w", err)) {
			t.Errorf("%#v does not depend on the host", err)
		}
	}
	if DependsOnHost(io.EOF) {
		t.Error("any error depends on the host")
	}
}
