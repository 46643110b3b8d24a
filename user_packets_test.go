package memberlist

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/internal/wire"
)

// journal records callbacks in the order in which they return. slow says how long some of
// them take.
type journal struct {
	mu    sync.Mutex
	lines []string
	slow  map[string]time.Duration
}

func (j *journal) add(format string, args ...any) {
	line := fmt.Sprintf(format, args...)
	time.Sleep(j.slow[line])
	j.mu.Lock()
	defer j.mu.Unlock()
	j.lines = append(j.lines, line)
}

func (j *journal) take() []string {
	j.mu.Lock()
	defer j.mu.Unlock()
	lines := j.lines
	j.lines = nil
	return lines
}

func (j *journal) NotifyJoin(n *Node)                { j.add("join %s", n.Name) }
func (j *journal) NotifyLeave(n *Node)               { j.add("leave %s", n.Name) }
func (j *journal) NotifyUpdate(n *Node)              { j.add("update %s", n.Name) }
func (j *journal) NodeMeta(int) []byte               { return nil }
func (j *journal) NotifyMsg(msg []byte)              { j.add("msg %s", msg) }
func (j *journal) GetBroadcasts(int, int) [][]byte   { return nil }
func (j *journal) LocalState(bool) []byte            { return nil }
func (j *journal) MergeRemoteState(_ []byte, _ bool) {}

func TestMessagesKeepTheirPlaceAmongEvents(t *testing.T) {
	alive := func(name string) []byte { return aliveMessage(name, 9) }
	dead := func(name string) []byte {
		return wire.Dead{Incarnation: 1, Node: []byte(name), From: []byte(name)}.Append(nil)
	}
	msg := func(text string) []byte { return append([]byte{byte(wire.TypeUser)}, text...) }
	for _, test := range []struct {
		name    string
		slow    map[string]time.Duration
		packets [][][]byte
		want    []string
	}{
		{"packet after packet", nil,
			[][][]byte{{alive("x")}, {msg("1")}, {dead("x")}, {msg("2")}},
			[]string{"join x", "msg 1", "leave x", "msg 2"}},
		{"within a packet joins come first and deaths last", nil,
			[][][]byte{{alive("x")}, {dead("x"), msg("x leaves"), alive("y")}},
			[]string{"join x", "join y", "msg x leaves", "leave x"}},
		{"a callback that takes its time", map[string]time.Duration{"join x": 90 * time.Millisecond, "msg 1": 90 * time.Millisecond},
			[][][]byte{{alive("x")}, {msg("1")}, {dead("x")}, {msg("2")}},
			[]string{"join x", "msg 1", "leave x", "msg 2"}},
		{"a join that takes too long", map[string]time.Duration{"join x": time.Minute},
			[][][]byte{{alive("x")}, {msg("1"), msg("2")}, {dead("x")}},
			[]string{"msg 2", "msg 1", "join x", "leave x"}},
		{"a message that takes too long", map[string]time.Duration{"msg 1": time.Minute},
			[][][]byte{{alive("x"), alive("y")}, {msg("1")}, {dead("x")}, {dead("y"), msg("2")}},
			[]string{"join x", "join y", "leave x", "leave y", "msg 1", "msg 2"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, _ := tapConfig("self")
				j := &journal{slow: test.slow}
				c.Events, c.Delegate = j, j
				m := start(t, c)
				j.take()
				r := packetReader{m: m}
				for _, parts := range test.packets {
					r.handle(packetOf(wire.AppendCompound(nil, parts)))
					if wire.Type(parts[0][0]) == wire.TypeDead {
						time.Sleep(time.Second) // until the goodbye is believed
					}
				}
				began := time.Now()
				m.awaitEvents(t.Context(), 0, 0)
				m.messages.progress.Await(t.Context(), m.messages.progress.Last(), 0)
				if got := j.take(); !slices.Equal(got, test.want) {
					t.Errorf("got %q, want %q", got, test.want)
				}
				if took := time.Since(began); took > time.Minute+time.Second {
					t.Errorf("took %v", took)
				}
			})
		})
	}
}

// R69 (al8n#201).
func TestUserMessagesWaitingAreBoundedInBytes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, tap := tapConfig("a")
		d := &userDelegate{}
		c.Delegate = d
		m := start(t, c)
		release := make(chan struct{})
		d.setOn(func(string) { <-release })
		big := wire.AppendCompressed(nil, append([]byte{byte(wire.TypeUser)}, make([]byte, packetExpansion-1)...))
		for range 20 {
			tap.packets <- packetOf(bytes.Clone(big))
			time.Sleep(time.Second) // restores decompressRate
		}
		synctest.Wait()
		m.messages.mu.Lock()
		waiting, queued := m.messages.bytes, len(m.messages.queue)-m.messages.head
		m.messages.mu.Unlock()
		if waiting > handoffBytes || queued != handoffBytes/packetExpansion {
			t.Errorf("%d bytes in %d messages", waiting, queued)
		}
		if m.messages.dropped.Load() != 20-1-uint64(queued) {
			t.Errorf("%d dropped", m.messages.dropped.Load())
		}
		close(release)
		synctest.Wait()
	})
}

// R58 (alloy#2916).
func TestFullQueueDropsUserMessagesVisibly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, tap := tapConfig("a")
		w := &logLines{}
		c.Logger.SetOutput(w)
		c.HandoffQueueDepth = 10
		d := &userDelegate{}
		release := make(chan struct{})
		d.setOn(func(string) { <-release })
		c.Delegate = d
		m := start(t, c)
		for i := range 30 {
			tap.packets <- packetOf([]byte{byte(wire.TypeUser), byte(i)})
			synctest.Wait()
		}
		close(release)
		synctest.Wait()
		if got := len(d.take()); got != 11 { // one is being delivered, ten wait
			t.Errorf("%d delivered", got)
		}
		if n := m.messages.dropped.Load(); n != 19 {
			t.Errorf("%d counted", n)
		}
		if all := w.text(); !strings.Contains(all, "[WARN] memberlist: handler queue full, dropping message (user) from=127.0.0.1:1") {
			t.Errorf("log:\n%s", all)
		}
	})
}

// R65 (ml#57, serf#339).
func TestUserMessagesWithoutADelegateAreIgnored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network MockNetwork
		a, b := start(t, testConfig(&network, "a")), start(t, testConfig(&network, "b"))
		a.SendBestEffort(b.LocalNode(), []byte("x"))
		a.SendReliable(b.LocalNode(), []byte("x"))
		join(t, a, b)
		synctest.Wait()
		if a.NumMembers() != 2 {
			t.Error("they did not join")
		}
	})
}

func TestEmptyUserMessagesArriveInPacketsOnly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network MockNetwork
		ca, cb := testConfig(&network, "a"), testConfig(&network, "b")
		d := &userDelegate{}
		cb.Delegate = d
		a, b := start(t, ca), start(t, cb)
		for _, msg := range [][]byte{nil, {}} {
			if err := a.SendBestEffort(b.LocalNode(), msg); err != nil {
				t.Error(err)
			}
			if err := a.SendReliable(b.LocalNode(), msg); err != nil {
				t.Error(err)
			}
		}
		synctest.Wait()
		if calls := d.take(); !slices.Equal(calls, []string{"NotifyMsg ", "NotifyMsg "}) {
			t.Errorf("%q", calls)
		}
	})
}
