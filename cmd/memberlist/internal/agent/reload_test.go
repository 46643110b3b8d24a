//go:build unix

package agent

import (
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/swimguard/memberlist/serf"
)

func TestUnchangedKeyFileUndoesNoRotation(t *testing.T) {
	t.Chdir(t.TempDir())
	old, next := strings.Repeat("0a", 16), strings.Repeat("0b", 16)
	writeIn(t, ".", "keys", old)
	os.MkdirAll("keys.compact/x", 0o700) // so not even root can replace the file
	withTerminals(t, func(t *testing.T, open openFunc) {
		a := open("a", "-key-file keys")
		a.answers(`POST /v1/agent/keys {"action":"install","key":"`+next+`"}`, 200, "Failed to write keyring file")
		a.answers(`POST /v1/agent/keys {"action":"list"}`, 200, "change no key yet")
		a.answers(`POST /v1/agent/keys {"action":"use","key":"`+next+`"}`, StatusRefused, "a cannot save its keys")
		a.answers(`POST /v1/agent/keys {"action":"use","force":true,"key":"`+next+`"}`, 200, "Failed to write keyring file")
		reload := func(want byte) {
			a.hangUp <- syscall.SIGHUP
			a.text()
			if a.o.Config.Keyring.GetPrimaryKey()[0] != want {
				t.Errorf("after SIGHUP the key is %x, want %02x…", a.o.Config.Keyring.GetPrimaryKey(), want)
			}
		}
		reload(0x0b)
		os.Chtimes("keys", time.Now(), time.Now()) // the operator has put the old file back
		reload(0x0a)
	})
}

func TestKeyThatIsRemovedDuringAReloadStaysRemoved(t *testing.T) {
	t.Chdir(t.TempDir())
	writeIn(t, ".", "keys", strings.Repeat("0a", 16))
	withTerminals(t, func(t *testing.T, open openFunc) {
		a, key := open("a", "-key-file keys"), strings.Repeat("0b", 16)
		a.answers(`POST /v1/agent/keys {"action":"install","key":"`+key+`"}`, 200, "")
		a.tags.lock <- struct{}{} // the reload waits, as it does while new tags spread
		a.hangUp <- syscall.SIGHUP
		a.shows()
		a.answers(`POST /v1/agent/keys {"action":"remove","key":"`+key+`"}`, 200, "")
		<-a.tags.lock
		a.shows()
		if len(a.o.Config.Keyring.GetKeys()) != 1 {
			t.Error("the key is back")
		}
	})
}

func TestAgentWarnsOfSecretsThatDoNotProtect(t *testing.T) {
	t.Chdir(t.TempDir())
	writeIn(t, ".", "rpc", "leaked")
	writeIn(t, ".", "token", "leaked")
	os.Chmod(writeIn(t, ".", "keys", strings.Repeat("0a", 16)), 0o644)
	withTerminals(t, func(t *testing.T, open openFunc) {
		a := open("a", "-key-file keys -token-file token -serf-rpc-key-file rpc")
		a.token = "leaked" // as with -http
		a.hangUp <- syscall.SIGHUP
		if strings.Count(a.text(), "WARN") != 1 {
			t.Errorf("want one warning, about a secret that is open to all users:\n%s", a.text())
		}
		a.shows("open to all users", "file=keys")
		writeIn(t, ".", "rpc", "new")
		writeIn(t, ".", "token", "new")
		a.hangUp <- syscall.SIGHUP
		a.shows("takes a restart", "setting=serf-rpc-key", "takes a restart", "setting=token-file")
	})
}

func TestReloadTakesOnlySafeStepsOfTheSealPolicy(t *testing.T) {
	t.Chdir(t.TempDir())
	writeIn(t, ".", "keys", strings.Repeat("0a", 16))
	writeIn(t, ".", "a.json", `{}`)
	if _, err := Load([]string{"-seal", "preferred"}, environment{}.lookup); err == nil || !strings.Contains(err.Error(), "needs -key-file") {
		t.Errorf("-seal without a key: %v", err)
	}
	withTerminals(t, func(t *testing.T, open openFunc) {
		a := open("a", "-key-file keys -config a.json")
		open("b", "-key-file keys -join "+firstAgent).shows("joined    a")
		set := func(policy, want string, logged ...string) {
			t.Helper()
			writeIn(t, ".", "a.json", `{"seal": "`+policy+`"}`)
			a.hangUp <- syscall.SIGHUP
			a.shows(logged...)
			a.answers("POST /v1/agent/keys", 200, `"policy":"`+want+`"`)
		}
		set("required", "compatible", "cannot go from compatible to required")
		set("preferred", "preferred")
		set("required", "preferred", "would cut off 1 of the members")
		set("sealed", "preferred", "is not a seal policy")
		set(`compatible", "tag": "k=`+strings.Repeat("v", 512), "preferred", "the tags take")
		a.answers("GET /v1/agent/info", 200, `"reload_error":"a.json: -tag: `)
		set("compatible", "compatible", "reloaded")
		if a.reloads.failure.Load() != nil {
			t.Error("the agent still reports the failed reload")
		}
	})
}

