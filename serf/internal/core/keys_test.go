package core

import (
	"fmt"
	"testing"
)

func TestOnlyTheLastKeyChangesAreKept(t *testing.T) {
	s := newStory()
	change := func(i int) KeyChange { return KeyChange{Request: new(Request), Key: fmt.Sprint(i)} }
	for i := range maxKeyChanges + 1 {
		s.KeysChanged(s.now, change(i))
	}
	if s.IsOvertaken(change(0)) || !s.IsOvertaken(change(1)) {
		t.Errorf("%d changes are kept", len(s.gossip.keyChanges))
	}
}
