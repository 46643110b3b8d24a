package snapshot

import "time"

// awaitTimeout is how long an event waits for a disk that hangs.
const awaitTimeout = 500 * time.Millisecond

// Requests has the calls of Await. The goroutine that calls Flush answers each by closing it, after SetClocks and Flush.
func (f *File) Requests() <-chan chan struct{} { return f.requests }

// Await returns when the file has the time of a user event, or after patience. clock is the present time of
// user events: the events up to that time need not wait again. Calls must not overlap.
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
