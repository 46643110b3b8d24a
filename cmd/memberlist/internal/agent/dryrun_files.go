package agent

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/swimguard/memberlist/internal/keyfile/safefile"
	"github.com/swimguard/memberlist/serf"
)

// otherFiles checks that the agent could create or rewrite its files, other than the socket and the
// snapshot.
func (r dryRun) otherFiles() {
	if isMissing(r.identity.file) {
		r.wouldFail(r.identity.cannotMake(mayMakeNew(r.identity.file)))
	}
	if r.http != "" && isMissing(r.tokenFile) {
		if err := mayMakeNew(r.tokenFile); err != nil {
			r.wouldFail(fmt.Errorf("-token-file: %w", err))
		}
	}
	if r.plain {
		return
	}
	if path := r.serf.tagsFile; path != "" {
		err := mayReplace(path)
		if err == nil && len(r.tags) > 0 {
			err = mayReplace(path + baseSuffix)
		}
		if err != nil {
			warnOfUnsavedTags(r.log, err)
		}
	}
	if r.keyFile != "" && r.takesKeyRequests() {
		if err := mayReplace(r.keyFile); err != nil {
			r.log.Warn("a rotation could not save the keys", "err", err, "advice", "Let the agent write -key-file, or set -lock-keys.")
		}
	}
}

// socketFile checks that the control socket could be created. Its cases mirror those of
// listenSocket.
func (r dryRun) socketFile() error {
	switch {
	case r.socket == "off":
	case r.socket != "":
		if err := cmp.Or(checkSocketPath(r.socket), checkDirectoryOf(r.socket)); err != nil {
			return fmt.Errorf("-socket %s: %w", r.socket, err)
		}
		err := cmp.Or(mayMake(r.socket), mayShare(r.socket, r.gid))
		_, statErr := os.Lstat(r.socket)
		exists := statErr == nil
		if exists && !isStale(r.socket) {
			err = errSocketInUse
		}
		if err != nil {
			r.wouldFail(fmt.Errorf("-socket %s: %w", r.socket, err))
		}
	case r.socketGroup != "":
		if err := cmp.Or(r.mayListenIn(systemDir), mayShare(systemDir, r.gid)); err != nil {
			r.wouldFail(socketGroupError(err))
		}
	default:
		var errs []error
		for _, dir := range socketDirs(r.getenv) {
			errs = append(errs, r.mayListenIn(dir))
		}
		if !slices.Contains(errs, nil) {
			r.log.Warn(noSocket, "err", errors.Join(errs...))
		}
	}
	return nil
}

func (r dryRun) mayListenIn(dir string) error {
	path := filepath.Join(dir, socketName(r.Config.Name)+".sock")
	if isMissing(dir) {
		return cmp.Or(mayMake(dir), checkSocketPath(path))
	}
	return cmp.Or(checkPrivate(dir), mayMake(path), checkSocketPath(path))
}

// snapshot checks the file of -snapshot, by letting package serf open a temporary copy of it.
func (r dryRun) snapshot() error {
	path := r.serf.conf.SnapshotPath
	if path == "" || r.plain {
		return nil
	}
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() && !info.IsDir() {
		return errors.New("-snapshot: failed to stat snapshot: not a regular file")
	}
	denied := mayWrite(path)
	if isMissing(path) {
		denied = mayMake(linkTarget(path))
	}
	if safefile.IsDiskFault(denied) {
		r.log.Warn("the snapshot cannot be written", "err", denied)
	} else if denied != nil {
		r.log.Warn(noSnapshot, "err", denied)
		return nil
	}
	dir, err := os.MkdirTemp("", "memberlist")
	if err != nil {
		r.log.Warn("the snapshot is not checked", "err", err)
		return nil
	}
	defer os.RemoveAll(dir)
	copied := filepath.Join(dir, "snapshot")
	if err := copySnapshot(copied, path); errors.Is(err, os.ErrNotExist) {
		return nil
	} else if err != nil {
		r.log.Warn("the snapshot is not checked", "err", err)
		return nil
	}
	var lines strings.Builder
	stop := make(chan struct{})
	close(stop)
	_, opened, err := serf.NewSnapshotter(copied, 0, true, log.New(&lines, "", 0), new(serf.LamportClock), nil, stop)
	if err != nil {
		return fmt.Errorf("-snapshot: %s", strings.ReplaceAll(err.Error(), copied, path))
	}
	opened.Wait()
	if err := mayReplace(path + ".bad"); err != nil && !isMissing(copied+".bad") && len(opened.AliveNodes()) == 0 {
		r.log.Warn(fmt.Sprintf("%s is no snapshot, and could not be copied, so none would be written: %v", path, err))
		return nil
	}
	for line := range strings.Lines(lines.String()) {
		libraryLog{r.log}.Write([]byte(strings.ReplaceAll(line, copied, path)))
	}
	return nil
}

// copySnapshot copies a snapshot. If that is too large for package serf, it writes only zeros, one
// byte more than the limit.
func copySnapshot(to, from string) error {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.Create(to)
	if err != nil {
		return err
	}
	defer out.Close()
	if info, err := in.Stat(); err == nil && info.Size() > safefile.MaxSnapshot {
		return out.Truncate(safefile.MaxSnapshot + 1)
	}
	_, err = io.Copy(out, io.LimitReader(in, safefile.MaxSnapshot+1))
	return err
}

// isMissing reports whether path names no file, or one that this user cannot stat. It is false for
// an empty path.
func isMissing(path string) bool {
	_, err := os.Stat(path)
	return path != "" && err != nil
}

// checkDirectoryOf returns an error if no user could create a file at path.
func checkDirectoryOf(path string) error {
	switch info, err := os.Stat(filepath.Dir(path)); {
	case err == nil && !info.IsDir():
		return fmt.Errorf("%s is no directory", filepath.Dir(path))
	case !errors.Is(err, os.ErrPermission):
		return err
	}
	return nil
}

// mayMake returns an error if this user could not create a file at path.
func mayMake(path string) error {
	if err := cmp.Or(checkDirectoryOf(path), mayWrite(filepath.Dir(path))); err != nil {
		return &fs.PathError{Op: "open", Path: path, Err: cmp.Or(errors.Unwrap(err), err)}
	}
	return nil
}

// mayMakeNew is like mayMake, for a secret file. It also refuses a symbolic link, because a secret
// is never created through one.
func mayMakeNew(path string) error {
	if target := linkTarget(path); target != path {
		return fmt.Errorf("%s is a link to %s, which is missing", path, target)
	}
	return mayMake(path)
}

// linkTarget returns the target of a symbolic link, or path itself if it is not a link.
func linkTarget(path string) string {
	target, err := os.Readlink(path)
	if err != nil {
		return path
	} else if filepath.IsAbs(target) {
		return target
	}
	return filepath.Join(filepath.Dir(path), target)
}

// mayReplace returns an error if safefile.Replace would fail for path.
func mayReplace(path string) error {
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target
	}
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		return fmt.Errorf("%s is a directory", path)
	} else if mayWrite(path) == nil {
		return nil
	}
	return mayMake(path)
}
