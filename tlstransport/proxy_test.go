package tlstransport

import (
	"context"
	"errors"
	"io"
	"net"
	"testing"

	"github.com/swimguard/memberlist/internal/sockets"
)

func TestAnyErrorOfDialHasFoundNobody(t *testing.T) {
	for _, cause := range []error{io.EOF, errors.New("502 Bad Gateway")} {
		var transport Transport
		transport.conf.Dial = func(context.Context, string, string) (net.Conn, error) { return nil, cause }
		_, err := transport.dial(t.Context(), "127.0.0.1:7946", nil)
		if !sockets.FoundNobody(err) {
			t.Errorf("%v counts as an answer", err)
		}
		if !errors.Is(err, cause) || err.Error() != cause.Error() {
			t.Errorf("got %v, want %v", err, cause)
		}
	}
}
