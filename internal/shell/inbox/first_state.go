package inbox

import "sync/atomic"

// firstState tracks the first user state from another node. Only that one delays readiness, because
// with frequent push/pulls and a slow Delegate, some merge always runs.
type firstState struct {
	expected atomic.Int32 // states on their way to MergeRemoteState, or in it
	merged   atomic.Bool
}

// ExpectState counts a user state as on its way to the Delegate until done is called. Call it
// before merging the member list that came with the state, because that merge can make the node
// ready.
func (b *Inbox) ExpectState(state []byte) (done func()) {
	if len(state) == 0 {
		return func() {}
	}
	b.firstState.expected.Add(1)
	return func() { b.firstState.expected.Add(-1) }
}

// AwaitsFirstState reports whether a user state is on its way to a Delegate that has merged none
// yet.
func (b *Inbox) AwaitsFirstState() bool {
	isExpected := b.firstState.expected.Load() > 0
	return isExpected && !b.firstState.merged.Load() && b.program.HasDelegate()
}

func (b *Inbox) mergeState(state []byte, join bool) {
	hasOthers := b.NumMembers() > 1 // a node that joins its own address gets its own state
	b.program.MergeRemoteState(state, join)
	if hasOthers && len(state) > 0 {
		b.firstState.merged.Store(true)
	}
}
