package stream_test

import (
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/internal/seal"
	"github.com/swimguard/memberlist/internal/shell/inbox"
	"github.com/swimguard/memberlist/internal/shell/stream"
	"github.com/swimguard/memberlist/internal/test/metertest"
	"github.com/swimguard/memberlist/internal/test/nodetest"
	"github.com/swimguard/memberlist/internal/wire"
)

func TestUserMessageLimits(t *testing.T) {
	for _, test := range []struct {
		length int
		ok     bool
	}{{-1, false}, {wire.MaxUserMessage + 1, false}, {0, true}, {3, true}} {
		c, _ := nodetest.TapConfig("a")
		m := nodetest.Start(t, c)
		r := reader(m, append(wire.UserHeader{UserMsgLen: test.length}.Append(nil)[1:], "abc"...), 100)
		if _, err := streamsOf(m).TakeUserMessage(r); (err == nil) != test.ok {
			t.Errorf("length %d: %v", test.length, err)
		}
	}
}

// Peers that never read the answer to their push/pull occupy a slot until the timeout, but delay no
// other stream.
func TestAnswersThatNobodyReadHoldUpNobodyElse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, tap := nodetest.TapConfig("a")
		c.Delegate = &nodetest.UserDelegate{State: []byte("state")}
		m := nodetest.Start(t, c)
		open := func(msg []byte) net.Conn {
			near, far := net.Pipe()
			tap.Streams <- far
			near.Write(msg)
			return near
		}
		for range stream.MaxPushPulls {
			defer open(append(wire.PushPullHeader{UserStateLen: 1}.Append(nil), 'x')).Close()
		}
		synctest.Wait()
		if n := streamsOf(m).PushPulls(); n != stream.MaxPushPulls {
			t.Errorf("%d exchanges wait", n)
		}
		ping := open(wire.Ping{SeqNo: 1, Node: []byte("a")}.Append(nil))
		if b, err := io.ReadAll(ping); err != nil || len(b) == 0 || wire.Type(b[0]) != wire.TypeAck {
			t.Errorf("a ping meanwhile: %x, %v", b, err)
		}
		time.Sleep(2*c.TCPTimeout + time.Second)
		if n, all := streamsOf(m).PushPulls(), streamsOf(m).Inbound(); n != 0 || all != 0 {
			t.Errorf("%d exchanges and %d streams when their time is over", n, all)
		}
	})
}

// exchangeWith opens a stream to a node and sends it a push/pull with one member and a user
// state.
func exchangeWith(tap *nodetest.TapTransport, member string) net.Conn {
	near, far := net.Pipe()
	tap.Streams <- far
	msg := wire.PushPullHeader{Nodes: 1, UserStateLen: 1, Join: true}.Append(nil)
	msg = wire.NodeState{Name: []byte(member), Addr: []byte{10, 0, 0, 1}, Port: 1, Incarnation: 1, Vsn: []byte{1, 5, 5, 0, 0, 0}}.Append(msg)
	near.Write(append(msg, 'x'))
	return near
}

// X11: a slow event callback does not make the node refuse new members.
func TestSlowCallbacksKeepNobodyOut(t *testing.T) {
	for _, slow := range []time.Duration{100 * time.Millisecond, time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			c, tap := nodetest.TapConfig("a")
			d := &nodetest.UserDelegate{State: []byte("state")}
			c.Delegate, c.Events = d, d
			m := nodetest.Start(t, c)
			d.SetOn(func(call string) {
				if strings.HasPrefix(call, "NotifyJoin") {
					time.Sleep(slow)
				}
			})
			for i := range 3 * stream.MaxPushPulls {
				conn := exchangeWith(tap, fmt.Sprint(i))
				if b, err := io.ReadAll(conn); err != nil || len(b) == 0 || wire.Type(b[0]) != wire.TypePushPull {
					t.Fatalf("callbacks take %v: new member %d got %x, %v", slow, i, b, err)
				}
				synctest.Wait() // the node frees the slot after its answer; no callback ends meanwhile
			}
			if n, all := streamsOf(m).PushPulls(), streamsOf(m).Inbound(); n != 0 || all != 0 {
				t.Errorf("callbacks take %v: %d push/pulls and %d streams are in progress", slow, n, all)
			}
			d.SetOn(nil)
			time.Sleep(2 * slow)
			synctest.Wait()
			// The state of each new member comes after its join.
			joined, states := 0, 0
			for _, call := range d.Take() {
				if strings.HasPrefix(call, "NotifyJoin") {
					joined++
				} else if strings.HasPrefix(call, "MergeRemoteState") {
					states++
					if states >= joined {
						t.Fatalf("state %d came after %d joins", states, joined)
					}
				}
			}
			waiting := nodetest.FieldOf[atomic.Int64](nodetest.PartOf[inbox.Inbox](m), "userStates", "waiting").Load()
			if joined != 1+3*stream.MaxPushPulls || states != 3*stream.MaxPushPulls || waiting != 0 {
				t.Errorf("%d joins, %d states, %d bytes wait", joined, states, waiting)
			}
		})
	}
}

// X25 and X26 with SealRequired: a non-member gets no slot at all, even with many hosts and a
// replay.
func TestNonMembersGetNoSlot(t *testing.T) {
	sink := metertest.NewSink(t)
	synctest.Test(t, func(t *testing.T) {
		a, b := nodetest.NewWiretap(t, "a", sink, nodetest.Required), nodetest.NewWiretap(t, "b", sink, nodetest.Required)
		a.User.State, b.User.State = make([]byte, 1<<20), make([]byte, 1<<20)
		var recorded [5][]byte
		a.Tap.Dialed = b.Through(func(n int, f []byte) []byte { recorded[n] = f; return f })
		nodetest.Join(t, a.Memberlist, b.Memberlist)
		old := frameOf(t, a.Memberlist, a.User.State)
		challenge, request := recorded[1], recorded[3]
		attacks := [][]byte{
			old[:300<<10],
			request[:300<<10],
			slices.Concat(challenge, request[:300<<10]),
			slices.Concat(challenge, request[:seal.PartLen]),
			slices.Concat(challenge, request[:37]),
			challenge,
			wire.PushPullHeader{Nodes: 1}.Append(nil),
		}
		for i := range 3 * stream.MaxPushPulls {
			near, far := net.Pipe()
			defer near.Close()
			b.Tap.Streams <- nodetest.SourceConn{Conn: far, Host: fmt.Sprint("203.0.113.", i%100)}
			go near.Write(attacks[i%len(attacks)])
			go io.Copy(io.Discard, near)
		}
		synctest.Wait()
		if large, pushPulls := streamsOf(b.Memberlist).LargeFrames(), streamsOf(b.Memberlist).PushPulls(); large+pushPulls > 0 {
			t.Errorf("non-members have %d slots for large frames and %d for push/pulls", large, pushPulls)
		}
		if borrowed := streamsOf(b.Memberlist).Borrowed(); borrowed > 0 {
			t.Errorf("non-members have %d bytes for large frames, want none", borrowed)
		}
		began := time.Now()
		nodetest.Join(t, a.Memberlist, b.Memberlist)
		if time.Since(began) > 0 {
			t.Errorf("a join took %v", time.Since(began))
		}
	})
}
