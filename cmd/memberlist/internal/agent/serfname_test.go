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
