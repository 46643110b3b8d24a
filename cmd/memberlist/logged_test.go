//go:build unix

package main

import (
	"strings"
	"testing"
)

func TestLogHasNoToken(t *testing.T) {
	for _, flags := range []string{"", "-json"} {
		a := startPiped(t, "agent -bind 127.0.0.1:0 -socket off -http 127.0.0.1:0 "+flags)
		if out := a.until("started", "-token-file"); strings.Contains(out, "#token") {
			t.Errorf("with the flags %q, the log has the token:\n%s", flags, out)
		}
	}
}

func TestLogHasPayloadsOnlyOnRequest(t *testing.T) {
	for name, tt := range map[string]struct{ flags, want string }{
		"default": {"", `deploy  "(payload hidden; -hide-payloads=false shows it)"`},
		"hidden":  {"-hide-payloads", "deploy\n"},
		"shown":   {"-hide-payloads=false", `deploy  "v42"`},
		"stdin":   {"-stdin", `deploy  "v42"`},
		"json":    {"-json", `"payload":"v42"`},
	} {
		t.Run(name, func(t *testing.T) {
			a := startPiped(t, "agent -bind 127.0.0.1:0 -name "+name+" "+tt.flags)
			a.until("started")
			(&cluster{t: t}).check("event deploy v42 -agent "+name, exitOK)
			if out := a.until("deploy"); !strings.Contains(out, tt.want) {
				t.Errorf("the agent prints %q, want %q in it", out, tt.want)
			}
		})
	}
}
