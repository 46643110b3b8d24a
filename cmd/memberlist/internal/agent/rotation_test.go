//go:build unix

package agent

import (
	"bytes"
	"encoding/base64"
	"os"
	"strings"
	"testing"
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
