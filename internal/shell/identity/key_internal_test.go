package identity

import (
	"fmt"
	"strings"
	"testing"
)

func TestAdviceForAFileWithSeveralBlocks(t *testing.T) {
	for kinds, want := range map[string]string{
		"EC PRIVATE KEY,CERTIFICATE": "another algorithm",
		"CERTIFICATE,CERTIFICATE":    "only a certificate",
		"PRIVATE KEY,CERTIFICATE":    "restore the file",
		"DH PARAMETERS":              "restore the file",
	} {
		text := ""
		for kind := range strings.SplitSeq(kinds, ",") {
			text += fmt.Sprintf("  -----BEGIN %s-----\n  AAAA\n  -----END %[1]s-----\n", kind)
		}
		if _, err := ParseKey(text); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v, want %q", kinds, err, want)
		}
	}
}
