package agent

import (
	"strings"
	"testing"
	"time"
)

// withSerfs runs agents that are called serf. They have no RPC and no handler of SIGUSR1, which lie outside virtual time.
func withSerfs(t *testing.T, test func(t *testing.T, open openFunc)) {
	withTerminalsOf(t, func(args []string, lookupEnv func(string) (string, bool)) (*Options, error) {
		o, err := LoadAsSerf(args, lookupEnv)
		if err == nil {
			o.rpc.addr, o.serf.telemetry.dump = "", false
		}
		return o, err
	}, test)
}

func TestSerfDoesNotComeBackToASeed(t *testing.T) {
	withSerfs(t, func(t *testing.T, open openFunc) {
		a := open("a", "")
		b := open("b", "-join "+firstAgent)
		if b.list.NumMembers() != 2 || a.list.NumMembers() != 2 {
			t.Fatalf("they have not joined:\n%s", b.text())
		}
		if b.list.Forget(firstAgent) {
			t.Error("b still has the address of its seed")
		}
	})
}

func TestSerfHidesQuickRestarts(t *testing.T) {
	withSerfs(t, func(t *testing.T, open openFunc) {
		if c := open("a", "").o.Config; c.RestartTolerance != 4*time.Second || c.FlapHold >= 0 {
			t.Errorf("RestartTolerance %v, FlapHold %v", c.RestartTolerance, c.FlapHold)
		}
	})
}

func TestSerfKeepsItsKeyOverAReload(t *testing.T) {
	t.Chdir(t.TempDir())
	settings := func(key, tag string) {
		writeIn(t, ".", "a.json", `{"encrypt_key": "`+strings.Repeat(key, 32)+`", "tags": {"v": "`+tag+`"}}`)
	}
	settings("0a", "1")
	withSerfs(t, func(t *testing.T, open openFunc) {
		a := open("a", "-config-file a.json")
		settings("0b", "2")
		a.answers("POST /v1/agent/reload", 200, "reloaded")
		a.shows("from the next start on")
		if key, tags := a.o.Config.Keyring.GetPrimaryKey(), a.node.LocalMember().Tags; key[0] != 0x0a || tags["v"] != "2" {
			t.Errorf("key %x, tags %v", key, tags)
		}
	})
}

func TestSerfRefusesToJoinNobody(t *testing.T) {
	inFolderWith(t, map[string]string{"blank": `{"start_join": [""]}`, "none": `{"start_join": []}`})
	for args, refused := range map[string]bool{
		"-join=": true, "-join=,": true, "-config-file blank": true, "-retry-join= -retry-max 1": true,
		"-join= -join a": false, "-config-file none": false, "-retry-join=": false,
	} {
		if _, err := LoadAsSerf(strings.Fields(args), environment{}.lookup); (err != nil) != refused {
			t.Errorf("%s: got %v", args, err)
		}
	}
}

func TestSerfLogsTheEndOfARetriedJoin(t *testing.T) {
	withSerfs(t, func(t *testing.T, open openFunc) {
		open("a", "")
		open("b", "-retry-join "+firstAgent).shows("agent: Join completed. Synced with 1 initial agents")
	})
}

func TestSerfStartsWithAnEmptyKeyAndWarns(t *testing.T) {
	inFolderWith(t, map[string]string{
		"empty": `{"encrypt_key": ""}`, "null": `{"encrypt_key": null}`, "ring": `{"keyring_file": ""}`, "rpc": `{"rpc_auth": ""}`,
	})
	for args, want := range map[string]string{
		"-config-file empty": "empty: encrypt_key is empty, so nothing is encrypted",
		"-config-file null":  "null: encrypt_key is empty, so nothing is encrypted",
		"-config-file ring":  "ring: keyring_file is empty, so nothing is encrypted",
		"-config-file rpc":   "rpc: rpc_auth is empty, so RPC clients need no key",
		"-encrypt=":          "the command line: encrypt_key is empty, so nothing is encrypted",
	} {
		withSerfs(t, func(t *testing.T, open openFunc) { open("a", args).shows(want) })
		if _, err := Load(strings.Fields(args), environment{}.lookup); err == nil {
			t.Errorf("%s is accepted under the name memberlist", args)
		}
	}
}

func TestSerfRefusesEmptyProtectionsThatTheOriginalLacks(t *testing.T) {
	inFolderWith(t, map[string]string{"empty": `{"encrypt_key": ""}`, "identity": `{"identity": ""}`})
	for file, env := range map[string]environment{"empty": {"MEMBERLIST_KEY": ""}, "identity": nil} {
		if _, err := LoadAsSerf([]string{"-config-file", file}, env.lookup); err == nil || !strings.Contains(err.Error(), "is empty") {
			t.Errorf("%s, %v: got %v", file, env, err)
		}
	}
}

func TestSerfRefusesAReloadThatEmptiesTheKey(t *testing.T) {
	inFolderWith(t, map[string]string{"a.json": `{"encrypt_key": "` + someKey + `", "keyring_file": ""}`})
	withSerfs(t, func(t *testing.T, open openFunc) {
		a := open("a", "-config-file a.json")
		writeIn(t, ".", "a.json", `{"encrypt_key": ""}`)
		a.answers("POST /v1/agent/reload", 409, "takes a restart")
		if strings.Contains(a.text(), "nothing is encrypted") {
			t.Errorf("a false warning:\n%s", a.text())
		}
	})
}
