package serfcli

import (
	"strings"
	"testing"
)

func TestTextOfMembersIsEscaped(t *testing.T) {
	t.Setenv("SERF_RPC_AUTH", "")
	const text = "a\n\x1b\x7f\u009b"
	const inJSON = `a\n\u001b\u007f\u009b`
	stats := replies{"stats": {"", fields{"tags": fields{"role": text}}}}
	for _, tc := range []struct {
		line   string
		script replies
		want   string
	}{
		{"info", stats, `role = a\n\x1b\x7f\u009b`},
		{"info -format=json", stats, inJSON},
		{"members -format=json", replies{"members-filtered": {"", fields{"Members": []fields{{"Name": text}}}}}, inJSON},
		{"query -format=json load", replies{"query": query("response a "+text, "done")}, inJSON},
		{"join a", replies{"join": {text, fields{}}}, "a\n" + `\x1b\x7f\u009b`},
	} {
		t.Setenv("SERF_RPC_ADDR", scriptedAgent(t, tc.script))
		var out strings.Builder
		Run(strings.Fields(tc.line), &out, &out, nil)
		if !strings.Contains(out.String(), tc.want) {
			t.Errorf("%s prints %q, want it to contain %q", tc.line, &out, tc.want)
		}
	}
}
