// Package disk keeps the stored state of a member in a folder.
package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/gofrs/flock"

	"github.com/swimguard/memberlist/view/internal/wire"
)

// Dir is a folder that this process has locked.
type Dir struct {
	Path string // the state file
	lock *flock.Flock
}

// Open makes the folder if it is missing, and locks it.
func Open(folder string) (*Dir, error) {
	// Make the path absolute, because the program may change its working directory.
	folder, err := filepath.Abs(folder)
	if err == nil {
		err = os.MkdirAll(folder, 0o700)
	}
	if err != nil {
		return nil, err
	}
	d := &Dir{filepath.Join(folder, "view"), flock.New(filepath.Join(folder, "lock"))}
	if ok, err := d.lock.TryLock(); err != nil {
		return nil, err
	} else if !ok {
		return nil, fmt.Errorf("%s is in use; each member needs a folder of its own", folder)
	}
	return d, nil
}

// Close unlocks the folder.
func (d *Dir) Close() error { return d.lock.Close() }

// Read returns the state of the member with this name, or nil if there is no file.
func (d *Dir) Read(name string) (*wire.File, error) {
	switch info, err := os.Stat(d.Path); {
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil
	case err != nil:
		return nil, err
	case !info.Mode().IsRegular():
		return nil, fmt.Errorf("%s is not a regular file; choose another folder", d.Path)
	case info.Size() > wire.MaxSize:
		return nil, d.Refuse(wire.ErrDamaged)
	}
	b, err := os.ReadFile(d.Path)
	if err != nil {
		return nil, err
	}
	f, err := wire.DecodeFile(b)
	if err == nil && f.Name != name {
		err = fmt.Errorf("belongs to the member %q, not to %q", f.Name, name)
	}
	if err != nil {
		return nil, d.Refuse(err)
	}
	return f, nil
}

// Refuse returns the error for a state file that cannot be used. It adds the path and advice to
// why.
func (d *Dir) Refuse(why error) error {
	return fmt.Errorf("%s %w; delete it to restart without state, and never restore it from a backup", d.Path, why)
}

// Write replaces the state file atomically: after a crash of the process or the host, the file has
// either the old or the new state.
func (d *Dir) Write(f *wire.File) error {
	next := d.Path + ".new"
	os.Remove(next) // may be left over from a crash
	out, err := os.OpenFile(next, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = out.Write(f.Encode())
	err = errors.Join(err, out.Sync(), out.Close())
	if err != nil {
		return err
	}
	return replace(next, d.Path)
}
