package main

import (
	"context"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/swimguard/memberlist/internal/wait"
)

const (
	// gcPercent replaces Go's default of 100, which lets a map collector's heap grow to twice its
	// probe history.
	gcPercent = 50

	// The agent returns unused memory to the system every releaseAfter, which is a little shorter
	// than the two minutes after which Go would collect anyway. It does so sooner once it has
	// allocated releaseBytes, for example during a rolling restart.
	releaseAfter = 110 * time.Second
	releaseBytes = 2 << 20
)

// keepSmall regularly returns unused memory to the system, until ctx ends. Otherwise an idle agent
// keeps 4 MB for a heap that needs less than 1 MB.
func keepSmall(ctx context.Context) {
	if os.Getenv("GOGC") == "" {
		defer debug.SetGCPercent(debug.SetGCPercent(gcPercent))
	}
	allocated := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}}
	var released time.Time // zero, so the first round frees the garbage of the start-up
	var before uint64
	for wait.Sleep(ctx, 10*time.Second) {
		metrics.Read(allocated)
		if now := allocated[0].Value.Uint64(); now-before >= releaseBytes || time.Since(released) >= releaseAfter {
			// FreeOSMemory collects too. Two collections are needed, because the buffers in a
			// sync.Pool survive one.
			runtime.GC()
			debug.FreeOSMemory()
			released = time.Now()
			before = now
		}
	}
}
