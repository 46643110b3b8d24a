package stream

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestOtherProtocolIsNamedByTwoBytes(t *testing.T) {
	for start, want := range map[string]string{"\x16\x03": "TLS", "GE": "HTTP", " ~": "HTTP", "G": "<nil>", "G\x7f": "<nil>"} {
		if err := otherProtocol(slices.Clip([]byte(start))); !strings.HasSuffix(fmt.Sprint(err), want) {
			t.Errorf("%q: %v, want %s", start, err, want)
		}
	}
}
