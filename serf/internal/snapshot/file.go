package snapshot

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"

	"github.com/swimguard/memberlist/internal/keyfile/safefile"
	"github.com/swimguard/memberlist/serf/internal/message"
)

// File is a snapshot file. Its methods only record changes in memory, so that a slow disk does not
// delay the node. Flush appends them to the file, or rewrites the file if it is missing or has an
// unexpected size.
type File struct {
	path             string
	compactAt        int // bytes
	rejoinAfterLeave bool
	unwritable       bool // Open could not open the file for writing

	mu      sync.Mutex // no other lock is taken while it is held
	state   State
	left    bool
	pending []byte // lines for the next Flush
	rewrite bool   // the next Flush must write the whole file

	size      int64 // bytes of complete lines in the file; used only by Open and Flush
	needsCopy bool  // the damaged file must be copied before Flush overwrites it

	changed  chan struct{}
	watched  message.Times // the last argument of WatchClocks; used only there
	requests chan chan struct{}
	awaited  uint64 // events up to this time need not wait; used only by Await
}

const (
	fileMode = 0o644

	// A file is compacted when it exceeds both compactAt and bytesPerMember for each member.
	bytesPerMember = 256

	// maxPending bounds the pending lines, in bytes, in case the disk hangs.
	maxPending = 1 << 20
)

// Damage describes the lines of a file that could not be read.
type Damage struct {
	Lines   int
	CopyErr error // why no backup copy of the file could be made
}

// Open reads or creates a snapshot. It tries to keep a copy of a damaged file. If that fails and
// the file names no alive member, Flush overwrites it only after it has made the copy.
func Open(path string, compactAt int, rejoinAfterLeave bool) (_ *File, bad Damage, err error) {
	file := &File{path: path, compactAt: compactAt, rejoinAfterLeave: rejoinAfterLeave, state: newState()}
	file.changed = make(chan struct{}, 1)
	file.requests = make(chan chan struct{})
	in, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, fileMode)
	if safefile.IsDiskFault(err) { // start anyway; Flush reports the fault until it ends
		file.unwritable = true
		in, err = os.Open(path)
		if errors.Is(err, os.ErrNotExist) {
			return file, bad, nil
		}
	}
	if err != nil {
		return nil, bad, fmt.Errorf("failed to open snapshot: %w", err)
	}
	defer in.Close()
	info, err := in.Stat()
	if err != nil || !info.Mode().IsRegular() {
		return nil, bad, fmt.Errorf("failed to stat snapshot: %w", cmp.Or(err, errors.New("not a regular file")))
	}
	if limit := max(safefile.MaxSnapshot, 2*int64(min(compactAt, 1<<29))); info.Size() > limit {
		return nil, bad, fmt.Errorf("failed to read snapshot: %s is larger than %d bytes; check the path, or delete the file", path, limit)
	}
	bad.Lines, err = file.read(in, info.Size())
	if err != nil {
		return nil, bad, fmt.Errorf("failed to read snapshot: %w", err)
	}
	if bad.Lines > 0 { // the path may name another program's file
		bad.CopyErr = file.keepCopy()
		file.needsCopy = bad.CopyErr != nil && len(file.state.Alive) == 0
		file.rewrite = true
	}
	return file, bad, nil
}

// keepCopy copies the file to one with the suffix .bad, unless it has been deleted.
func (f *File) keepCopy() error {
	in, err := os.Open(f.path)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	defer in.Close()
	return safefile.ReplaceFrom(f.path+".bad", in, 0o600)
}

func (f *File) Path() string { return f.path }

// MayBeStale reports whether the file was unwritable at Open. If so, the previous process may have
// been unable to save its clocks.
func (f *File) MayBeStale() bool { return f.unwritable }

// State returns a copy of the current state, including changes that are not flushed yet.
func (f *File) State() State {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.state.clone()
}

// Alive records the address of an alive member.
func (f *File) Alive(name, addr string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	// A name with a newline or a zero byte could forge lines of the file.
	if !f.left && f.state.Alive[name] != addr && !strings.ContainsAny(name, "\n\x00") {
		f.record(keyAlive + ": " + name + " " + addr)
	}
}

