package stream_test

import (
	"io"
	"math/rand/v2"
	"net"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/internal/shell/stream"
	"github.com/swimguard/memberlist/internal/sockets"
	"github.com/swimguard/memberlist/internal/streamlimit"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
)

// silent opens n streams on which nothing is sent.
func (f *flooded) silent(host string, n int) (conns []net.Conn) {
	for range n {
		conns = append(conns, f.open(host))
	}
	synctest.Wait()
	return conns
}

func countOpen(conns []net.Conn) (n int) {
	for _, conn := range conns {
		if conn.SetDeadline(time.Time{}) == nil { // a Pipe refuses that once the other end is closed
			n++
		}
	}
	return n
}

func TestMessagesBeyondTheServedStreamsArrive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFlooded(t, 0)
		f.silent("10.0.0.2", 512)
		f.send("10.0.0.2", 100, 1000)
		if got := f.user.Messages.Load(); got != 0 {
			t.Errorf("%d messages have passed the 512 streams of their host, want none", got)
		}
		time.Sleep(11 * time.Second)
		if got := f.user.Messages.Load(); got != 100 {
			t.Errorf("%d of 100 messages have arrived. The log:\n%s", got, f.user.Log.Text())
		}
	})
}

func TestQueueOfStreamsIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		perHost := min(8192, sockets.FileLimit()/4) / 2
		f := newFlooded(t, 0)
		var all []net.Conn
		for _, host := range []string{"10.0.0.2", "10.0.0.3"} {
			f.wantAnswer(t, "10.0.0.4", packedJoin(mib), 0)
			synctest.Wait()
			conns := f.silent(host, 512+perHost+10)
			if got := countOpen(conns); got != 512+perHost {
				t.Errorf("%s has %d streams, want %d", host, got, 512+perHost)
			}
			all = append(all, conns...)
		}
		if got := countOpen(f.silent("10.0.0.5", 10)); got > 1 { // an odd limit leaves one place
			t.Errorf("a third host has %d streams beyond the limit", got)
		}
		if log := f.user.Log.Text(); !strings.Contains(log, "Too many streams") {
			t.Errorf("the log does not report the closed streams:\n%s", log)
		}
		f.Shutdown()
		if got := countOpen(all); got != 0 {
			t.Errorf("%d streams are open after Shutdown, want none", got)
		}
	})
}

// An old member list could bring back members that have gone.
func TestQueuedPushPullWaitsOnlyForTCPTimeout(t *testing.T) {
	for ahead, wantAnswer := range map[int]bool{512: true, 1024: false} {
		synctest.Test(t, func(t *testing.T) {
			f := newFlooded(t, 0)
			f.silent("10.0.0.2", 512)
			time.Sleep(time.Second)
			f.silent("10.0.0.2", ahead-512)
			conn := f.open("10.0.0.2")
			go conn.Write(plainJoin(1))
			answer, _ := io.ReadAll(conn)
			answered := len(answer) > 0 && wire.Type(answer[0]) == wire.TypePushPull
			if answered != wantAnswer {
				t.Errorf("behind %d silent streams: answered is %v, want %v", ahead, answered, wantAnswer)
			}
		})
	}
}

func TestMessagesThatWaitForMemoryKeepNoPingOut(t *testing.T) {
	testkit.Heavy(t)
	synctest.Test(t, func(t *testing.T) {
		f := newFlooded(t, 0)
		for range 2 { // the second round needs the places of the first
			f.occupy("10.0.0.2", 5*time.Second)
			f.send("10.0.0.2", 520, 300<<10)
			f.wantAnswer(t, "10.0.0.2", packedJoin(100), 0)
			time.Sleep(6 * time.Second)
			if got := f.user.Messages.Swap(0); got != 520 {
				t.Errorf("%d of 520 messages have arrived. The log:\n%s", got, f.user.Log.Text())
			}
		}
	})
}

// A compressed message waits for memory twice: to be read, and to be decompressed.
func TestStreamThatWaitsTwicePassesItsTurnOnOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFlooded(t, 0)
		streams := streamsOf(f.Memberlist)
		pool := streams.NewConn(nil, false).Slots()
		for range pool.Most {
			pool.TryTake(nil, netip.Addr{})
		}
		var loans []*streamlimit.Slot
		for _, size := range []int{mib, stream.LargeBytes - mib} {
			loan := streamlimit.NewSlot(nil, netip.Addr{})
			pool.Take(t.Context(), loan, size, nil)
			loans = append(loans, loan)
		}
		streams.HoldTurn() // so that a turn that ends twice shows in the count, and causes no panic

		msg := make([]byte, mib)
		rand.NewChaCha8([32]byte{}).Read(msg[:300<<10]) // still a large frame when compressed
		frame := append(wire.UserHeader{UserMsgLen: len(msg)}.Append(nil), msg...)
		go f.open("10.0.0.2").Write(wire.AppendCompressed(nil, frame))
		for i, loan := range loans {
			synctest.Wait()
			if served, got := streams.Inbound(), f.user.Messages.Load(); served != 1 || got != 0 {
				t.Errorf("wait %d: %d streams have a turn and %d messages have arrived, want 1 (the held turn) and 0", i+1, served, got)
			}
			pool.Leave(loan)
		}
		synctest.Wait()
		if served, got := streams.Inbound(), f.user.Messages.Load(); served != 1 || got != 1 {
			t.Errorf("at the end: %d streams have a turn and %d messages have arrived, want 1 and 1", served, got)
		}
	})
}
