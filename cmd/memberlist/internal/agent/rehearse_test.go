package agent

import (
	"fmt"
	"strings"
	"testing"
)

func TestPrintConfigFindsWhatTheStartWould(t *testing.T) {
	inFolderWith(t, map[string]string{"seeds": "a:x", "good": "a:1"})
	for args, want := range map[string]string{
		"-http 127.0.0.1:7980 -socket a.sock -join file:good": "[] <nil>",

		"-http 127.0.0.1:99999":               `[] -http "127.0.0.1:99999": "99999" is not a port`,
		"-serf-rpc 127.0.0.1:99999":           `[] -serf-rpc "127.0.0.1:99999": "99999" is not a port`,
		"-socket seeds":                       "[] -socket seeds: a file or a directory has this name",
		"-socket seeds/a.sock":                "seeds is no directory",
		"-socket none/a.sock":                 "[] -socket none/a.sock: ",
		"-socket " + strings.Repeat("a", 108): "the path of a socket has at most",
		"-identity none/id":                   "[] -identity: none/id is missing, and cannot be made",
		"-join file:seeds":                    `[-join: seeds, line 1: "a:x" is no address`,
		"-join file:seeds -join-once":         `[] -join: seeds, line 1: "a:x" is no address`,
	} {
		var warnings []string
		o, err := Load(strings.Fields("-print-config -bind 127.0.0.1 "+args), environment{}.lookup)
		if err == nil {
			warnings, err = o.Rehearse()
		}
		if got := fmt.Sprint(warnings, err); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %q in it", args, got, want)
		}
	}
}
