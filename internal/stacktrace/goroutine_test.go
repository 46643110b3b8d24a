package stacktrace

import "testing"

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
