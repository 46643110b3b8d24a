package life

import (
	"testing"

	"github.com/swimguard/memberlist/internal/stacktrace"
)

func TestStartedCountsAGoroutineThatHasEnded(t *testing.T) {
	before, ended := Started(), make(chan struct{})
	go close(ended)
	<-ended
	after := Started()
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
