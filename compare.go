package memberlist

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/swimguard/memberlist/internal/meter"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
	"github.com/swimguard/memberlist/internal/wire"
)

// A comparison is a push/pull that carries only the members in which two tables differ. The
// protocol decides what the messages contain (internal/swim/reconcile/compare.go). This file carries the
// messages, and adds the user states:
//
//	dialer:     dialComparison → askState → converse
//	listener:   answerPushPull → answerComparison → answerTurn
//
// The user states travel with the hello and its answer. If the hello has only a digest of the dialer's state, they
// travel with the answer and the give, and only if the digests differ. The Delegate gets a state when the
// comparison is settled. Otherwise whole tables follow, and bring the states again.

// ViewHash returns a hash of the members that are alive or suspect for this node. Nodes with the same hash
// have the same members, with the same addresses, metadata and incarnations. So a cluster in which all
// nodes report one hash agrees on its members. After a change the hashes differ for as long as the news travels.
//
// The hash also covers protocol versions. It does not cover suspicions, keys or the user state. It can differ from
// what Members shows: it is ahead while events wait, and it includes members that Config.FlapHold or
// Config.ConfirmNewcomers hides.
//
// The hash is the same on every platform. It is not cryptographic: a member can make two different views hash alike.
// ViewHash never waits for the network or for callbacks.
func (m *Memberlist) ViewHash() uint64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.swim.ViewHash()
}

// dialComparison is dialTables for a swim.Dial with Compare.
func (m *Memberlist) dialComparison(d swim.Dial) (notifyUser func(), err error) {
	var x core.Comparison
	var digest []byte
	hello := func() streamMessage {
		var user []byte
		if d.User {
			if digest = m.stateDigest(); digest == nil {
				user = m.localState(false)
			}
		}
		m.mu.Lock()
		turn := m.swim.Hello(&x)
		m.mu.Unlock()
		turn.Sync.User, turn.Sync.Digest = d.User, digest
		return m.turnMessage(&tableState{cluster: turn.Cluster, user: user}, &turn.Sync)
	}
	remote, err := m.askState(m.ctx, d.To, hello, func(r *frameReader, answer *remoteState) error { return m.converse(r, &x, answer) })
	if err != nil {
		if errors.Is(err, wire.ErrSync) {
			m.meter.ReportDropped(dropReason(err))
		}
		return nil, err
	}
	m.step(func(s *core.Core, _ time.Time) { s.Compared(&x) })
	if x.Ended == swim.Settled {
		m.meter.Report(meter.SyncDifferences, x.Differences)
	} else {
		m.meter.Report(meter.SyncWhole, 1)
	}
	switch {
	case x.Ended == swim.TooDifferent, x.Ended == swim.WholeTable && digest != nil: // v0.7.0 cannot ask for the state
		return m.dialTables(d)
	case x.Ended == swim.WholeTable:
		if err := m.judgeAndMerge(remote); err != nil {
			return nil, err
		}
	}
	if !d.User {
		return nil, nil
	}
	return m.userState(remote.user, false), nil
}

// converse is the dialer's side after the hello. first is the answer to the hello.
func (m *Memberlist) converse(r *frameReader, x *core.Comparison, first *remoteState) error {
	if first.sync == nil {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.swim.AnsweredWithTable(x, first.count())
		return nil
	}
	deadline := time.Now().Add(m.config.tcpTimeout())
	for in := first; ; {
		out, sync, err := m.respond(x, in)
		if err != nil {
			return err
		}
		if in.sync.Kind == wire.SyncLast {
			in.asked, in.from, in.host = true, first.from, first.host
			m.mergeNodes(in)
		}
		if sync.Kind == 0 {
			return nil
		}
		if sync.Kind == wire.SyncGive && first.sync.User {
			out.user = m.localState(false)
		}
		r.nextFrame()
		r.conn.SetDeadline(deadline)
		kind, err := m.request(m.ctx, r, m.turnMessage(out, sync), time.Until(deadline))
		if err != nil {
			return err
		}
		if in, err = m.readTurn(r, kind); err != nil {
			return err
		}
	}
}

