package keyfile

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestParseKey(t *testing.T) {
	key := func(n int) []byte { // a key whose two base64 alphabets give different text
		b := make([]byte, n)
		for i := range b {
			b[i] = byte(255 - 3*i)
		}
		return b
	}
	for _, n := range []int{16, 24, 32} {
		for form, text := range map[string]string{
			"hex":         hex.EncodeToString(key(n)),
			"upper hex":   strings.ToUpper(hex.EncodeToString(key(n))),
			"base64":      base64.StdEncoding.EncodeToString(key(n)),
			"raw base64":  base64.RawStdEncoding.EncodeToString(key(n)),
			"url base64":  base64.URLEncoding.EncodeToString(key(n)),
			"white space": " " + hex.EncodeToString(key(n)) + "\r\n",
		} {
			got, err := ParseKey(text)
			if err != nil || !bytes.Equal(got, key(n)) {
				t.Errorf("%d bytes as %s: got %x, %v", n, form, got, err)
			}
		}
	}
	for _, bad := range []string{"", "secret", hex.EncodeToString(key(15)), hex.EncodeToString(key(33)), base64.StdEncoding.EncodeToString(key(20)), strings.Repeat("?", 32)} {
		_, err := ParseKey(bad)
		if err == nil {
			t.Errorf("%q was accepted as a key", bad)
		} else if bad != "" && strings.Contains(err.Error(), bad) {
			t.Errorf("the error repeats the secret: %v", err)
		}
	}
}

func TestReadKeyFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "keys")
	write := func(text string) {
		t.Helper()
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	a, b := strings.Repeat("a1", 16), strings.Repeat("b2", 32)

	for _, text := range []string{
		"# the new one first\n" + b + "\n\n  " + a + "  \n",
		"\ufeff" + b + " # since May\r\n" + a + "\r\n",
		"\ufeff[\r\n  \"" + b + "\",\r\n  \"oaGhoaGhoaGhoaGhoaGhoQ==\"\r\n]",
	} {
		write(text)
		keys, err := Read(path)
		if err != nil || len(keys) != 2 || hex.EncodeToString(keys[0]) != b || hex.EncodeToString(keys[1]) != a {
			t.Errorf("key file %q: got %x, %v", text, keys, err)
		}
	}

	for text, want := range map[string]string{
		"":                             "no key in it",
		"[]":                           "no key in it",
		`["` + a + `", "`:              "not a JSON list",
		`["` + a + `0"]`:               "entry 1: a key is",
		"\xff\xfea\x001":               "UTF-16",
		"# only a comment\n":           "no key in it",
		a + "\nnot a key\n":            "line 2: a key is 16, 24 or 32 bytes",
		strings.Repeat("#", MaxSize+1): "is larger than",
	} {
		write(text)
		if _, err := Read(path); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), a) {
			t.Errorf("key file %.20q: error %v, want %q in it", text, err, want)
		}
	}
	for _, missing := range []string{path + ".missing", a} { // a key in the place of the path
		if _, err := Read(missing); !errors.Is(err, fs.ErrNotExist) || strings.Contains(err.Error(), a) {
			t.Errorf("a missing key file: %v", err)
		}
	}
}
