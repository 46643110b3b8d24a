package nodetest

import (
	"sync/atomic"

	"github.com/swimguard/memberlist"
)

// PlainBroadcast is a Broadcast whose answers the test sets.
type PlainBroadcast struct {
	Msg        []byte
	Replaces   func(memberlist.Broadcast) bool
	OnFinished func()
	Finishes   atomic.Int32
}

func (b *PlainBroadcast) Message() []byte { return b.Msg }

func (b *PlainBroadcast) Invalidates(old memberlist.Broadcast) bool {
	return b.Replaces != nil && b.Replaces(old)
}

func (b *PlainBroadcast) Finished() {
	b.Finishes.Add(1)
	if b.OnFinished != nil {
		b.OnFinished()
	}
}

type UniqueBroadcast struct{ PlainBroadcast }

func (*UniqueBroadcast) UniqueBroadcast() {}

func NumNodes(n int) func() int { return func() int { return n } }

func Unique(msg string) *UniqueBroadcast {
	return &UniqueBroadcast{PlainBroadcast{Msg: []byte(msg)}}
}
