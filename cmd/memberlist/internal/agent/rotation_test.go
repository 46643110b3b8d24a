//go:build unix

package agent

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/swimguard/memberlist/serf"
)

func TestRemovalOfAKeyCanBeRepeatedForAFileThatWasNotWritten(t *testing.T) {
	t.Chdir(t.TempDir())
	next := base64.StdEncoding.EncodeToString(bytes.Repeat([]byte{1}, 16))
	old := base64.StdEncoding.EncodeToString(bytes.Repeat([]byte{2}, 16))
	writeIn(t, ".", "keys", next+"\n"+old)
	os.MkdirAll("keys.compact/x", 0o700) // so not even root can replace the file
	withTerminals(t, func(t *testing.T, open openFunc) {
		a, remove := open("a", "-key-file keys"), `POST /v1/agent/keys {"action":"remove","key":"`+keyID(old)+`"}`
		a.answers(remove, 200, "Failed to write keyring file")
		os.RemoveAll("keys.compact")
		a.answers(remove, 200, "nothing was removed")
		if text, _ := os.ReadFile("keys"); strings.TrimSpace(string(text)) != next {
			t.Errorf("the file has %q", text)
		}
	})
}

func TestReloadOfKeysNamesAbsentMembers(t *testing.T) {
	old, next := strings.Repeat("0a", 16)+"\n", strings.Repeat("0b", 16)+"\n"
	t.Chdir(t.TempDir())
	writeIn(t, ".", "keys", old)
	withTerminals(t, func(t *testing.T, open openFunc) {
		a, b := open("a", "-key-file keys"), open("b", "-key-file keys -join 10.0.0.1")
		time.Sleep(time.Minute)
		b.answers("POST /v1/agent/leave {}", 200, "")
		time.Sleep(5 * time.Minute)
		writeIn(t, ".", "keys", old+next)
		a.hangUp <- syscall.SIGHUP
		a.shows("absent during a change of keys", "members=b")
	})
}

func TestKeysOfOtherMembersAreSorted(t *testing.T) {
	var all Keys
	listed := &serf.KeyResponse{Keys: map[string]int{}}
	for i := range 12 {
		listed.Keys[fmt.Sprintf("%032d", i)] = 1
	}
	all.addOthers(listed)
	if len(all.Keys) != 12 || !slices.IsSortedFunc(all.Keys, func(a, b KeyCount) int { return cmp.Compare(a.ID, b.ID) }) {
		t.Errorf("keys = %+v, want 12 sorted by ID", all.Keys)
	}
}
