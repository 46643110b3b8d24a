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
	// gcPercent replaces Go's default of 100, which lets the heap of a map collector grow to twice its history.
	gcPercent = 50

	// The agent returns its garbage after releaseAfter, which is a little shorter than the two minutes after which Go
	// would collect anyway. It does so sooner if it has allocated releaseBytes, as in a rollout.
	releaseAfter = 110 * time.Second
	releaseBytes = 2 << 20
)

// keepSmall returns garbage to the system until ctx ends. Otherwise an idle agent keeps 4 MB for a heap that needs less than one.
func keepSmall(ctx context.Context) {
	if os.Getenv("GOGC") == "" {
		defer debug.SetGCPercent(debug.SetGCPercent(gcPercent))
	}
	allocated := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}}
	var released time.Time // zero at first, because the start leaves most
	var before uint64
	for wait.Sleep(ctx, 10*time.Second) {
		metrics.Read(allocated)
		if now := allocated[0].Value.Uint64(); now-before >= releaseBytes || time.Since(released) >= releaseAfter {
			runtime.GC() // the buffers in a sync.Pool survive one collection
			debug.FreeOSMemory()
			released = time.Now()
			before = now
		}
	}
}
