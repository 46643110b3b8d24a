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

// File is a snapshot. Its methods only note facts in memory, so that a slow disk does not delay the node.
// Flush writes them. It writes the whole file again if that is missing or its size has changed.
type File struct {
	path             string
	compactAt        int // bytes
	rejoinAfterLeave bool
	unwritable       bool // at Open

	mu      sync.Mutex // leaf
	state   State
	left    bool
	pending []byte // lines for the next Flush
	rewrite bool   // lines are missing in the file and in pending

	size      int64 // of the whole lines in the file; belongs to the caller of Flush
	needsCopy bool  // before the file is overwritten; belongs to the caller of Flush

	changed  chan struct{}
	watched  message.Times // belongs to the caller of WatchClocks
	requests chan chan struct{}
	awaited  uint64 // belongs to the caller of Await
}

const (
	fileMode = 0o644

	// A file is compacted when it has more than bytesPerMember for each member, and more than compactAt.
	bytesPerMember = 256

	// maxPending bounds the bytes that wait for a disk that hangs.
	maxPending = 1 << 20
)

// Damage describes the lines of a file that could not be read.
type Damage struct {
	Lines   int
	CopyErr error // why there is no copy of the file
}

// Open reads or creates a snapshot. It tries to keep a copy of a damaged file. If that fails and
// the file names no living member, Flush overwrites it only after it has made the copy.
func Open(path string, compactAt int, rejoinAfterLeave bool) (_ *File, bad Damage, err error) {
	file := &File{path: path, compactAt: compactAt, rejoinAfterLeave: rejoinAfterLeave, state: newState()}
	file.changed = make(chan struct{}, 1)
	file.requests = make(chan chan struct{})
	in, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, fileMode)
	if safefile.IsDiskFault(err) { // Flush reports that, until the disk works again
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

// MayBeStale reports whether Open could not write the file. Then an earlier process may not have saved its clocks either.
func (f *File) MayBeStale() bool { return f.unwritable }

// State returns a copy of what was read and noted.
func (f *File) State() State {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.state.clone()
}

// Alive notes where a member is.
func (f *File) Alive(name, addr string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.left && f.state.Alive[name] != addr && !strings.ContainsAny(name, "\n\x00") { // such a name could forge lines
		f.record(keyAlive + ": " + name + " " + addr)
	}
}

// Gone notes that a member has left or failed.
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

// SetClocks notes the clocks that have changed.
func (f *File) SetClocks(now message.Times) {
	f.mu.Lock()
	defer f.mu.Unlock()
	was := f.state.Clocks
	f.recordClock(keyClock, was.Member, now.Member)
	f.recordClock(keyEventClock, was.Event, now.Event)
	if !f.left || f.rejoinAfterLeave { // the next cluster may count from 1, and must be able to ask at once
		f.recordClock(keyQueryClock, was.Query, now.Query)
	}
}

func (f *File) recordClock(key string, was, now uint64) {
	if now != was {
		f.record(fmt.Sprint(key, ": ", now))
	}
}

// Leave notes that this node leaves. Members are no longer noted afterwards.
func (f *File) Leave() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.left = true
	f.record(lineLeave)
}

// record applies a line and keeps it for Flush. f.mu must be held.
func (f *File) record(line string) {
	f.state.apply(line, f.rejoinAfterLeave)
	f.touch()
	f.pending = append(append(f.pending, line...), '\n')
	if len(f.pending) > maxPending {
		f.pending, f.rewrite = nil, true
	}
}

// WatchClocks fills Changed if the clocks are others than at the last call. Unlike SetClocks it notes no line, so it
// may be called for each message. Calls must not overlap.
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

// Changed has a value when there may be something to write.
func (f *File) Changed() <-chan struct{} { return f.changed }

// Written says what Flush has done.
type Written int

const (
	Nothing Written = iota
	Appended
	Rewritten
	Reclaimed // rewritten, because another writer had changed the size
)

// Flush brings the file up to date, and returns when the disk has it. After an error, the next call
// writes everything anew. Calls must not overlap.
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
	if intact { // also if Replace has failed: Windows refuses it while a reader has the file open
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
