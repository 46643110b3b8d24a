package stream_test

import (
	"fmt"
	"io"
	"net"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/shell/stream"
	"github.com/swimguard/memberlist/internal/test/nodetest"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
	"github.com/swimguard/memberlist/memberlisttest"
)

const mib = 1 << 20

// distant returns a network on which each stream carries about this many MiB a second, because its
// window has 256 KiB.
func distant(t *testing.T, speed int) *memberlisttest.Network {
	latency := time.Second / time.Duration(4*speed)
	network := memberlisttest.New(memberlisttest.Options{Faults: memberlisttest.Faults{Latency: latency}})
	t.Cleanup(network.Close)
	return network
}

func TestBurstOfLargeMessagesArrives(t *testing.T) {
	testkit.Heavy(t)
	for name, test := range map[string]struct {
		messages, speed int
		work            time.Duration // of NotifyMsg
		key             []byte
	}{
		"over a long distance":            {messages: 32, speed: 1},
		"over a long distance with a key": {messages: 32, speed: 1, key: nodetest.KeyA},
		"more than is read at a time":     {messages: 160, speed: 1},
		"for a slow program":              {messages: 100, speed: 100, work: time.Second / 5, key: nodetest.KeyA},
		"for a very slow program":         {messages: 240, speed: 100, work: time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				network := distant(t, test.speed)
				user := &nodetest.BulkUser{Before: func(string) { time.Sleep(test.work) }}
				start := func(u *nodetest.BulkUser, name string) *memberlist.Memberlist {
					c := u.Config(network, name)
					c.SecretKey = test.key
					return nodetest.Start(t, c)
				}
				nodetest.SendBurst(t, start(new(nodetest.BulkUser), "a"), start(user, "b"), test.messages, make([]byte, mib))
				time.Sleep(10 * time.Second)
				if got := int(user.Messages.Load()); got != test.messages {
					t.Errorf("%d of %d messages have arrived. The log:\n%s", got, test.messages, user.Log.Text())
				}
			})
		})
	}
}

func TestManyJoinsWithLargeStatesSucceed(t *testing.T) {
	testkit.Heavy(t)
	for _, test := range []struct {
		joins int
		merge time.Duration
	}{{40, 0}, {100, time.Second}} {
		synctest.Test(t, func(t *testing.T) {
			network := distant(t, 2)
			state := make([]byte, 1e6)
			start := func(u *nodetest.BulkUser, name string) *memberlist.Memberlist {
				c := u.Config(network, name)
				c.TCPTimeout = 2 * time.Second
				return nodetest.Start(t, c)
			}
			user := &nodetest.BulkUser{State: state, Before: func(method string) {
				if method == "MergeRemoteState" {
					time.Sleep(test.merge)
				}
			}}
			seed := start(user, "seed")
			var all sync.WaitGroup
			for i := range test.joins {
				m := start(&nodetest.BulkUser{State: state}, fmt.Sprint("n", i))
				all.Go(func() {
					if _, err := m.Join([]string{nodetest.Address(seed)}); err != nil {
						t.Errorf("one of %d joins: %v", test.joins, err)
					}
				})
			}
			all.Wait()
			time.Sleep(3 * time.Second)
			if got := int(user.States.Load()); got < test.joins {
				t.Errorf("the seed has merged %d of %d states", got, test.joins)
			}
		})
	}
}

// flooded is a node whose NotifyMsg handles one message at a time. Its peers write to unbuffered
// streams without a deadline, as hashicorp/memberlist does.
type flooded struct {
	*memberlist.Memberlist
	tap  *nodetest.TapTransport
	user nodetest.BulkUser
}

func newFlooded(t *testing.T, work time.Duration) *flooded {
	c, tap := nodetest.TapConfig("a")
	f := &flooded{tap: tap}
	turn := make(chan struct{}, 1)
	f.user.Before = func(method string) {
		if method != "NotifyMsg" {
			return
		}
		turn <- struct{}{}
		select {
		case <-time.After(work):
		case <-t.Context().Done():
		}
		<-turn
	}
	c.Delegate = &f.user
	c.Logger.SetOutput(&f.user.Log)
	f.Memberlist = nodetest.Start(t, c)
	return f
}

func (f *flooded) open(host string) net.Conn {
	near, far := net.Pipe()
	f.tap.Streams <- nodetest.SourceConn{Conn: far, Host: host}
	return near
}

// send begins n messages of size bytes, one after the other.
func (f *flooded) send(host string, n, size int) {
	frame := append(wire.UserHeader{UserMsgLen: size}.Append(nil), make([]byte, size)...)
	for range n {
		conn := f.open(host)
		go func() {
			conn.Write(frame)
			conn.Close()
		}()
		synctest.Wait()
	}
}

// plainJoin returns a join with a state of size bytes.
func plainJoin(size int) []byte {
	return append(wire.PushPullHeader{Join: true, UserStateLen: size}.Append(nil), make([]byte, size)...)
}

// packedJoin is like plainJoin, but the node learns the type only when it has the memory.
func packedJoin(size int) []byte { return wire.AppendCompressed(nil, plainJoin(size)) }

// wantAnswer checks that the node answers a ping, and this join.
func (f *flooded) wantAnswer(t *testing.T, host string, join []byte, within time.Duration) {
	t.Helper()
	for want, request := range map[wire.Type][]byte{wire.TypeAck: wire.Ping{}.Append(nil), wire.TypePushPull: join} {
		began := time.Now()
		conn := f.open(host)
		conn.Write(request)
		answer, _ := io.ReadAll(conn)
		if took := time.Since(began); len(answer) == 0 || wire.Type(answer[0]) != want || took > within {
			t.Errorf("%d bytes from %s got %q after %v, want type %d within %v", len(request), host, answer, took, want, within)
		}
	}
}

