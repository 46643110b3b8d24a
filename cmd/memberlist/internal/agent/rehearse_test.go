package agent

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

func TestPrintConfigFindsWhatTheStartWould(t *testing.T) {
	inFolderWith(t, map[string]string{"seeds": "a:x", "good": "a:1", "huge": "", "empty": "", "tags": "{}", "tags.base": "{", "d/key.yaml": "",
		"label": `{"label": "prod"}`, "blank": `{"label": ""}`})
	if err := os.Truncate("huge", maxSnapshot+1); err != nil {
		t.Fatal(err)
	}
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
		"-start-join file:missing":            "[] -start-join: ",
		"-snapshot huge":                      "[] -snapshot: huge is larger",
		"-http 127.0.0.1:7946":                "[] -bind and -http both have the port 7946",
		"-tags-file empty":                    "[empty is empty, so no saved tags are read] <nil>",
		"-tags-file tags":                     "[the configured tags may replace saved ones: tags.base",
		"-tag rpc_auth=x":                     "[a tag has the name of a setting",
		"-config label -config blank":         "[the agent has no label",
		"serf -config-dir d":                  "nothing is read of key.yaml] <nil>",
		"serf -rpc-addr 192.0.2.1:7373":       "every host that reaches the RPC port",
	} {
		var warnings []string
		args, asSerf := strings.CutPrefix(args, "serf ")
		o, err := load(strings.Fields("-print-config -bind 127.0.0.1 "+args), environment{}.lookup, asSerf)
		if err == nil {
			warnings, err = o.Rehearse()
		}
		if got := fmt.Sprint(warnings, err); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %q in it", args, got, want)
		}
	}
}
