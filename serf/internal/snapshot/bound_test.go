package snapshot

import (
	"strconv"
	"strings"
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

func TestOldestFailureGoes(t *testing.T) {
	s := newState()
	for i := 2*maxFailed - 1; i >= 0; i-- {
		file := string(s.compacted()) + "# failed: " + strconv.Itoa(i) + " 10.0.0.1:7946"
		s = newState()
		for line := range strings.SplitSeq(file, "\n") {
			s.apply(line, false)
		}
	}
	for i := range 2 * maxFailed {
		if _, kept := s.Failed[strconv.Itoa(i)]; kept != (i < maxFailed) {
			t.Errorf("the failure with %d later ones is remembered: %v", i, kept)
		}
	}
}
