package snapshot

import (
	"strconv"
	"testing"
)

func TestMembersOfAFileAreBounded(t *testing.T) {
	s := newState()
	for i := range maxAlive + 1 {
		if ok := s.apply("alive: "+strconv.Itoa(i)+" 10.0.0.1:7946", false); ok != (i < maxAlive) {
			t.Fatalf("member %d: %v", i, ok)
		}
	}
}
