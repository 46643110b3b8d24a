package nodetest

import (
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/wire"
)

// exchangeWith opens a stream to a node and sends it a push/pull with one member and a user
// state.
func exchangeWith(tap *TapTransport, member string) net.Conn {
	near, far := net.Pipe()
	tap.Streams <- far
	msg := wire.PushPullHeader{Nodes: 1, UserStateLen: 1, Join: true}.Append(nil)
	msg = wire.NodeState{Name: []byte(member), Addr: []byte{10, 0, 0, 1}, Port: 1, Incarnation: 1, Vsn: []byte{1, 5, 5, 0, 0, 0}}.Append(msg)
	near.Write(append(msg, 'x'))
	return near
}

// A node with too many push/pulls in progress refuses a Join. The error gives that reason, and
// does not blame the label.
func TestConcurrentPushPullsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, tap := TapConfig("a")
		Start(t, c)
		for i := range maxPushPulls {
			defer exchangeWith(tap, fmt.Sprint(i)).Close() // does not read the answer
		}
		synctest.Wait()
		b, theirs := TapConfig("b")
		theirs.Dialed = func(memberlist.Address, time.Duration) (net.Conn, error) {
			near, far := net.Pipe()
			tap.Streams <- far
			return near, nil
		}
		m := Start(t, b)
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

// R33 (ml#264): the log names a member whose streams fail while its packets arrive.
// Push/pulls with other members go on.
func TestFailingStreamsAreNoticed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, tap := TapConfig("a")
		w := &LogLines{}
		c.Logger, c.LogOutput = nil, w
		c.PushPullInterval = time.Second
		dialed := map[string]int{}
		tap.Dialed = func(a memberlist.Address, _ time.Duration) (net.Conn, error) {
			dialed[a.Name]++
			return nil, fmt.Errorf("refused")
		}
		Start(t, c)
		tap.Packets <- PacketOf(AliveMessage("b", 2))
		tap.Packets <- PacketOf(AliveMessage("c", 3))
		time.Sleep(time.Minute) // each push/pull chooses b or c at random
		synctest.Wait()
		if !strings.Contains(w.Text(), "[WARN] memberlist: Push/Pull with b failed: refused") || dialed["b"] < 3 || dialed["c"] < 3 {
			t.Errorf("dialed %v, log:\n%s", dialed, w.Text())
		}
	})
}

// If LocalState takes longer than TCPTimeout, the error of Join says so, and does not blame the label.
func TestJoinBlamesSlowLocalState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slow := &UserDelegate{}
		a, b := Pair(t, func(i int, c *memberlist.Config) {
			c.PushPullInterval = 0 // a periodic one could still be in LocalState when the test ends
			if i == 0 {
				c.Delegate = slow
			}
		})
		slow.SetOn(func(call string) {
			if strings.HasPrefix(call, "LocalState") {
				select {
				case <-time.After(3 * ConfigOf(a).TCPTimeout):
				case <-t.Context().Done():
				}
			}
		})
		_, err := a.Join([]string{Address(b)})
		if err == nil || !strings.Contains(err.Error(), "LocalState took 30s") || errors.Is(err, memberlist.ErrLabelMismatch) {
			t.Errorf("got %v", err)
		}
	})
}

// Dialers that send a hello and then nothing must not keep other nodes from joining.
func TestSilentDeltaSyncsHoldNoSlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := NewCrowded(t, nil)
		for range maxPushPulls {
			near, far := net.Pipe()
			defer near.Close()
			must(ConfigOf(w.B).Transport.(IngestingTransport).IngestStream(far))
			go io.Copy(io.Discard, near)
			near.Write(SyncFrame(wire.Sync{Kind: wire.SyncHello, Members: 202, Ask: 16}))
			synctest.Wait()
		}
		Join(t, w.A, w.B)
	})
}

// A host that opens many streams does not fill the log.
func TestOpenedStreamsDoNotFloodTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, tap := TapConfig("a")
		w := new(LogLines)
		c.Logger.SetOutput(w)
		m := Start(t, c)
		for range 100 {
			near, far := net.Pipe()
			tap.Streams <- far
			near.Close()
			synctest.Wait() // the logger also leaves lines out if many wait for the log at the same time
		}
		if n := strings.Count(w.Text(), "Stream connection"); n != logs.Burst {
			t.Errorf("%d lines about 100 streams", n)
		}
		m.Shutdown()
		if want := "[DEBUG] memberlist: suppressed 80 log lines: stream opened\n"; !strings.Contains(w.Text(), want) {
			t.Errorf("no line %q", want)
		}
	})
}

// R75: the log gets a few lines, not one for each stream.
func TestHTTPOnTheGossipPort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, tap := TapConfig("a")
		w := &LogLines{}
		c.Logger.SetOutput(w)
		Start(t, c)
		for range 100 {
			near, far := net.Pipe()
			tap.Streams <- far
			near.Write([]byte("GET /metrics HTTP/1.1\r\nHost: a\r\n\r\n"))
			near.Close()
		}
		synctest.Wait()
		if n := strings.Count(w.Text(), "[WARN]"); n == 0 || n > logs.Burst {
			t.Errorf("%d warnings logged", n)
		}
	})
}
