package main

import (
	"bytes"
	"fmt"
	"math/rand/v2"
)

// state is a Delegate with a shared state that is the same on all members.
type state []byte

// newState returns random bytes, or else text that LZW shrinks to about a quarter.
func newState(size int, random bool) state {
	source := rand.NewChaCha8([32]byte{})
	s := make(state, size)
	if random {
		source.Read(s)
		return s
	}
	var line []byte
	for at := 0; at < size; at += len(line) {
		line = fmt.Appendf(line[:0], `{"state":"ACTIVE","token":%d}`, uint32(source.Uint64()))
		copy(s[at:], line)
	}
	return s
}

// LocalState returns new memory, like a program that encodes its state.
func (s state) LocalState(bool) []byte { return bytes.Clone(s) }

func (state) MergeRemoteState([]byte, bool)   {}
func (state) NodeMeta(int) []byte             { return nil }
func (state) NotifyMsg([]byte)                {}
func (state) GetBroadcasts(int, int) [][]byte { return nil }
