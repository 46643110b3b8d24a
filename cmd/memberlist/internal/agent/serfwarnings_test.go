package agent

import (
	"fmt"
	"strings"
	"testing"
)

func TestSerfWarnsOfAnExposedOrUnreadKey(t *testing.T) {
	const key = "MDEyMzQ1Njc4OWFiY2RlZg=="
	inFolderWith(t, map[string]string{
		"keys": `["` + key + `"]`, "auth.json": `{"rpc_auth": "sesame"}`, "d/a.json": `{}`, "d/key.conf": `{}`,
	})
	for args, want := range map[string]string{
		"": "",
		"-keyring-file keys -config-file auth.json":   "",
		"-encrypt " + key + " -config-file auth.json": "can read -encrypt in the list of processes",
		"-serf-rpc-key sesame":                        "can read -serf-rpc-key in the list of processes",
		"-keyring-file keys":                          "can read the keys through the RPC port",
		"-config-dir d":                               "key.conf is not read",
		"-config-dir d -config-file d/key.conf":       "",
	} {
		o, err := LoadAsSerf(strings.Fields(args), environment{}.lookup)
		if err != nil {
			t.Fatal(err)
		}
		got := ""
		o.warnOfMistakes(func(text string, _ ...any) { got += text }, "")
		if !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: warnings = %q, want %q in them (none if that is empty)", args, got, want)
		}
	}
}

func TestRPCKnowsWhetherKeysAreSaved(t *testing.T) {
	key := strings.Repeat("0a", 16)
	inFolderWith(t, map[string]string{"keys": key})
	withTerminals(t, func(t *testing.T, open openFunc) {
		for flags, want := range map[string]bool{"-key " + key: true, "-key-file keys": false} {
			if got := open(fmt.Sprint(want), flags).rpc.KeysAreNotSaved; got != want {
				t.Errorf("%s: KeysAreNotSaved = %v, want %v", flags, got, want)
			}
		}
	})
}
