package usertext

import (
	"encoding/base64"
	"encoding/hex"
	"errors"
	"os"
	"strings"
)

// ParseKey decodes a key of 16, 24 or 32 bytes in hexadecimal or base64. Text that is
// valid in both forms counts as hexadecimal: 32 hexadecimal digits are also the base64
// form of 24 bytes, but a random key has this form only once in 2^49 times.
func ParseKey(text string) ([]byte, error) {
	for _, decode := range []func(string) ([]byte, error){
		hex.DecodeString,
		base64.StdEncoding.DecodeString, base64.RawStdEncoding.DecodeString,
		base64.URLEncoding.DecodeString, base64.RawURLEncoding.DecodeString,
	} {
		key, err := decode(Trim(Value(text)))
		hasKeySize := len(key) == 16 || len(key) == 24 || len(key) == 32
		if err == nil && hasKeySize {
			return key, nil
		}
	}
	return nil, errors.New("a key is 16, 24 or 32 bytes in hexadecimal or base64")
}

// ParseSerfKey is [ParseKey], but 32 hexadecimal digits are 24 bytes in base64, as they are for Serf.
func ParseSerfKey(text string) ([]byte, error) {
	if key, err := base64.StdEncoding.DecodeString(Trim(Value(text))); err == nil && len(key) == 24 {
		return key, nil
	}
	return ParseKey(text)
}

// LooksLikeKey reports whether a path is most likely a secret in the wrong place: a key of the cluster, or a
// private key in PEM form, without its first line or in base64 once more.
func LooksLikeKey(path string) bool {
	_, err := ParseKey(path)
	_, base64Err := base64.StdEncoding.DecodeString(path)
	isLongBase64 := base64Err == nil && len(path) >= 160 // as an RSA or ECDSA key is
	isBareKey := (err == nil || isLongBase64) && !beginsWithFolder(path)
	const ed25519, dashes = "MC4CAQAwBQYDK2Vw", "LS0tLS1CRUdJTi" // how PKCS #8 and "-----BEGIN " begin in base64
	isPrivateKey := strings.Contains(path, "-----BEGIN ") || strings.HasPrefix(path, ed25519) || strings.HasPrefix(path, dashes)
	return isBareKey || isPrivateKey
}

// beginsWithFolder reports whether path is absolute, and its first folder exists. Any path of 22, 32
// or 43 letters, digits and slashes is also a key in base64, but hardly any key begins with "/var/".
func beginsWithFolder(path string) bool {
	rest, isAbsolute := strings.CutPrefix(path, "/")
	folder, _, hasFolder := strings.Cut(rest, "/")
	if !isAbsolute || !hasFolder || folder == "" {
		return false
	}
	info, err := os.Stat("/" + folder)
	return err == nil && info.IsDir()
}
