package hub

import (
	"crypto/tls"
	"errors"
	"strings"
	"testing"
)

func TestHandshakeErrorNamesAnHTTPServer(t *testing.T) {
	for start, want := range map[string]bool{"HTTP/": true, "GET /": false} {
		err := HandshakeError(tls.RecordHeaderError{RecordHeader: [5]byte([]byte(start))})
		if !errors.Is(err, ErrHandshake) || strings.Contains(err.Error(), "HTTP server") != want {
			t.Errorf("%q: %v", start, err)
		}
	}
}