// answerComparison is the listener's side. For notifyUser see userState.
func (m *Memberlist) answerComparison(r *frameReader, hello *remoteState) (notifyUser func(), err error) {
	var x core.Comparison
	user, in := hello.user, hello
	for {
		in.host = hello.host
		goesOn, err := m.answerTurn(r, &x, in)
		if err != nil {
			return nil, err
		}
		if !goesOn {
			break
		}
		r.nextFrame()
		kind, err := r.readType()
		if err == io.EOF {
			return nil, nil // the dialer could not decode the symbols
		}
		if err == nil {
			in, err = m.readTurn(r, kind)
		}
		if err != nil {
			return nil, fmt.Errorf("failed to compare tables: %w", err)
		}
		if len(hello.sync.Digest) > 0 {
			user = in.user
		}
	}
	if x.Ended != swim.Settled || !hello.sync.User {
		return nil, nil
	}
	return m.userState(user, false), nil
}

// answerTurn answers one message of the dialer, and reports whether another one may follow. It holds a place
// for push/pulls only during this turn, because silent dialers would otherwise use the places up.
func (m *Memberlist) answerTurn(r *frameReader, x *core.Comparison, in *remoteState) (goesOn bool, err error) {
	place, err := m.takePushPullPlace(r)
	if err != nil {
		return false, err
	}
	defer m.streams.pushPulls.Leave(place)
	out, sync, err := m.respond(x, in)
	if err != nil {
		m.answerError(r, err)
		return false, err
	}
	if hello := in.sync; hello.Kind == wire.SyncHello {
		if hello.User && x.Ended != swim.TooDifferent && (len(hello.Digest) == 0 || !bytes.Equal(hello.Digest, m.stateDigest())) {
			out.user, sync.User = m.localState(false), len(hello.Digest) > 0
		}
		r.conn.SetDeadline(time.Now().Add(m.config.tcpTimeout())) // for all the rest
	}
	if err := r.send(m.turnMessage(out, sync)); err != nil {
		return false, fmt.Errorf("failed to compare tables: %w", err)
	}
	if sync.Kind == wire.SyncLast {
		r.conn.Close()
		m.mergeNodes(in)
	}
	return x.Ended == swim.Unfinished || sync.User, nil
}

// readTurn reads a message after the first two. kind is its type.
func (m *Memberlist) readTurn(r *frameReader, kind wire.Type) (*remoteState, error) {
	if kind != wire.TypePushPull {
		return nil, wire.ErrSync
	}
	in, err := m.readState(r)
	if err == nil && (in.sync == nil || in.join) {
		err = wire.ErrSync
	}
	return in, err
}

// respond gives a message to the protocol, and returns the next one of this side.
func (m *Memberlist) respond(x *core.Comparison, in *remoteState) (*tableState, *wire.Sync, error) {
	if kind := in.sync.Kind; in.count() > 0 && kind != wire.SyncGive && kind != wire.SyncLast {
		return nil, nil, wire.ErrSync
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	turn, err := m.swim.Respond(x, in.sync, in.cluster)
	in.partial, in.cluster = true, nil // Respond has decided about the ids
	out := &tableState{records: turn.Entries, cluster: turn.Cluster}
	if m.identity != nil {
		out.versions = m.swim.Credentials(out.records)
	}
	return out, &turn.Sync, err
}

// turnMessage returns a message of a comparison, or a referral.
func (m *Memberlist) turnMessage(s *tableState, sync *wire.Sync) streamMessage {
	s.sync = sync.Append(nil)
	msg := s.message()
	msg.plain = msg.size-len(s.sync) < compressTurnsFrom
	if sync.Kind == wire.SyncHello && sync.User {
		m.reportLocalState(msg.size)
	}
	return msg
}

// compressTurnsFrom is the size from which a message is compressed, not counting its wire.Sync.
// Symbols would only get longer.
const compressTurnsFrom = 1024
