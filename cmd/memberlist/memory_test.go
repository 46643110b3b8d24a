package main

import (
	"runtime"
	"runtime/debug"
	"testing"
	"testing/synctest"
	"time"
)

func TestGarbageIsReturnedAfterABurstOrAPause(t *testing.T) {
	collections := func() uint32 {
		var stats runtime.MemStats
		runtime.ReadMemStats(&stats)
		return stats.NumForcedGC
	}
	t.Setenv("GOGC", "")
	synctest.Test(t, func(t *testing.T) {
		go keepSmall(t.Context())
		time.Sleep(11 * time.Second)
		// The figures do not follow from the constants, so that a wrong constant fails.
		for garbage, pause := range map[int]time.Duration{0: 110 * time.Second, 4 << 20: 10 * time.Second} {
			before := collections()
			runtime.KeepAlive(make([]byte, garbage))
			time.Sleep(pause)
			if n := collections() - before; n < 2 || n > 10 { // two for each release; other goroutines may cause a few more
				t.Errorf("%d collections in %v after %d bytes", n, pause, garbage)
			}
		}
		if got := debug.SetGCPercent(gcPercent); got != gcPercent {
			t.Errorf("GOGC is %d", got)
		}
	})
}
