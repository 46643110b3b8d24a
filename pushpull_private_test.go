package memberlist

import (
	"bytes"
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

// X15: a program may use the memory of its answers again at once.
func TestAnswersOfDelegatesAreCopied(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, tap := tapConfig("a")
		buf := []byte("0")
		answer := func() []byte { buf[0]++; return buf }
		c.Ping = ackFunc(answer)
		m := start(t, c)
		silence(m)
		// Two pings in one packet are answered in one step.
		ping := func(seq uint32) []byte { return pingPacket("a", seq).Buf }
		tap.packets <- packetOf(wire.AppendCompound(nil, [][]byte{ping(1), ping(2)}))
		synctest.Wait()
		acks := tap.take()
		if len(acks) != 2 {
			t.Errorf("%d packets sent, want 2 acks", len(acks))
		}
		for i, p := range acks {
			var ack wire.Ack
			if _, err := ack.Decode(p.buf[1:]); err != nil || string(ack.Payload) != string(rune('1'+i)) {
				t.Errorf("ack %d has payload %q, %v", i, ack.Payload, err)
			}
		}
		c.Delegate = stateFunc(answer)
		first, second := m.localMessage(false, false, nil), m.localMessage(false, false, nil)
		if a, b := first.appendTo(nil), second.appendTo(nil); a[len(a)-1] != '3' || b[len(b)-1] != '4' {
			t.Errorf("user states %q and %q", a[len(a)-1], b[len(b)-1])
		}
	})
}

type stateFunc func() []byte

func (f stateFunc) LocalState(bool) []byte { return f() }

func (f stateFunc) NodeMeta(int) []byte { return nil }

func (f stateFunc) NotifyMsg([]byte) {}

func (f stateFunc) GetBroadcasts(int, int) [][]byte { return nil }

func (f stateFunc) MergeRemoteState([]byte, bool) {}

type ackFunc func() []byte

func (f ackFunc) AckPayload() []byte { return f() }

func (f ackFunc) NotifyPingComplete(*Node, time.Duration, []byte) {}

// Members that have joined through v0.7.0 have different cluster ids, and gossip may have missed one of them.
func TestMergerIsLoggedOnlyWithoutACommonMember(t *testing.T) {
	// "b'" has the name of b, and another address.
	for table, want := range map[string]bool{"c d": true, "b' c": true, "a b c": false, "c d e a b": false, "c d b": false} {
		synctest.Test(t, func(t *testing.T) {
			var network MockNetwork
			var lines strings.Builder
			conf := testConfig(&network, "a")
			conf.Logger, conf.LogOutput = nil, &lines
			a, b := start(t, conf), start(t, testConfig(&network, "b"))
			b.Join([]string{address(a)})
			synctest.Wait()
			var remote remoteState
			for name := range strings.FieldsSeq(table) {
				state := wire.NodeState{Name: []byte(name[:1]), Addr: []byte{192, 0, 2, 1}, Port: 1}
				if m := map[string]*Memberlist{"a": a, "b": b}[name]; m != nil {
					state.Addr, state.Port = m.LocalNode().Addr, m.LocalNode().Port
				}
				remote.nodes = append(remote.nodes, encodedStates{state.Append(nil), 1})
			}
			a.reportMerger(&remote)
			if got := strings.Contains(lines.String(), "Two clusters are one now"); got != want {
				t.Errorf("table %s: logged: %v", table, got)
			}
		})
	}
}

// The seed may send user data to the newcomer before the newcomer has merged the seed's state. The data
// waits briefly, because Serf's ignoreOld needs that state first.
func TestUserDataWaitsBrieflyForTheFirstJoin(t *testing.T) {
	for delay, want := range map[time.Duration]int{50 * time.Millisecond: 0, time.Second: 2} {
		synctest.Test(t, func(t *testing.T) {
			network, user := new(MockNetwork), new(userDelegate)
			seedConf, conf := testConfig(network, "a"), testConfig(network, "b")
			seedUser := &userDelegate{state: []byte{1}}
			seedConf.Delegate, conf.Delegate, conf.Merge = seedUser, user, user
			seed, m := start(t, seedConf), start(t, conf)
			user.setOn(func(call string) {
				if strings.HasPrefix(call, "NotifyMerge") {
					seed.SendBestEffort(m.LocalNode(), []byte("old"))
					seedUser.state = []byte{2}
					seed.dialPushPull(nodeEndpoint(m.LocalNode()), false)
					time.Sleep(delay)
				}
			})
			join(t, m, seed)
			synctest.Wait()
			calls := slices.DeleteFunc(user.take(), func(call string) bool {
				return !strings.HasPrefix(call, "NotifyMsg") && !strings.HasPrefix(call, "MergeRemoteState")
			})
			if len(calls) != 3 || calls[want] != "MergeRemoteState 01" {
				t.Errorf("Join took %v: want its state at index %d of %q", delay, want, calls)
			}
		})
	}
}