// Gone records that a member has left or failed.
func (f *File) Gone(name string, failed bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	addr := cmp.Or(f.state.Alive[name], f.state.Failed[name])
	if f.left || addr == "" {
		return
	}
	f.record(keyNotAlive + ": " + name)
	if failed {
		f.record(keyFailed + ": " + name + " " + addr)
	}
}

// SetClocks records the clocks that have changed.
func (f *File) SetClocks(now message.Times) {
	f.mu.Lock()
	defer f.mu.Unlock()
	was := f.state.Clocks
	f.recordClock(keyClock, was.Member, now.Member)
	f.recordClock(keyEventClock, was.Event, now.Event)
	// After a leave, the query clock is not saved. The next cluster may count from 1, and this node
	// must not ignore its queries as old.
	if !f.left || f.rejoinAfterLeave {
		f.recordClock(keyQueryClock, was.Query, now.Query)
	}
}

func (f *File) recordClock(key string, was, now uint64) {
	if now != was {
		f.record(fmt.Sprint(key, ": ", now))
	}
}

// Leave records that this node leaves. Later changes of members are ignored.
func (f *File) Leave() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.left = true
	f.record(lineLeave)
}

// record applies a line to the state, and queues it for Flush. f.mu must be held.
func (f *File) record(line string) {
	f.state.apply(line, f.rejoinAfterLeave)
	f.touch()
	f.pending = append(append(f.pending, line...), '\n')
	if len(f.pending) > maxPending {
		f.pending, f.rewrite = nil, true
	}
}

// WatchClocks signals Changed if the clocks differ from those of the last call. Unlike SetClocks it
// records no line, so it is cheap enough to call for each message. Calls must not overlap.
func (f *File) WatchClocks(now message.Times) {
	if now != f.watched {
		f.watched = now
		f.touch()
	}
}

func (f *File) touch() {
	select {
	case f.changed <- struct{}{}:
	default:
	}
}

// Changed returns a channel that gets a value when there may be something to write.
func (f *File) Changed() <-chan struct{} { return f.changed }

// Written says what Flush has done.
type Written int

const (
	Nothing Written = iota
	Appended
	Rewritten
	Reclaimed // rewritten, because another writer had changed the size
)

// Flush brings the file up to date, and returns when it is synced to disk. After an error, the next
// call rewrites the whole file. Calls must not overlap.
func (f *File) Flush() (Written, error) {
	if f.needsCopy {
		if err := f.keepCopy(); err != nil {
			return Nothing, fmt.Errorf("the file is no snapshot, and stays until it can be copied or is deleted: %w", err)
		}
		f.needsCopy = false
	}
	info, err := os.Stat(f.path)
	f.mu.Lock()
	lines := f.pending
	intact := err == nil && info.Size() == f.size && !f.rewrite
	foreign := err == nil && info.Size() != f.size && !f.rewrite
	long := len(lines) > 0 && f.size+int64(len(lines)) > int64(max(f.compactAt, bytesPerMember*len(f.state.Alive)))
	f.pending, f.rewrite = nil, false
	var state State
	if long || !intact {
		state = f.state.clone()
	}
	f.mu.Unlock()

	if long || !intact {
		text := state.compacted()
		err = safefile.Replace(f.path, text, fileMode)
		if err == nil {
			f.size = int64(len(text))
			if foreign {
				return Reclaimed, nil
			}
			return Rewritten, nil
		}
	} else if len(lines) == 0 {
		return Nothing, nil
	}
	// Append even if Replace has failed, because Windows refuses to replace a file that a reader
	// has open.
	if intact {
		appendErr := write(f.path, os.O_APPEND, lines, fileMode)
		if appendErr == nil {
			f.size += int64(len(lines))
			return Appended, err
		}
		err = appendErr
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.rewrite = true
	return Nothing, err
}

func write(path string, flag int, text []byte, mode os.FileMode) error {
	out, err := os.OpenFile(path, os.O_WRONLY|flag, mode)
	if err != nil {
		return err
	}
	_, err = out.Write(text)
	return errors.Join(err, out.Sync(), out.Close())
}
