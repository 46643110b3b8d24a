package serf

import (
	"time"

	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/meter"
	"github.com/swimguard/memberlist/serf/internal/core"
	"github.com/swimguard/memberlist/serf/internal/message"
	"github.com/swimguard/memberlist/serf/internal/snapshot"
)

const (
	flushInterval = 500 * time.Millisecond
	lookInterval  = 32 * time.Second // an unchanged file is still checked, in case it was deleted
	compactSize   = 128 << 10
)

// openSnapshot opens the snapshot file, restores the clocks from it, and returns its contents.
func (s *Serf) openSnapshot() (state snapshot.State, err error) {
	if s.conf.SnapshotPath == "" {
		return state, nil
	}
	s.snapshot, err = openFile(s.conf.SnapshotPath, compactSize, s.conf.RejoinAfterLeave, s.log)
	if err != nil {
		return state, err
	}
	state = s.snapshot.State()
	s.step(func(c *core.Core, now time.Time) { c.Restore(now, state.Clocks) })
	return state, nil
}

func openFile(path string, compactAt int, rejoinAfterLeave bool, log *logs.Logger) (*snapshot.File, error) {
	f, bad, err := snapshot.Open(path, compactAt, rejoinAfterLeave)
	switch {
	case err != nil:
		return nil, err
	case bad.CopyErr != nil:
		log.Write(logs.SerfSnapshotNotCopied, path, bad.Lines, bad.CopyErr)
	case bad.Lines > 0:
		log.Write(logs.SerfSnapshotDamaged, path, bad.Lines)
	}
	return f, nil
}

func (s *Serf) recordInSnapshot(fx *core.Effects) {
	s.snapshot.WatchClocks(s.core.Times())
	for _, change := range fx.Changes {
		recordMember(s.snapshot, EventType(change.Kind), change.Member.Name, change.Member.Address())
	}
	for _, name := range fx.Abandoned {
		s.snapshot.Gone(name, false)
	}
}

func recordMember(f *snapshot.File, event EventType, name, addr string) {
	switch event {
	case EventMemberJoin, EventMemberUpdate:
		f.Alive(name, addr)
	case EventMemberLeave, EventMemberFailed:
		f.Gone(name, event == EventMemberFailed)
	}
}

// snapshotLoop writes the snapshot from Create to Shutdown, which waits for it.
func (s *Serf) snapshotLoop() {
	defer s.fileWriters.Leave()
	keepFlushed(s.snapshot, lookInterval, s.ctx.Done(), s.log, s.meter, func() message.Times { return read(s, (*core.Core).Times) })
}

// keepFlushed writes the changes of file within flushInterval, and a last time when stop is closed.
// While there is nothing to write, the interval between its checks of the file doubles, up to
// longest.
func keepFlushed(file *snapshot.File, longest time.Duration, stop <-chan struct{}, log *logs.Logger, metrics *meter.Meter, clocks func() message.Times) {
	began := time.Now()
	interval := flushInterval
	due := time.After(interval)
	changed := file.Changed()
	for last := false; !last; {
		flushed := make(chan struct{})
		select {
		case <-changed:
			due = time.After(flushInterval - time.Since(began))
			changed = nil
			continue
		case <-due:
		case flushed = <-file.Requests():
		case <-stop:
			last = true
		}
		began = time.Now()
		file.SetClocks(clocks())
		written, err := file.Flush()
		interval = min(2*interval, longest)
		if err != nil || written != snapshot.Nothing {
			interval = flushInterval
		}
		due = time.After(interval - time.Since(began))
		changed = file.Changed()
		switch {
		case err != nil:
			log.Write(logs.SerfSnapshotFailed, file.Path(), err)
		case written == snapshot.Reclaimed:
			log.Write(logs.SerfSnapshotShared, file.Path())
		case written == snapshot.Appended:
			metrics.ReportTime(meter.SerfAppend, time.Since(began))
		case written == snapshot.Rewritten:
			metrics.ReportTime(meter.SerfCompact, time.Since(began))
		}
		close(flushed)
	}
}
