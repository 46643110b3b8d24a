package core

import (
	"fmt"
	"testing"

	"github.com/swimguard/memberlist/serf/internal/message"
)

func TestOnlyTheLastKeyChangesAreKept(t *testing.T) {
	s := newStory()
	change := func(i int) *Request {
		return &Request{Query: message.Query{Name: RemoveKey, Payload: (&message.KeyRequest{Key: fmt.Append(nil, i)}).Encode()}}
	}
	for i := range maxKeyChanges + 1 {
		s.KeysChanged(s.now, change(i))
	}
	if s.IsOvertaken(change(0)) || !s.IsOvertaken(change(1)) {
		t.Errorf("%d changes are kept", len(s.gossip.keyChanges))
	}
}
