package testkit

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"sync"
	"time"
)

// Trace is a checksum of the packets and events of a run, with their times and in their order.
type Trace struct {
	mu      sync.Mutex
	entries int
	sum     uint32
	buf     []byte
}

// Packet adds a packet. It fits memberlisttest.Options.Tap.
func (t *Trace) Packet(from, to string, data []byte) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.buf = binary.BigEndian.AppendUint64(t.buf[:0], uint64(time.Now().UnixNano()))
	t.buf = append(append(append(t.buf, from...), to...), data...)
	t.sum = crc32.Update(t.sum, crc32.IEEETable, t.buf)
	t.entries++
}

// Event adds anything else.
func (t *Trace) Event(what ...any) { t.Packet("", "", fmt.Appendln(nil, what...)) }

// String returns the checksum and the number of entries.
func (t *Trace) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return fmt.Sprintf("%08x/%d", t.sum, t.entries)
}
