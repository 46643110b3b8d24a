package pushpull

import "github.com/swimguard/memberlist/internal/swim/core"

// localState returns the user state of this node.
func (e *Exchanger) localState(join bool) []byte {
	state := e.program.LocalState(join)
	e.reportStateSize(len(state))
	e.observeUserState(state)
	return state
}

// observeUserState tells the protocol that the program has a user state, unless data is empty. data
// is a state that this node sends or receives, or the digest of one.
func (e *Exchanger) observeUserState(data []byte) {
	if len(data) > 0 {
		e.driver.Read((*core.Core).HasUserState)
	}
}
