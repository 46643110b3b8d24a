package usertext

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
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
			"quotes":      "\ufeff'" + hex.EncodeToString(key(n)) + "' ",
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
