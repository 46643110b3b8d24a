package memberlist

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/swimguard/memberlist/internal/goroutine"
	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/wait"
)

// User data that has come by stream waits here until the Delegate takes it: user messages,
// and the user states of push/pulls. Each item waits on a goroutine of its own, so that a
// call that blocks delays no other. The stream and the place of the push/pull are free
// meanwhile.

const (
	// userDataMax bounds the bytes that wait. Further user data is dropped and counted. A single item
	// may be longer if no other waits.
	userDataMax = 64 << 20

	// userDataCost is added to the length of each item, because its goroutine
	// needs memory too.
	userDataCost = 8 << 10
)

// userData counts the bytes that wait.
type userData struct{ waiting atomic.Int64 }

// keepForUser returns a function that calls tell. Until that function has returned, size
// bytes count towards userDataMax. If too much waits already, the result is nil.
func (m *Memberlist) keepForUser(size int, tell func()) (notifyUser func()) {
	cost := int64(size + userDataCost)
	if waiting := m.userData.waiting.Add(cost); waiting > userDataMax && waiting > cost {
		m.userData.waiting.Add(-cost)
		m.meter.ReportDropped(reason.QueueFull)
		m.log.Write(logs.UserDataFull, size, waiting-cost)
		return nil
	}
	return func() {
		defer m.userData.waiting.Add(-cost)
		tell()
	}
}

// userState returns a function that gives the user state of another node to the Delegate,
// after the events about the members that came with it, because programs rely on knowing a
// member before its state. The result is nil without a state or a Delegate, and if too much user
// data waits.
func (m *Memberlist) userState(state []byte, join bool) (notifyUser func()) {
	if len(state) == 0 || m.config.Delegate == nil {
		return nil
	}
	last := m.events.progress.Last()
	return m.keepForUser(len(state), func() {
		m.events.progress.Await(m.ctx, last, 0)
		if !join {
			m.firstJoin.await()
		}
		m.mergeRemoteState(state, join)
	})
}

// firstJoin tracks a Join by a node that is still alone. The seed may gossip to this node before Join has merged the
// seed's user state, which may say which messages are too old (Serf does this). So user messages from
// packets and the user states of other push/pulls wait briefly for that Join, and longer if the seed has
// referred this node to another member.
type firstJoin struct {
	running  atomic.Bool
	progress wait.Progress
	referral atomic.Pointer[context.Context] // ends wait.MaxDelay after the last referral has been followed; nil if there was none
}

func (j *firstJoin) await() {
	last := j.progress.Last()
	j.progress.AwaitBriefly(last)
	if referral := j.referral.Load(); referral != nil && (*referral).Err() == nil {
		j.progress.Await(*referral, last, 0)
	}
}

// prolong lets user data wait while this node follows a referral. The wait ends wait.MaxDelay after the call of end,
// so that Join has time to merge the table.
func (j *firstJoin) prolong() (end func()) {
	referral, cancel := context.WithCancel(context.Background())
	j.referral.Store(&referral)
	return func() { time.AfterFunc(wait.MaxDelay, cancel) }
}

// holdUserData begins a firstJoin, unless one runs or this node is not alone. release ends it, and may be called again.
func (m *Memberlist) holdUserData() (release func()) {
	j := &m.firstJoin
	if m.NumMembers() > 1 || j.running.Swap(true) {
		return func() {}
	}
	j.progress.Push()
	return sync.OnceFunc(func() {
		j.progress.Finish()
		j.running.Store(false)
	})
}

// tellJoined waits until the program knows the members that Join has found, and has their
// user state. If awaitEvents does not wait that long, the state follows later. tellJoined
// returns the callback for which the next call need not wait: see awaitEvents.
func (m *Memberlist) tellJoined(ctx context.Context, within goroutine.ID, remote *remoteState) goroutine.ID {
	if m.awaitEvents(ctx, within, callersPatience) {
		m.mergeRemoteState(remote.user, true)
		return within
	}
	if notifyUser := m.userState(remote.user, true); notifyUser != nil && m.workers.Enter() {
		go m.tellLater(notifyUser)
	}
	m.events.mu.Lock()
	defer m.events.mu.Unlock()
	return m.events.callback
}

// tellLater calls notifyUser. tellJoined starts it. It ends when the Delegate has the user
// data, or with Shutdown, which waits for it, but only shutdownGrace.
func (m *Memberlist) tellLater(notifyUser func()) {
	defer m.workers.Leave()
	notifyUser()
}
