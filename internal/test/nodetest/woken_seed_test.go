package nodetest

import (
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/internal/shell/driver"
	"github.com/swimguard/memberlist/internal/swim/core"
	"github.com/swimguard/memberlist/internal/wire"
)

// A node of this library has a cluster id, and advertises itself again if its join was ignored.
func TestWokenSeedListsOnlyAJoiningNodeWithoutAClusterID(t *testing.T) {
	for _, test := range []struct {
		header wire.PushPullHeader
		want   int
	}{
		{wire.PushPullHeader{Nodes: 1, Join: true}, 2},
		{wire.PushPullHeader{Nodes: 1, Join: true, Cluster: []byte("12345678")}, 1},
		{wire.PushPullHeader{Nodes: 1}, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			c, tap := TapConfig("a")
			c.ProbeInterval = time.Second
			c.PushPullInterval = time.Minute
			m := Start(t, c)
			synctest.Wait()
			// For the protocol, a pause is a timer that runs late.
			PartOf[driver.Driver](m).Step(func(s *core.Core, now time.Time) { s.Expire(now.Add(time.Minute)) })
			near, far := net.Pipe()
			tap.Streams <- far
			joiner := wire.NodeState{Name: []byte("b"), Addr: []byte{10, 0, 1, 2}, Port: 1, Incarnation: 1, Vsn: []byte{1, 5, 2, 0, 0, 0}}
			near.Write(joiner.Append(test.header.Append(nil)))
			io.ReadAll(near)
			synctest.Wait()
			if got := m.NumMembers(); got != test.want {
				t.Errorf("after %+v there are %d members, want %d", test.header, got, test.want)
			}
		})
	}
}
