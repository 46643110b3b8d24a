// Package safefile writes the files that a node keeps for its restart: keys, tags and the snapshot.
package safefile

import (
	"bytes"
	"crypto/rand"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/swimguard/memberlist/internal/usertext"
)

// MaxSnapshot bounds the bytes of a snapshot that is read. It has room for 262,144 members of 256 bytes.
const MaxSnapshot = 64 << 20

// temporarySuffix follows the name of a file in the names of its temporary files.
const temporarySuffix = ".compact"

// leftoverAge is the age at which a temporary file counts as the leftover of a crash.
const leftoverAge = time.Minute

// Replace writes a file so that it has either its old or its new text, whenever the process or the host stops.
// A file that is mounted by itself, or whose folder is read-only, cannot be replaced. Replace overwrites such a file.
// The temporary file of a process that has crashed stays until a Replace finds it leftoverAge old.
func Replace(path string, text []byte, mode os.FileMode) error {
	return ReplaceFrom(path, bytes.NewReader(text), mode)
}

// ReplaceFrom is Replace for a text that stands at its beginning. Only overwriting takes the whole text into memory.
func ReplaceFrom(path string, text io.ReadSeeker, mode os.FileMode) error {
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target
	}
	f, err := createBeside(path, mode)
	readOnlyFolder := errors.Is(err, os.ErrPermission) || errors.Is(err, syscall.EROFS)
	if err == nil {
		_, err = io.Copy(f, text)
		err = errors.Join(err, f.Sync(), f.Close())
		if err == nil {
			err = os.Rename(f.Name(), path)
		}
		if err != nil {
			os.Remove(f.Name())
		}
	}
	if err != nil {
		_, statErr := os.Stat(path)
		exists := statErr == nil
		mounted := errors.Is(err, syscall.EBUSY)
		if exists && (readOnlyFolder || mounted) {
			return overwrite(path, text)
		}
		return err
	}
	SyncName(path)
	removeLeftovers(path)
	return nil
}

// removeLeftovers removes the temporary files with a random name that crashes have left beside path,
// because they may hold former keys. A recent one may belong to a running writer, and stays.
func removeLeftovers(path string) {
	dir := filepath.Dir(path)
	prefix := filepath.Base(path) + temporarySuffix + "."
	entries, _ := os.ReadDir(dir) // path is replaced, whether or not this works
	for _, entry := range entries {
		suffix, isTemporary := strings.CutPrefix(entry.Name(), prefix)
		if !isTemporary || !isRandomText(suffix) {
			continue
		}
		if info, err := entry.Info(); err == nil && time.Since(info.ModTime()) > leftoverAge {
			os.Remove(filepath.Join(dir, entry.Name()))
		}
	}
}

// isRandomText reports whether s may be a result of rand.Text: 26 or more characters of base32.
func isRandomText(s string) bool {
	return len(s) >= 26 && strings.Trim(s, "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567") == ""
}

// createBeside makes the temporary file that is to replace path. Members that share a key file
// write it at the same time, so a writer that finds the usual name taken uses a random one.
func createBeside(path string, mode os.FileMode) (*os.File, error) {
	const onlyNew = os.O_WRONLY | os.O_CREATE | os.O_EXCL
	defaultName := path + temporarySuffix
	f, err := os.OpenFile(defaultName, onlyNew, mode)
	if !errors.Is(err, os.ErrExist) {
		return f, err
	}
	if taken, statErr := os.Lstat(defaultName); statErr == nil {
		isLeftover := taken.IsDir() || time.Since(taken.ModTime()) > leftoverAge
		if isLeftover {
			removeErr := os.Remove(defaultName)
			if removeErr != nil && taken.IsDir() { // somebody's files are in it
				return nil, err
			}
		}
	}
	return os.OpenFile(defaultName+"."+rand.Text(), onlyNew, mode)
}

// overwrite covers the old text in one write, with line ends behind a shorter text. So the file is never empty.
func overwrite(path string, from io.ReadSeeker) error {
	if _, err := from.Seek(0, io.SeekStart); err != nil {
		return err
	}
	text, err := io.ReadAll(from)
	if err != nil {
		return err
	}
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	padding := bytes.Repeat([]byte("\n"), int(min(max(0, info.Size()-int64(len(text))), usertext.MaxSize)))
	if _, err := f.Write(append(text, padding...)); err != nil {
		return err
	}
	return errors.Join(f.Truncate(int64(len(text))), f.Sync())
}

// IsDiskFault reports whether err says that a disk is full or read-only.
func IsDiskFault(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) || errors.Is(err, syscall.EROFS)
}
