package memberlist

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// The pieces of a message add up to the whole message, for small and large tables and user
// states.
func TestTableStateInPieces(t *testing.T) {
	for _, c := range []struct{ members, meta, user int }{
		{0, 0, 0}, {1, 0, 1}, {3, 512, 100}, {1000, 0, 0}, {1000, 100, 17}, {1000, 512, pieceSize}, {2, 0, 5 * pieceSize},
	} {
		local := tableState{user: bytes.Repeat([]byte{'u'}, c.user), join: c.members > 1}
		want := wire.PushPullHeader{Nodes: c.members, UserStateLen: c.user, Join: c.members > 1}.Append(nil)
		for i := range c.members {
			n := &swim.Node{Name: fmt.Sprint("member-", i), Addr: []byte{10, 0, 0, 1}, Port: uint16(i), Meta: make([]byte, c.meta), State: NodeStateType(i % 4), PMax: 5}
			r := swim.Entry{Node: &swim.Record{Node: *n}, Incarnation: uint32(i) << (i % 25)}
			local.records = append(local.records, r)
			want = r.Wire(new(swim.Versions)).Append(want)
		}
		want = append(want, local.user...)
		msg := local.message()
		for range 2 { // the pieces can be read more than once
			if got := msg.appendTo(nil); !bytes.Equal(got, want) || len(got) != msg.size {
				t.Errorf("%+v: %d bytes, size %d, expected %d", c, len(got), msg.size, len(want))
			}
		}
		for piece := range msg.pieces {
			if len(piece) > pieceSize+1<<10 && len(piece) != c.user {
				t.Errorf("%+v: a piece of %d bytes", c, len(piece))
			}
			break // as when a stream breaks
		}
	}
}

func TestGoldenPushPullsAreReadWhateverTheSegments(t *testing.T) {
	type vector struct {
		Name, Hex, Note string
		Fields          struct {
			Header struct{ Join, Nodes, UserStateLen any }
			Nodes  []struct{ Name string }
			Layers []struct{ Label string }
			Type   int
		}
	}
	key := regexp.MustCompile(`key_hex ([0-9a-f]+)`)
	read := 0
	for _, v := range readVectors[vector](t, "streams.json") {
		if v.Fields.Type != int(wire.TypePushPull) || !strings.HasPrefix(v.Name, "pushpull_") {
			continue
		}
		b := unhex(t, v.Hex)
		for _, step := range []int{1, 7, 1 << 20} {
			c, _ := tapConfig("a")
			if match := key.FindStringSubmatch(v.Note); match != nil {
				c.Keyring = testRing(t, unhex(t, match[1]))
			}
			if strings.Contains(v.Name, "label") {
				c.Label = "blue"
			}
			r := reader(c, bytes.Clone(b), step)
			label, err := r.readLabel()
			if want := c.Label; err != nil || label != want && !strings.HasSuffix(v.Name, "_reply") {
				t.Fatalf("%s: label %q, %v", v.Name, label, err)
			}
			kind, err := r.readType()
			if err != nil || kind != wire.TypePushPull {
				t.Fatalf("%s: type %d, %v", v.Name, kind, err)
			}
			s, err := r.m.readState(r)
			if err != nil {
				t.Fatalf("%s: %v", v.Name, err)
			}
			var names, want []string
			s.batches(false, func(states []wire.NodeState) bool {
				for _, n := range states {
					names = append(names, string(n.Name))
				}
				return true
			})
			for _, n := range v.Fields.Nodes {
				want = append(want, n.Name)
			}
			if !slices.Equal(names, want) || any(float64(len(s.user))) != v.Fields.Header.UserStateLen || any(s.join) != v.Fields.Header.Join {
				t.Errorf("%s: nodes %q, want %q; user state of %d bytes; join %v", v.Name, names, want, len(s.user), s.join)
			}
			read++
		}
	}
	if read < 100 {
		t.Errorf("only %d frames", read)
	}
}

// Peers that never read the answer to their push/pull occupy a place until the timeout,
// but delay no other stream.
func TestAnswersThatNobodyReadHoldUpNobodyElse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, tap := tapConfig("a")
		c.Delegate = &userDelegate{state: []byte("state")}
		m := start(t, c)
		open := func(msg []byte) net.Conn {
			near, far := net.Pipe()
			tap.streams <- far
			near.Write(msg)
			return near
		}
		for range maxPushPulls {
			defer open(append(wire.PushPullHeader{UserStateLen: 1}.Append(nil), 'x')).Close()
		}
		synctest.Wait()
		if n := m.streams.pushPulls.Len(); n != maxPushPulls {
			t.Errorf("%d exchanges wait", n)
		}
		ping := open(wire.Ping{SeqNo: 1, Node: []byte("a")}.Append(nil))
		if b, err := io.ReadAll(ping); err != nil || len(b) == 0 || wire.Type(b[0]) != wire.TypeAck {
			t.Errorf("a ping meanwhile: %x, %v", b, err)
		}
		time.Sleep(2*c.TCPTimeout + time.Second)
		if n, all := m.streams.pushPulls.Len(), m.streams.inbound.Load(); n != 0 || all != 0 {
			t.Errorf("%d exchanges and %d streams when their time is over", n, all)
		}
	})
}

// exchangeWith opens a stream to a node and sends it a push/pull with one member and a user
// state.
func exchangeWith(tap *tapTransport, member string) net.Conn {
	near, far := net.Pipe()
	tap.streams <- far
	msg := wire.PushPullHeader{Nodes: 1, UserStateLen: 1, Join: true}.Append(nil)
	msg = wire.NodeState{Name: []byte(member), Addr: []byte{10, 0, 0, 1}, Port: 1, Incarnation: 1, Vsn: []byte{1, 5, 5, 0, 0, 0}}.Append(msg)
	near.Write(append(msg, 'x'))
	return near
}

