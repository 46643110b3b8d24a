// Package keyfile reads encryption keys from text and from files. It also reads other small text files.
// No error of ParseKey or Read contains a key, or text that may be a mistyped key.
package keyfile

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"

	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/usertext"
)

// MaxSize is the size in bytes of the largest file.
const MaxSize = usertext.MaxSize

// ReadText is [usertext.ReadFile].
func ReadText(path string) ([]byte, error) {
	text, err := usertext.ReadFile(path)
	return []byte(text), err
}

// ParseKey is [usertext.ParseKey].
func ParseKey(text string) ([]byte, error) { return usertext.ParseKey(text) }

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
