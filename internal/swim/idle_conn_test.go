package swim

import "testing"

// This file tests how crash-detection connections (Config.Wires) are opened.

func TestOnlyAnEarlierReleaseIsAskedAgainForAnIdleConn(t *testing.T) {
	for path := PathUnchecked; path <= PathProxied; path++ {
		if got := path.Answer(); PathOfAnswer(got) != path || MayHaveMissedMark(got) {
			t.Errorf("the answer %v is misread", got)
		}
		if got := []byte{byte(path)}; PathOfAnswer(got) != path || MayHaveMissedMark(got) != (path == PathProxied) {
			t.Errorf("the answer %v of b868bd8 is misread", got)
		}
	}
}
