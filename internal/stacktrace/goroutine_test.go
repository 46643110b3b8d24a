package stacktrace

import (
	"testing"
	"testing/synctest"
)

func TestGoroutinesHaveNumbers(t *testing.T) {
	self, _ := CurrentAndStarter()
	if again := Current(); self == 0 || again != self {
		t.Errorf("this goroutine is %d, and then %d", self, again)
	}
	ids := make(chan Goroutine, 2)
	go func() {
		child, starter := CurrentAndStarter()
		ids <- child
		ids <- starter
	}()
	if child, starter := <-ids, <-ids; child == self || child == 0 || starter != self {
		t.Errorf("goroutine %d was started by %d, expected %d", child, starter, self)
	}
	for text, want := range map[string]Goroutine{"goroutine 18 [": 18, "goroutine 7": 7, "goroutine ": 0, "": 0, "gopher 3": 0} {
		if got := idAfter("goroutine ", []byte(text)); got != want {
			t.Errorf("%q: %d, expected %d", text, got, want)
		}
	}
}

func TestBubblesHaveNumbers(t *testing.T) {
	if bubble := OwnBubble(); bubble != "" {
		t.Errorf("the test runs in bubble %q", bubble)
	}
	synctest.Test(t, func(t *testing.T) {
		go func() { <-t.Context().Done() }()
		synctest.Wait()
		if left := LeftIn(OwnBubble()); len(left) != 1 || !InLibrary(left[0]) {
			t.Errorf("goroutines in the bubble: %q", left)
		}
	})
}
