package serfcli

import (
	"fmt"
	"strings"
	"testing"
)

func TestErrorsShowNoMisplacedKey(t *testing.T) {
	for _, key := range []string{"6f1d0c9a4b7e2f3a5c8d1e0b9a7f6c4d", "Zm9yIHRlc3RzIG9ubHksIG5ldmVyIGEgc2VjcmV0LjE="} {
		for _, form := range []string{"keys -list=%s", "keys -%s", "query -timeout %s x", "tags -set %s"} {
			words := strings.Fields(fmt.Sprintf(form, key))
			var printed strings.Builder
			status := Run(words, &printed, &printed, nil)
			if status == exitOK || strings.Contains(printed.String(), strings.TrimRight(key, "=")) {
				t.Errorf("serf %s: status %d and %q, want an error without the key", form, status, &printed)
			}
		}
	}
}

// The agent would take the part before a slash for a name, and its error would quote the rest.
func TestJoinRefusesAKey(t *testing.T) {
	var printed strings.Builder
	Run([]string{"join", "-rpc-addr", "127.0.0.1:0", "sqe/xldreIdvmSWWhcViYg=="}, &printed, &printed, nil)
	if want := "looks like a key"; !strings.Contains(printed.String(), want) {
		t.Errorf("serf join prints %q, want %q in it", &printed, want)
	}
}
