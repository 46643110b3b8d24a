package usertext

import (
	"strings"
	"testing"
)

func TestPathThatIsAlsoBase64(t *testing.T) {
	for beginning, want := range map[string]bool{"/dev/": false, "/dev/missing/": false, "/": true, "//": true, "/q7Zx/": true} {
		for _, length := range []int{22, 32, 43} {
			path := beginning + strings.Repeat("aB", length)[:length-len(beginning)]
			if got := LooksLikeSecret(path); got != want {
				t.Errorf("%s looks like a key: %v", path, got)
			}
		}
	}
}