// The subcommand keys tells the operator to append a key to the key file, or to put the key first.
// Such an edit must still work after the agent has rewritten the file.
func TestKeyFileKeepsItsForm(t *testing.T) {
	old, next, third := strings.Repeat("0a", 16), strings.Repeat("0b", 16), strings.Repeat("0c", 16)
	t.Chdir(t.TempDir())
	writeIn(t, ".", "lines", old)
	writeIn(t, ".", "list", `["`+old+`"]`)
	withTerminals(t, func(t *testing.T, open openFunc) {
		a := open("a", "-key-file lines")
		open("b", "-key-file list -join "+firstAgent).shows("joined    a")
		writeIn(t, ".", "lines", "mistyped")
		a.answers(`POST /v1/agent/keys {"action":"install","key":"`+next+`"}`, 200, "")
		if ring, err := serf.ReadKeyringFile("list"); err != nil || len(ring.GetKeys()) != 2 {
			t.Errorf("the JSON list has become %v, %v", ring, err)
		}
		text, _ := os.ReadFile("lines")
		writeIn(t, ".", "lines", string(text)+third+"\n")
		a.hangUp <- syscall.SIGHUP
		if log := a.text(); len(a.o.Config.Keyring.GetKeys()) != 3 {
			t.Errorf("the appended key is missing:\n%s", log)
		}
	})
}

func TestReloadWarnsOfASkippedStepOfARotation(t *testing.T) {
	old, next := strings.Repeat("0a", 16)+"\n", strings.Repeat("0b", 16)+"\n"
	t.Chdir(t.TempDir())
	writeIn(t, ".", "keys", old)
	withTerminals(t, func(t *testing.T, open openFunc) {
		a := open("a", "-key-file keys")
		for i, keys := range []string{old + next, next + old, next, old} {
			writeIn(t, ".", "keys", keys)
			a.hangUp <- syscall.SIGHUP
			if warned := strings.Contains(a.text(), "skips a step"); warned != (i == 3) {
				t.Errorf("after change %d:\n%s", i, a.text())
			}
		}
	})
}

func TestAgentDoesNotPretendToRefusePlaintext(t *testing.T) {
	t.Chdir(t.TempDir())
	writeIn(t, ".", "keys", strings.Repeat("0a", 16))
	writeIn(t, ".", "a.json", `{"plaintext": "send"}`)
	withTerminals(t, func(t *testing.T, open openFunc) {
		a := open("a", "-key-file keys -config a.json")
		a.hangUp <- syscall.SIGHUP
		a.shows("a stranger can join")
		a.answers("GET /v1/agent/info", 200, `"encrypted":false`)
		writeIn(t, ".", "a.json", `{"plaintext": "refuse"}`)
		a.hangUp <- syscall.SIGHUP
		a.shows("reloading has failed", "-plaintext")
	})
}

func TestLockedAgentKeepsANewKeyFromAThief(t *testing.T) {
	old, next, thiefs := strings.Repeat("0a", 16)+"\n", strings.Repeat("0b", 16), strings.Repeat("0c", 16)
	t.Chdir(t.TempDir())
	for _, name := range []string{"thief", "locked", "late"} {
		writeIn(t, ".", name, old)
	}
	writeIn(t, ".", "late.json", `{}`)
	withTerminals(t, func(t *testing.T, open openFunc) {
		thief := open("thief", "-key-file thief")
		locked, late := open("locked", "-key-file locked -lock-keys -join "+firstAgent), open("late", "-key-file late -config late.json -join "+firstAgent)
		time.Sleep(5 * time.Second)
		writeIn(t, ".", "locked", old+next)
		locked.hangUp <- syscall.SIGHUP
		locked.shows("reloaded")
		writeIn(t, ".", "late", old+next)
		writeIn(t, ".", "late.json", `{"lock-keys": true}`)
		late.hangUp <- syscall.SIGHUP
		late.shows("reloading has failed", "-lock-keys")

		if listed, _ := thief.node.KeyManager().ListKeys(); len(listed.Keys) != 1 || listed.NumErr != 1 {
			t.Errorf("the thief gets %+v", listed)
		}
		thief.answers(`POST /v1/agent/keys {"action":"install","key":"`+thiefs+`"}`, 200, `"locked":"the member that asks is not among`)
		locked.answers(`POST /v1/agent/keys {"action":"install","key":"`+next+`"}`, 409, "-lock-keys")
		locked.answers("POST /v1/agent/keys", 200, ": append it to the key files")
	})
}

func TestFailedReloadLogsNoMisplacedKey(t *testing.T) {
	inFolderWith(t, map[string]string{"a.json": `{}`})
	withTerminals(t, func(t *testing.T, open openFunc) {
		a := open("a", "-config a.json")
		writeIn(t, ".", "a.json", `{"`+strings.Repeat("0a", 16)+`": "key"}`)
		a.hangUp <- os.Interrupt
		a.shows("reloading has failed", `unknown key \"(hidden)\"`)
	})
}
