// Package keyfile reads the encryption keys in a file. No error contains a key, or text that may be
// a mistyped key.
package keyfile

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"

	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/usertext"
)

// maxKeys bounds the keys in a file, because a packet that cannot be decrypted is tried with every
// key.
const maxKeys = 1024

// Read returns the keys in a file, at least one. The file is either a list as usertext.Items reads
// it, in which every # begins a comment, or the JSON list that Serf writes.
func Read(path string) ([][]byte, error) { return read(path, usertext.ParseKey) }

// ReadAsSerf is like Read, but in a JSON list it decodes 32 hexadecimal digits as base64 (24
// bytes), as Serf does.
func ReadAsSerf(path string) ([][]byte, error) { return read(path, usertext.ParseSerfKey) }

func read(path string, parseEntry func(string) ([]byte, error)) (keys [][]byte, err error) {
	text, err := usertext.ReadFile(path)
	if err != nil {
		return nil, err
	}
	items := usertext.Items(usertext.CutComments(text))
	parse := usertext.ParseKey
	unit := "line"
	if isJSON(text) {
		items, err = entries(text)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		parse, unit = parseEntry, "entry"
	}
	for _, item := range items {
		key, err := parse(item.Text)
		if err != nil {
			return nil, fmt.Errorf("%s: %s %d: %w", path, unit, item.Line, err)
		}
		keys = append(keys, key)
		if len(keys) > maxKeys {
			return nil, fmt.Errorf("%s: more than %d keys", path, maxKeys)
		}
	}
	if len(keys) == 0 {
		return nil, fmt.Errorf("%s: no key in it", path)
	}
	return keys, nil
}

// entries returns the strings of a JSON list. Item.Line is the position in the list, counted from
// 1.
func entries(text string) (items []usertext.Item, err error) {
	value, _ := usertext.JSON(text) // drop the error, which may quote a character of a key
	list, ok := value.([]any)
	for i, entry := range list {
		s, isText := entry.(string)
		s, _, _ = strings.Cut(s, "#")
		wrongType := !isText && entry != nil // kept, so that it is reported as a bad key
		if usertext.Trim(s) != "" || wrongType {
			items = append(items, usertext.Item{Text: s, Line: i + 1})
		}
	}
	if !ok {
		return nil, errors.New(`the file is not a JSON list of keys, such as ["KEY", "KEY"]`)
	}
	return items, nil
}

// isJSON reports whether text looks like JSON: after any line comments, it begins with [, { or /*.
func isJSON(text string) bool {
	for _, line := range usertext.Lines(text) {
		if opens := line[0] == '[' || line[0] == '{' || strings.HasPrefix(line, "/*"); opens || usertext.List(line) != nil {
			return opens
		}
	}
	return false
}

// HasLines reports whether the file is a plain list of keys, and not empty or JSON. It does not
// check the keys, so a mistyped key does not change the result.
func HasLines(path string) bool {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() { // a pipe would block
		return false
	}
	text, _ := usertext.ReadFile(path)
	return usertext.Trim(text) != "" && !isJSON(text)
}

// OpenToAll reports whether every user may read or write the file. On Windows it reports false.
func OpenToAll(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode()&0o006 != 0 && runtime.GOOS != "windows"
}

// LogChange logs a change from one list of key ids to another, each with the primary key first. It
// warns if that is more than one step of a rotation: the new primary key was not accepted before,
// or the old one is accepted no longer.
func LogChange[ID comparable](log *logs.Logger, before, after []ID) {
	if slices.Equal(before, after) {
		return
	}
	log.Write(logs.KeysLoaded, fmt.Sprint(after[0]), fmt.Sprint(after))
	if len(before) > 0 && !(slices.Contains(before, after[0]) && slices.Contains(after, before[0])) {
		log.Write(logs.KeyStepSkipped, fmt.Sprint(before[0]), fmt.Sprint(after[0]))
	}
}
