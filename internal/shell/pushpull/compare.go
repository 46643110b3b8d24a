package pushpull

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/swimguard/memberlist/internal/meter"
	"github.com/swimguard/memberlist/internal/shell/driver"
	"github.com/swimguard/memberlist/internal/shell/envelope"
	"github.com/swimguard/memberlist/internal/shell/stream"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
	"github.com/swimguard/memberlist/internal/wire"
)

// A comparison is a push/pull that carries only the members in which two tables differ. The
// protocol decides what the messages contain. This file carries the
// messages, and adds the user states:
//
//	dialer:     DialDeltaSync → askState → converse
//	listener:   Answer → serveDeltaSync → answerStep
//
// The user states travel with the hello and its answer. If the hello has only a digest of the dialer's state, they
// travel with the answer and the give, and only if the digests differ. The Delegate gets a state when the
// comparison is settled. Otherwise whole tables follow, and bring the states again.

// DialDeltaSync is dialTables for a swim.Dial with Compare.
func (e *Exchanger) DialDeltaSync(d swim.Dial) (notifyUser func(), err error) {
	var delta core.DeltaSync
	var digest []byte
	hello := func() envelope.Message {
		var user []byte
		if d.User {
			digest = e.program.StateDigest()
			if digest == nil {
				user = e.program.LocalState(false)
			}
		}
		step := driver.Get(e.driver, func(s *core.Core) swim.SyncStep { return s.Reconciler().Hello(&delta) })
		step.Sync.User, step.Sync.Digest = d.User, digest
		return e.stepMessage(&tableState{cluster: step.Cluster, user: user}, &step.Sync)
	}
	remote, err := e.askState(e.life.Context(), d.To, hello, func(c *stream.Conn, answer *Remote) error { return e.converse(c, &delta, answer) })
	endedAfterAnswer := remote != nil && errors.Is(err, io.EOF)
	if endedAfterAnswer && e.streams.AreCustom() {
		// The streams of some custom transports end after the first answer. Whole tables need no more.
		// On a NetTransport the other node has given up, and a whole table would add to its load.
		delta.Ended = swim.TooDifferent
		err = nil
	}
	if err != nil {
		if errors.Is(err, wire.ErrSync) {
			e.report.Meter.ReportDropped(e.report.ReasonOf(err))
		}
		return nil, err
	}
	e.driver.Step(func(s *core.Core, _ time.Time) { s.Reconciler().DeltaSyncEnded(&delta) })
	if delta.Ended == swim.Synced {
		e.report.Meter.Report(meter.SyncDifferences, delta.Differences)
	} else {
		e.report.Meter.Report(meter.SyncWhole, 1)
	}
	switch {
	case delta.Ended == swim.TooDifferent, delta.Ended == swim.WholeTable && digest != nil: // v0.7.0 cannot ask for the state
		return e.dialTables(d)
	case delta.Ended == swim.WholeTable:
		if err := e.ValidateAndMerge(remote); err != nil {
			return nil, err
		}
	}
	if !d.User {
		return nil, nil
	}
	return e.inbox.UserState(remote.user, false), nil
}

// converse is the dialer's side after the hello. first is the answer to the hello.
func (e *Exchanger) converse(c *stream.Conn, delta *core.DeltaSync, first *Remote) error {
	if first.sync == nil {
		e.driver.Read(func(s *core.Core) { s.Reconciler().AnsweredWithTable(delta, first.count()) })
		return nil
	}
	deadline := time.Now().Add(e.streams.Timeout())
	for in := first; ; {
		out, sync, err := e.respond(delta, in)
		if err != nil {
			return err
		}
		if in.sync.Kind == wire.SyncLast {
			in.Asked = true
			in.from = first.from
			in.host = first.host
			e.Merge(in)
		}
		if sync.Kind == 0 {
			return nil
		}
		if sync.Kind == wire.SyncGive && first.sync.User {
			out.user = e.program.LocalState(false)
		}
		c.NextFrame()
		c.Stream().SetDeadline(deadline)
		kind, err := c.Request(e.life.Context(), e.stepMessage(out, sync), time.Until(deadline))
		if err != nil {
			return err
		}
		in, err = e.readStep(c, kind)
		if err != nil {
			return err
		}
	}
}

