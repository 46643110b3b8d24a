//go:build linux

package stream_test

import (
	"io"
	"maps"
	"net"
	"os"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/shell/stream"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/nodetest"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

// keepAlives counts this process's descriptors of streams to and from the ports of the nodes, by
// the seconds until their keepalive.
func keepAlives(t *testing.T, nodes []*memberlist.Memberlist) map[int]int {
	ofNode := func(sa syscall.Sockaddr) bool {
		a, ok := sa.(*syscall.SockaddrInet4)
		return ok && slices.ContainsFunc(nodes, func(m *memberlist.Memberlist) bool { return int(m.LocalNode().Port) == a.Port })
	}
	files, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		t.Skip(err)
	}
	found := map[int]int{}
	for _, f := range files {
		fd, _ := strconv.Atoi(f.Name())
		near, _ := syscall.Getsockname(fd)
		if far, err := syscall.Getpeername(fd); err == nil && (ofNode(near) || ofNode(far)) {
			on, _ := syscall.GetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_KEEPALIVE)
			idle, _ := syscall.GetsockoptInt(fd, syscall.IPPROTO_TCP, syscall.TCP_KEEPIDLE)
			found[on*idle]++
		}
	}
	return found
}

// The scenario "idle" in test/system/netns counts the keepalives themselves.
func TestIdleConnsOnSockets(t *testing.T) {
	for name, stop := range plannedStops {
		t.Run(name, func(t *testing.T) {
			var nodes []*memberlist.Memberlist
			for _, name := range []string{"a", "b", "c", "d", "e"} {
				c := nodetest.Loopback(name)
				c.ProbeInterval, c.ProbeTimeout, c.SuspicionMult = 100*time.Millisecond, 50*time.Millisecond, 100
				labelAndKey(c)
				m := nodetest.Start(t, c)
				for _, other := range nodes {
					nodetest.Join(t, m, other)
				}
				nodes = append(nodes, m)
			}
			awaitIdleConns(t, 4, nodes...)
			testkit.Await(t, "four descriptors for each node", 10*time.Millisecond, time.Minute, func() (any, bool) {
				got := keepAlives(t, nodes)
				return got, maps.Equal(got, map[int]int{60: 2 * len(nodes), 120: 2 * len(nodes)})
			})
			time.Sleep(100 * time.Millisecond) // the node ignores the end of a younger connection

			if err := stop(nodes[0]); err != nil {
				t.Fatal(err)
			}
			nodes[0].Shutdown()
			time.Sleep(100 * time.Millisecond) // for an alarm, which must not come
			wantEvidence(t, nodes[1:], "a", memberlist.EvidenceWireBroken, false)

			for _, m := range nodes {
				m.Shutdown()
			}
			testkit.Await(t, "the end of all streams and goroutines", 10*time.Millisecond, 5*time.Second, func() (any, bool) {
				streams, stacks := keepAlives(t, nodes), testkit.Goroutines()
				return []any{streams, stacks}, len(streams) == 0 && stacks == ""
			})
		})
	}
}

// A member that accepts late has read all that the opener sent. Then it must not see the plain end of the stream.
func TestAbandonedIdleConnIsReset(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	opener, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	member, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer member.Close()
	stream.AbandonIdleConn(opener)
	if _, err := io.ReadAll(member); stream.EndingOf(err) != swim.ConnReset {
		t.Errorf("the stream has ended with the error %v", err)
	}
}
