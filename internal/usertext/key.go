package usertext

import (
	"encoding/base64"
	"encoding/hex"
	"errors"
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
