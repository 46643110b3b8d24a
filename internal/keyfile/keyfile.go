// Package keyfile reads encryption keys from text and from files. It also reads other small text files.
// No error of ParseKey or Read contains a key, or text that may be a mistyped key.
package keyfile

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"slices"
	"strings"

	"github.com/swimguard/memberlist/internal/logs"
)

// MaxSize is the size in bytes of the largest file with keys, settings, addresses or a token.
const MaxSize = 1 << 20

// ReadText returns the content of a file without the byte order mark that editors on Windows write.
// If the file cannot be opened and path [LooksLikeKey], the error does not contain path.
func ReadText(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil && LooksLikeKey(path) {
		return nil, fmt.Errorf("the path looks like a key, and is not shown: %w", errors.Unwrap(err))
	} else if err != nil {
		return nil, err
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, MaxSize+1))
	if len(data) > MaxSize {
		return nil, fmt.Errorf("%s is larger than %d bytes", path, MaxSize)
	}
	return bytes.TrimPrefix(data, []byte("\ufeff")), err
}

// ParseKey decodes a key of 16, 24 or 32 bytes in hexadecimal or base64. Text that is
// valid in both forms counts as hexadecimal: 32 hexadecimal digits are also the base64
// form of 24 bytes, but a random key has this form only once in 2^49 times.
func ParseKey(text string) ([]byte, error) {
	for _, decode := range []func(string) ([]byte, error){
		hex.DecodeString,
		base64.StdEncoding.DecodeString, base64.RawStdEncoding.DecodeString,
		base64.URLEncoding.DecodeString, base64.RawURLEncoding.DecodeString,
	} {
		if key, err := decode(strings.TrimSpace(text)); err == nil && (len(key) == 16 || len(key) == 24 || len(key) == 32) {
			return key, nil
		}
	}
	return nil, errors.New("a key is 16, 24 or 32 bytes in hexadecimal or base64")
}

// LooksLikeKey reports whether a path is most likely a secret in the wrong place: a key of the cluster, or a
// private key in PEM form, without its first line or in base64 once more.
func LooksLikeKey(path string) bool {
	_, err := ParseKey(path)
	const ed25519, dashes = "MC4CAQAwBQYDK2Vw", "LS0tLS1CRUdJTi" // how PKCS #8 and "-----BEGIN " begin in base64
	return err == nil || strings.Contains(path, "-----BEGIN ") || strings.HasPrefix(path, ed25519) || strings.HasPrefix(path, dashes)
}

// Read returns the keys of a file, at least one. The file has one key on each line, where # begins
// a comment, or is the JSON list that Serf writes.
func Read(path string) ([][]byte, error) {
	data, err := ReadText(path)
	if err != nil {
		return nil, err
	}
	keys, err := parse(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return keys, nil
}

func parse(data []byte) (keys [][]byte, err error) {
	if bytes.HasPrefix(data, []byte("\xff\xfe")) || bytes.HasPrefix(data, []byte("\xfe\xff")) {
		return nil, errors.New("the file is in UTF-16; save it as UTF-8")
	}
	lines, unit := strings.Split(string(data), "\n"), "line"
	if isList(data) {
		if lines, unit = nil, "entry"; json.Unmarshal(data, &lines) != nil {
			return nil, errors.New("the file is not a JSON list of keys") // the error of package json quotes the text
		}
	}
	for i, line := range lines {
		if line, _, _ = strings.Cut(line, "#"); strings.TrimSpace(line) == "" {
			continue
		}
		key, err := ParseKey(line)
		if err != nil {
			return nil, fmt.Errorf("%s %d: %w", unit, i+1, err)
		}
		keys = append(keys, key)
	}
	if len(keys) == 0 {
		return nil, errors.New("no key in it")
	}
	return keys, nil
}

func isList(data []byte) bool {
	return bytes.HasPrefix(bytes.TrimSpace(data), []byte("["))
}

// HasLines reports whether the file has text other than a JSON list. A mistyped key does not change the form of the file.
func HasLines(path string) bool {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() { // a pipe would block
		return false
	}
	data, _ := ReadText(path)
	return len(bytes.TrimSpace(data)) > 0 && !isList(data)
}

// OpenToAll reports whether every user may read or write the file. On Windows it reports false.
func OpenToAll(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode()&0o006 != 0 && runtime.GOOS != "windows"
}

// LogChange logs a change from one list of key ids to another, each with the primary key first. It warns if that is more
// than one step of a rotation: the new primary key was not accepted before, or the old one is accepted no longer.
func LogChange[ID comparable](log *logs.Logger, before, after []ID) {
	if slices.Equal(before, after) {
		return
	}
	log.Write(logs.KeysLoaded, fmt.Sprint(after[0]), fmt.Sprint(after))
	if len(before) > 0 && !(slices.Contains(before, after[0]) && slices.Contains(after, before[0])) {
		log.Write(logs.KeyStepSkipped, fmt.Sprint(before[0]), fmt.Sprint(after[0]))
	}
}
