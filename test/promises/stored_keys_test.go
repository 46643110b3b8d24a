package promises

import (
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"testing"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/serf"
)

// testKeys have 32, 24 and 16 bytes.
var testKeys = []string{
	base64.StdEncoding.EncodeToString([]byte("for tests only, never a secret.1")),
	base64.StdEncoding.EncodeToString([]byte("for tests only ???>>>..2")),
	base64.StdEncoding.EncodeToString([]byte("for tests only.3")),
}

func decodeKeys(t *testing.T, texts []string) (keys [][]byte) {
	for _, text := range texts {
		key, err := base64.StdEncoding.DecodeString(text)
		must(t, err)
		keys = append(keys, key)
	}
	if len(keys) == 0 {
		t.Fatal(contentFile, "has no key")
	}
	return keys
}

// writeKeyLines writes what users may write: comments, empty lines, spaces, CRLF, and each encoding.
func writeKeyLines(t *testing.T, _ *tree, dir string, c *content) {
	keys := decodeKeys(t, testKeys)
	c.Keys = testKeys
	writeFile(t, dir, "keys.txt", fmt.Sprintf("# These keys are for tests only.\n%s\n\n  %s\r\n# The oldest key:\n%s",
		testKeys[0], base64.RawURLEncoding.EncodeToString(keys[1]), hex.EncodeToString(keys[2])))
}

func openKeyLines(t *testing.T, tr *tree, dir string, c content) {
	openKeyFile(t, tr, dir, "keys.txt", c)
}

// writeRotatedKeys lets an agent rewrite a JSON list and a file of lines, as it does in a rotation.
func writeRotatedKeys(t *testing.T, release *tree, dir string, _ *content) {
	for name, text := range map[string]string{"rotated.json": `["` + testKeys[1] + `"]`, "rotated.txt": testKeys[1]} {
		writeFile(t, dir, name, text)
		a := release.start(t, dir, "a", "-key-file", name)
		for _, step := range [][2]string{{"install", testKeys[2]}, {"install", testKeys[0]}, {"use", testKeys[0]}} {
			a.call(t, "POST /v1/agent/keys", fmt.Sprintf(`{"action": %q, "key": %q}`, step[0], step[1]))
		}
		a.leave(t)
	}
}

func openRotatedKeys(t *testing.T, tr *tree, dir string, c content) {
	ring, err := serf.ReadKeyringFile(filepath.Join(dir, "rotated.json"))
	must(t, err)
	if got, want := ring.GetKeys(), decodeKeys(t, c.Keys); !slices.EqualFunc(got, want, slices.Equal) {
		t.Errorf("ReadKeyringFile finds the keys %q, want %q", got, want)
	}
	openKeyFile(t, tr, dir, "rotated.json", c)
	openKeyFile(t, tr, dir, "rotated.txt", c)
}

// openKeyFile joins an agent once under each key. The joining node has only that key and the
// primary one, so the agent must accept the former and answer with the latter.
func openKeyFile(t *testing.T, tr *tree, dir, name string, c content) {
	keys := decodeKeys(t, c.Keys)
	a := tr.start(t, dir, "a", "-key-file", name, "-meta", "plain")
	for i, key := range keys {
		ring, err := memberlist.NewKeyring(keys[:1], key)
		must(t, err)
		config := memberlist.DefaultLANConfig()
		config.Name, config.BindAddr, config.BindPort, config.AdvertisePort = fmt.Sprint("key", i), "127.0.0.1", 0, 0
		config.Keyring, config.TCPTimeout, config.LogOutput = ring, patience, io.Discard
		list, err := memberlist.Create(config)
		must(t, err)
		defer list.Shutdown()
		if _, err := list.Join([]string{a.addr}); err != nil {
			t.Errorf("%s: the agent lacks key %d, or does not encrypt with key 1: %v", name, i+1, err)
		}
	}
}
