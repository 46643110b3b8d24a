package usertext

import (
	"encoding/base64"
	"encoding/hex"
	"errors"
	"os"
	"strings"
)

// ParseKey decodes a key of 16, 24 or 32 bytes in hexadecimal or base64. Text that is valid in both
// forms is read as hexadecimal: 32 hexadecimal digits are also the base64 form of 24 bytes, but
// only one random key in 2^49 has that form.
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

// ParseSerfKey is like [ParseKey], but decodes 32 hexadecimal digits as base64 (24 bytes), as Serf
// does.
func ParseSerfKey(text string) ([]byte, error) {
	if key, err := base64.StdEncoding.DecodeString(Trim(Value(text))); err == nil && len(key) == 24 {
		return key, nil
	}
	return ParseKey(text)
}

// LooksLikeKey reports whether path is probably a secret that was given instead of a file name: a
// cluster key, or a private key as PEM, as PEM without its first line, or as base64-encoded PEM.
func LooksLikeKey(path string) bool {
	_, err := ParseKey(path)
	_, base64Err := base64.StdEncoding.DecodeString(path)
	isLongBase64 := base64Err == nil && len(path) >= 160 // as an RSA or ECDSA key is
	isBareKey := (err == nil || isLongBase64) && !beginsWithFolder(path)
	// The beginnings, in base64, of an Ed25519 key in PKCS #8 and of "-----BEGIN ".
	const ed25519, dashes = "MC4CAQAwBQYDK2Vw", "LS0tLS1CRUdJTi"
	isPrivateKey := strings.Contains(path, "-----BEGIN ") || strings.HasPrefix(path, ed25519) || strings.HasPrefix(path, dashes)
	return isBareKey || isPrivateKey
}

// beginsWithFolder reports whether path is absolute, and its first folder exists. This
// distinguishes paths from keys: any path of 22, 32 or 43 letters, digits and slashes is a key in
// base64, but hardly any key begins with "/var/".
func beginsWithFolder(path string) bool {
	rest, isAbsolute := strings.CutPrefix(path, "/")
	folder, _, hasFolder := strings.Cut(rest, "/")
	if !isAbsolute || !hasFolder || folder == "" {
		return false
	}
	info, err := os.Stat("/" + folder)
	return err == nil && info.IsDir()
}