// serveDeltaSync is the listener's side. For notifyUser see Dial.
func (e *Exchanger) serveDeltaSync(c *stream.Conn, hello *Remote) (notifyUser func(), err error) {
	var delta core.DeltaSync
	user, in := hello.user, hello
	for {
		in.host = hello.host
		goesOn, err := e.answerStep(c, &delta, in)
		if err != nil {
			return nil, err
		}
		if !goesOn {
			break
		}
		c.NextFrame()
		kind, err := c.ReadType()
		if err == io.EOF {
			return nil, nil // the dialer could not decode the symbols
		}
		if err == nil {
			in, err = e.readStep(c, kind)
		}
		if err != nil {
			return nil, fmt.Errorf("failed to compare tables: %w", err)
		}
		if len(hello.sync.Digest) > 0 {
			user = in.user
		}
	}
	if delta.Ended != swim.Synced || !hello.sync.User {
		return nil, nil
	}
	return e.inbox.UserState(user, false), nil
}

// answerStep answers one message of the dialer, and reports whether another one may follow. It holds a place
// for push/pulls only during this turn, because silent dialers would otherwise use the places up.
func (e *Exchanger) answerStep(c *stream.Conn, delta *core.DeltaSync, in *Remote) (goesOn bool, err error) {
	release, err := c.AcquirePushPullSlot()
	if err != nil {
		return false, err
	}
	defer release()
	out, sync, err := e.respond(delta, in)
	if err != nil {
		c.AnswerError(err)
		return false, err
	}
	if hello := in.sync; hello.Kind == wire.SyncHello {
		carriesState := hello.User && delta.Ended != swim.TooDifferent // or whole tables will bring it
		hasDigest := len(hello.Digest) > 0
		if carriesState && (!hasDigest || !bytes.Equal(hello.Digest, e.program.StateDigest())) {
			out.user = e.program.LocalState(false)
			sync.User = hasDigest
		}
		c.Stream().SetDeadline(time.Now().Add(e.streams.Timeout())) // for all the rest
	}
	if err := c.Send(e.stepMessage(out, sync)); err != nil {
		return false, fmt.Errorf("failed to compare tables: %w", err)
	}
	if sync.Kind == wire.SyncLast {
		c.Stream().Close()
		e.Merge(in)
	}
	return delta.Ended == swim.Unfinished || sync.User, nil
}

// readStep reads a message after the first two. kind is its type.
func (e *Exchanger) readStep(c *stream.Conn, kind wire.Type) (*Remote, error) {
	if kind != wire.TypePushPull {
		return nil, wire.ErrSync
	}
	in, err := ReadState(c)
	if err == nil && (in.sync == nil || in.Join) {
		err = wire.ErrSync
	}
	return in, err
}

// respond gives a message to the protocol, and returns the next one of this side.
func (e *Exchanger) respond(delta *core.DeltaSync, in *Remote) (*tableState, *wire.Sync, error) {
	if kind := in.sync.Kind; in.count() > 0 && kind != wire.SyncGive && kind != wire.SyncLast {
		return nil, nil, wire.ErrSync
	}
	var step swim.SyncStep
	var out *tableState
	var err error
	e.driver.Step(func(s *core.Core, now time.Time) {
		step, err = s.Reconciler().Respond(delta, in.sync, in.cluster)
		s.MarkStale(now, step.Entries)
		in.partial, in.cluster = true, nil // Respond has decided about the ids
		out = &tableState{records: step.Entries, cluster: step.Cluster}
		if e.identity != nil {
			out.versions = s.Credentials(out.records)
		}
	})
	return out, &step.Sync, err
}

// stepMessage returns a message of a comparison, or a referral.
func (e *Exchanger) stepMessage(s *tableState, sync *wire.Sync) envelope.Message {
	s.sync = sync.Append(nil)
	msg := s.message()
	msg.Plain = msg.Size-len(s.sync) < compressStepsFrom
	if sync.Kind == wire.SyncHello && sync.User {
		e.reportLocalState(msg.Size)
	}
	return msg
}

// compressStepsFrom is the size from which a message is compressed, not counting its wire.Sync.
// Symbols would only get longer.
const compressStepsFrom = 1024
