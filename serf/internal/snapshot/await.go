package snapshot

import "time"

// awaitTimeout is the longest time that an event waits for the disk.
const awaitTimeout = 500 * time.Millisecond

// Requests delivers a channel for each waiting call of Await. The goroutine that flushes must call
// SetClocks and Flush, and then close that channel.
func (f *File) Requests() <-chan chan struct{} { return f.requests }

// Await waits, for at most awaitTimeout, until the file has the Lamport time event. The flush saves
// clock, the current event clock, so later calls for events up to clock return at once. Calls must
// not overlap.
func (f *File) Await(event, clock uint64) {
	if event <= f.awaited {
		return
	}
	f.awaited = clock
	flushed := make(chan struct{})
	late := time.After(awaitTimeout)
	select {
	case f.requests <- flushed:
		select {
		case <-flushed:
		case <-late:
		}
	case <-late:
	}
}
