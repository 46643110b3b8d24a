package nodetest

import (
	"context"
	"fmt"
	"log"
	"strings"
	"sync"
	"time"

	"github.com/swimguard/memberlist"
)

type JoinFunc func(n *memberlist.Node)

func (f JoinFunc) NotifyJoin(n *memberlist.Node) { f(n) }

func (f JoinFunc) NotifyLeave(*memberlist.Node) {}

func (f JoinFunc) NotifyUpdate(*memberlist.Node) {}

// Warnings returns the lines about callbacks that block, and that have returned.
func Warnings(w *LogLines) (lines []string) {
	for line := range strings.Lines(w.Text()) {
		blocks := strings.Contains(line, "has been running") && !strings.Contains(line, "Problem slow-program")
		if blocks || strings.Contains(line, "has returned") {
			lines = append(lines, strings.TrimSpace(line))
		}
	}
	return lines
}

type AckFunc func() []byte

func (f AckFunc) AckPayload() []byte { return f() }

func (f AckFunc) NotifyPingComplete(*memberlist.Node, time.Duration, []byte) {}

// LogLines records log lines, one for each Write.
type LogLines struct {
	mu    sync.Mutex
	lines []string
}

func (w *LogLines) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.lines = append(w.lines, string(p))
	return len(p), nil
}

// Text returns all lines so far.
func (w *LogLines) Text() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return strings.Join(w.lines, "")
}

// UserDelegate implements the six delegates that ListenTo sets. It records the callbacks.
// Each recorded callback also calls the field "on".
type UserDelegate struct {
	mu    sync.Mutex
	calls []string
	On    func(call string) // called without a lock; may be nil

	Meta       []byte
	State      []byte
	Broadcasts func(overhead, limit int) [][]byte
	Refuse     func(call string) error // the answer of NotifyAlive and NotifyMerge
}

// ListenTo makes d every delegate of c.
func (d *UserDelegate) ListenTo(c *memberlist.Config) {
	c.Delegate, c.Events, c.Conflict, c.Ping, c.Merge, c.Alive = d, d, d, d, d, d
}

// Take returns the calls so far and forgets them.
func (d *UserDelegate) Take() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	calls := d.calls
	d.calls = nil
	return calls
}

func (d *UserDelegate) SetOn(on func(call string)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.On = on
}

func (d *UserDelegate) SetMeta(meta string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.Meta = []byte(meta)
}

func (d *UserDelegate) record(format string, args ...any) string {
	call := fmt.Sprintf(format, args...)
	d.mu.Lock()
	d.calls = append(d.calls, call)
	on := d.On
	d.mu.Unlock()
	if on != nil {
		on(call)
	}
	return call
}

func (d *UserDelegate) verdict(call string) error {
	if d.Refuse == nil {
		return nil
	}
	return d.Refuse(call)
}

func (d *UserDelegate) NodeMeta(int) []byte {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.Meta
}

func (d *UserDelegate) NotifyMsg(msg []byte) { d.record("NotifyMsg %x", msg) }

func (d *UserDelegate) GetBroadcasts(overhead, limit int) [][]byte {
	if d.Broadcasts == nil {
		return nil
	}
	return d.Broadcasts(overhead, limit)
}

func (d *UserDelegate) LocalState(join bool) []byte {
	d.record("LocalState %v", join)
	return d.State
}

func (d *UserDelegate) MergeRemoteState(buf []byte, join bool) {
	d.record("MergeRemoteState %x", buf)
}

func (d *UserDelegate) NotifyJoin(n *memberlist.Node) { d.record("NotifyJoin %s", n.Name) }

func (d *UserDelegate) NotifyLeave(n *memberlist.Node) { d.record("NotifyLeave %s", n.Name) }

func (d *UserDelegate) NotifyUpdate(n *memberlist.Node) { d.record("NotifyUpdate %s", n.Name) }

func (d *UserDelegate) NotifyConflict(existing, other *memberlist.Node) {
	d.record("NotifyConflict %s %s", existing.Address(), other.Address())
}

func (d *UserDelegate) NotifyAlive(n *memberlist.Node) error {
	return d.verdict(d.record("NotifyAlive %s", n.Name))
}

func (d *UserDelegate) NotifyMerge(nodes []*memberlist.Node) error {
	return d.verdict(d.record("NotifyMerge %d", len(nodes)))
}

func (d *UserDelegate) AckPayload() []byte { return nil }

func (d *UserDelegate) NotifyPingComplete(n *memberlist.Node, _ time.Duration, _ []byte) {
	d.record("NotifyPingComplete %s", n.Name)
}

// MsgFunc is a Delegate that only takes messages. Unlike UserDelegate it allocates
// nothing.
type MsgFunc func(b []byte)

func (f MsgFunc) NotifyMsg(b []byte) { f(b) }

func (f MsgFunc) NodeMeta(int) []byte { return nil }

func (f MsgFunc) GetBroadcasts(int, int) [][]byte { return nil }

func (f MsgFunc) LocalState(bool) []byte { return nil }

func (f MsgFunc) MergeRemoteState([]byte, bool) {}

func RecordLog(c *memberlist.Config) *LogLines {
	lines := new(LogLines)
	c.Logger = log.New(lines, "", 0)
	return lines
}

// Follow reads a subscription into the returned slice, which the caller may read after
// synctest.Wait: the members, then the events, then the error.
func Follow(ctx context.Context, m *memberlist.Memberlist) *[]string {
	members, events := m.Subscribe(ctx)
	got := new([]string)
	for _, n := range members {
		*got = append(*got, n.Name)
	}
	go func() {
		for e, err := range events {
			if err != nil {
				*got = append(*got, err.Error())
				continue
			}
			*got = append(*got, fmt.Sprint([]string{"+", "-", "="}[e.Event], e.Node))
		}
	}()
	return got
}