func TestNothingWaitsForASlowProgram(t *testing.T) {
	testkit.Heavy(t)
	synctest.Test(t, func(t *testing.T) {
		const messages = 240
		const work = time.Second / 2
		f := newFlooded(t, work)
		f.send("10.0.0.2", messages, mib)
		f.wantAnswer(t, "10.0.0.3", packedJoin(4*mib), 0)
		f.wantAnswer(t, "10.0.0.2", packedJoin(100), 0)
		f.wantAnswer(t, "10.0.0.2", packedJoin(4*mib), 0)
		time.Sleep(messages * work)
		synctest.Wait()
		if got := f.user.Messages.Load(); got != messages {
			t.Errorf("%d of %d messages have arrived. The log:\n%s", got, messages, f.user.Log.Text())
		}
	})
}

func TestLargeMessageAmongSmallerOnesIsNotLost(t *testing.T) {
	testkit.Heavy(t)
	synctest.Test(t, func(t *testing.T) {
		f := newFlooded(t, time.Second)
		f.send("10.0.0.2", 45, mib)
		f.send("10.0.0.2", 1, 19*mib)
		f.send("10.0.0.2", 100, mib)
		time.Sleep(3 * time.Minute)
		if got := f.user.Messages.Load(); got != 146 {
			t.Errorf("%d of 146 messages have arrived. The log:\n%s", got, f.user.Log.Text())
		}
	})
}

func memoryInUse() int {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int(stats.HeapAlloc + stats.StackInuse)
}

func TestFloodOfABlockedProgramKeepsNobodyOut(t *testing.T) {
	testkit.Heavy(t)
	const limit = 80 * mib
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(2 * limit))
	for size, messages := range map[int]int{1000: 6000, 300 << 10: 400} {
		synctest.Test(t, func(t *testing.T) {
			f := newFlooded(t, time.Hour)
			before := memoryInUse()
			for _, host := range []string{"10.0.0.2", "10.0.0.3"} {
				f.send(host, messages, size)
			}
			if used := memoryInUse() - before; used > limit+limit/8 {
				t.Errorf("messages of %d bytes take %d bytes, want about %d", size, used, limit)
			}
			streams := streamsOf(f.Memberlist)
			if streams.Inbound()+streams.Borrowed()+streams.LargeFrames() != 0 {
				t.Errorf("%d streams wait for a blocked program, with %d bytes", streams.Inbound(), streams.Borrowed())
			}
			for _, join := range [][]byte{packedJoin(100), plainJoin(mib), packedJoin(mib)} {
				f.wantAnswer(t, "10.0.0.2", join, 0)
				synctest.Wait()
			}
			if got := f.user.States.Load(); got != 3 {
				t.Errorf("%d states were merged during the flood, want all 3", got)
			}
			log := f.user.Log.Text()
			for _, want := range []string{"NotifyMsg is too slow", "wait for the Delegate already (limit 83886080)"} {
				if !strings.Contains(log, want) || strings.Contains(log, "port is open") {
					t.Errorf("the log must say %q, and not blame the port:\n%s", want, log)
				}
			}
		})
	}
}

// occupy lets host take all memory for large frames, with messages that arrive until d has passed.
func (f *flooded) occupy(host string, d time.Duration) {
	const size = 16*mib - 8<<10
	piece := make([]byte, 300<<10)
	for range stream.LargeBytes/size + 2 {
		conn := f.open(host)
		conn.Write(wire.UserHeader{UserMsgLen: size}.Append(nil))
		go func() {
			defer conn.Close()
			for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(time.Second / 2) {
				conn.Write(piece)
			}
		}()
		synctest.Wait()
	}
}

func TestSenderThatGivesUpIsBlamedOnTheLimit(t *testing.T) {
	testkit.Heavy(t)
	synctest.Test(t, func(t *testing.T) {
		f := newFlooded(t, 0)
		f.occupy("10.0.0.2", 2*time.Second)
		conn := f.open("10.0.0.2")
		conn.SetDeadline(time.Now().Add(time.Second))
		conn.Write(append(wire.UserHeader{UserMsgLen: mib}.Append(nil), make([]byte, mib)...))
		conn.Close()
		time.Sleep(5 * time.Second)
		if log := f.user.Log.Text(); !strings.Contains(log, "(limit 128 MiB and 8 more)") {
			t.Errorf("the log does not name the limit:\n%s", log)
		}
	})
}

// An old member list could bring back members that have gone.
func TestPushPullWaitsOnlyForTCPTimeout(t *testing.T) {
	testkit.Heavy(t)
	synctest.Test(t, func(t *testing.T) {
		f := newFlooded(t, 0)
		f.occupy("10.0.0.2", 8*time.Second)
		f.occupy("10.0.0.2", 16*time.Second)
		conn := f.open("10.0.0.2")
		go conn.Write(packedJoin(8 * mib))
		if answer, _ := io.ReadAll(conn); len(answer) > 0 && wire.Type(answer[0]) == wire.TypePushPull {
			t.Error("a push/pull that has waited for 16 s was answered")
		}
		time.Sleep(time.Second)
	})
}

// A push/pull that is refused because of the limit must not end one that is being answered.
func TestRefusedPushPullEndsNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, tap := nodetest.TapConfig("a")
		m := nodetest.Start(t, c)
		for i := range stream.MaxPushPulls + 1 {
			defer exchangeWith(tap, fmt.Sprint(i)).Close()
			time.Sleep(20 * time.Millisecond)
		}
		if n := streamsOf(m).PushPulls(); n != stream.MaxPushPulls {
			t.Errorf("%d push/pulls are in progress, want %d", n, stream.MaxPushPulls)
		}
	})
}