// A node with too many push/pulls in progress refuses a Join. The error gives that reason, and
// does not blame the label.
func TestConcurrentPushPullsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, tap := tapConfig("a")
		start(t, c)
		for i := range maxPushPulls {
			defer exchangeWith(tap, fmt.Sprint(i)).Close() // does not read the answer
		}
		synctest.Wait()
		b, theirs := tapConfig("b")
		theirs.dialed = func(Address, time.Duration) (net.Conn, error) {
			near, far := net.Pipe()
			tap.streams <- far
			return near, nil
		}
		m := start(t, b)
		_, err := m.Join([]string{"a/127.0.0.1:1"})
		if err == nil || !strings.Contains(err.Error(), "too many push/pulls") || strings.Contains(err.Error(), "label") {
			t.Errorf("one too many got %v", err)
		}
		time.Sleep(2 * c.TCPTimeout)
		if _, err := m.Join([]string{"a/127.0.0.1:1"}); err != nil {
			t.Errorf("afterwards: %v", err)
		}
	})
}

// X11: a slow event callback does not make the node refuse newcomers.
func TestSlowCallbacksKeepNobodyOut(t *testing.T) {
	for _, slow := range []time.Duration{100 * time.Millisecond, time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			c, tap := tapConfig("a")
			d := &userDelegate{state: []byte("state")}
			c.Delegate, c.Events = d, d
			m := start(t, c)
			d.setOn(func(call string) {
				if strings.HasPrefix(call, "NotifyJoin") {
					time.Sleep(slow)
				}
			})
			for i := range 3 * maxPushPulls {
				conn := exchangeWith(tap, fmt.Sprint(i))
				if b, err := io.ReadAll(conn); err != nil || len(b) == 0 || wire.Type(b[0]) != wire.TypePushPull {
					t.Fatalf("callbacks take %v: newcomer %d got %x, %v", slow, i, b, err)
				}
			}
			synctest.Wait()
			if n, all := m.streams.pushPulls.Len(), m.streams.inbound.Load(); n != 0 || all != 0 {
				t.Errorf("callbacks take %v: %d push/pulls and %d streams are in progress", slow, n, all)
			}
			d.setOn(nil)
			time.Sleep(2 * slow)
			synctest.Wait()
			// The state of each newcomer comes after its join.
			joined, states := 0, 0
			for _, call := range d.take() {
				if strings.HasPrefix(call, "NotifyJoin") {
					joined++
				} else if strings.HasPrefix(call, "MergeRemoteState") {
					if states++; states >= joined {
						t.Fatalf("state %d came after %d joins", states, joined)
					}
				}
			}
			if joined != 1+3*maxPushPulls || states != 3*maxPushPulls || m.userData.waiting.Load() != 0 {
				t.Errorf("%d joins, %d states, %d bytes wait", joined, states, m.userData.waiting.Load())
			}
		})
	}
}

func TestUserDataFromStreamsIsBoundedInBytes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := tapConfig("a")
		c.Delegate = &userDelegate{}
		w := &logLines{}
		c.Logger.SetOutput(w)
		m := start(t, c)
		var kept []func()
		for range 20 {
			if f := m.keepForUser(wire.MaxUserState, func() {}); f != nil {
				kept = append(kept, f)
			}
		}
		if n := userDataMax / wire.MaxUserState; len(kept) != n {
			t.Errorf("%d user states wait, expected %d", len(kept), n)
		}
		if text := w.text(); !strings.Contains(text, "Dropping 20971520 bytes of user data") {
			t.Errorf("log:\n%s", text)
		}
		for _, f := range kept {
			f()
		}
		if n := m.userData.waiting.Load(); n != 0 {
			t.Errorf("%d bytes wait in the end", n)
		}
		if m.keepForUser(2*userDataMax, func() {}) == nil {
			t.Error("large user data was dropped although no other data waited")
		}
	})
}

// R33 (ml#264): the log names a member whose streams fail while its packets arrive.
// Push/pulls with other members go on.
func TestFailingStreamsAreNoticed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, tap := tapConfig("a")
		w := &logLines{}
		c.Logger, c.LogOutput = nil, w
		c.PushPullInterval = time.Second
		dialed := map[string]int{}
		tap.dialed = func(a Address, _ time.Duration) (net.Conn, error) {
			dialed[a.Name]++
			return nil, fmt.Errorf("refused")
		}
		start(t, c)
		tap.packets <- packetOf(aliveMessage("b", 2))
		tap.packets <- packetOf(aliveMessage("c", 3))
		time.Sleep(time.Minute) // each push/pull chooses b or c at random
		synctest.Wait()
		if !strings.Contains(w.text(), "[WARN] memberlist: Push/Pull with b failed: refused") || dialed["b"] < 3 || dialed["c"] < 3 {
			t.Errorf("dialed %v, log:\n%s", dialed, w.text())
		}
	})
}

// If LocalState takes longer than TCPTimeout, the error of Join says so, and does not blame the label.
func TestJoinBlamesSlowLocalState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slow := &userDelegate{}
		a, b := pair(t, func(i int, c *Config) {
			c.PushPullInterval = 0 // a periodic one could still be in LocalState when the test ends
			if i == 0 {
				c.Delegate = slow
			}
		})
		slow.setOn(func(call string) {
			if strings.HasPrefix(call, "LocalState") {
				select {
				case <-time.After(3 * a.config.TCPTimeout):
				case <-t.Context().Done():
				}
			}
		})
		_, err := a.Join([]string{address(b)})
		if err == nil || !strings.Contains(err.Error(), "LocalState took 30s") || errors.Is(err, ErrLabelMismatch) {
			t.Errorf("got %v", err)
		}
	})
}
