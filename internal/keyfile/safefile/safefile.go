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

// MaxSnapshot bounds the size of a snapshot that is read, in bytes. It is enough for 262,144
// members of 256 bytes each.
const MaxSnapshot = 64 << 20

// temporarySuffix is appended to a file's name to name its temporary files.
const temporarySuffix = ".compact"

// leftoverAge is the age after which a temporary file is assumed to be left over from a crash.
const leftoverAge = time.Minute

// Replace writes a file atomically: after a crash or a power cut, it has its old or its new text.
// Replace falls back to overwriting in place if the file is a mount point, or its folder is
// read-only. It also removes temporary files that are older than leftoverAge.
func Replace(path string, text []byte, mode os.FileMode) error {
	return ReplaceFrom(path, bytes.NewReader(text), mode)
}

// ReplaceFrom is like Replace, but reads the content from text, which must be positioned at its
// start. It holds the whole content in memory only if it has to overwrite the file.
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

// removeLeftovers removes the temporary files with a random name that crashes have left beside
// path, because they may hold former keys. A recent one may belong to a running writer, and stays.
func removeLeftovers(path string) {
	dir := filepath.Dir(path)
	prefix := filepath.Base(path) + temporarySuffix + "."
	entries, _ := os.ReadDir(dir) // ignore the error: path has been replaced already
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

// createBeside creates the temporary file that will replace path. Members that share a key file
// write it concurrently, so if the default temporary name is taken, it uses a random one.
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
			if removeErr != nil && taken.IsDir() { // the directory is not empty
				return nil, err
			}
		}
	}
	return os.OpenFile(defaultName+"."+rand.Text(), onlyNew, mode)
}

// overwrite replaces the content of a file in place, so that the file is never empty. It covers the
// old text with a single write, padded with newlines if the new text is shorter, and then truncates
// the file.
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
