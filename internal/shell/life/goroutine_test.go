package life

import (
	"go/build"
	"slices"
	"testing"

	"github.com/swimguard/memberlist/internal/stacktrace"
)

func TestStartedCountsAGoroutineThatHasEnded(t *testing.T) {
	before, ended := Started(), make(chan struct{})
	go close(ended)
	<-ended
	after := Started()
	if !slices.Contains(build.Default.ReleaseTags, "go1.26") {
		if before != 0 || after != 0 {
			t.Errorf("Go 1.25 does not count goroutines, but Started says %d and %d", before, after)
		}
		return
	}
	if before == 0 || after <= before {
		t.Errorf("%d goroutines were started, and then %d", before, after)
	}
}

func BenchmarkGoroutine(b *testing.B) {
	for name, f := range map[string]func(){"Current": func() { stacktrace.Current() }, "Started": func() { Started() }} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				f()
			}
		})
	}
}
