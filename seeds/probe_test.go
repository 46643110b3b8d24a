package seeds

import (
	"context"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/serf"
)

// expectReady takes a part of the error, or "" for none.
func (w *world) expectReady(after time.Duration, list *memberlist.Memberlist, want string) {
	w.t.Helper()
	time.Sleep(after)
	if err := Ready(list); (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
		w.t.Errorf("got %v, want %q", err, want)
	}
}

func TestReadyFromTheJoinUntilTheLeaveBegins(t *testing.T) {
	inWorld(t, func(w *world) {
		list := w.start(0)
		w.expectReady(0, list, "not joined")
		w.follow(list, fixed(addressOf(1)))
		w.expectReady(5*time.Minute, list, "connection refused")
		seed := w.start(1)
		w.expectReady(30*time.Second, list, "")
		seed.Shutdown()
		w.expectReady(time.Minute, list, "")
		w.start(1)
		time.Sleep(time.Minute)
		w.network.SetLink("n0", "n1", memberlisttest.Faults{Latency: time.Second})
		go list.Leave(time.Minute)
		w.expectReady(time.Millisecond, list, "left")
	})
}

func TestReadyOfAFirstNodeAndWithoutFollow(t *testing.T) {
	inWorld(t, func(w *world) {
		only, first, plain := w.start(0), w.start(1), w.start(2)
		w.follow(only, fixed(addressOf(0)))
		w.follow(first, fixed(addressOf(1), addressOf(9)))
		w.expectReady(time.Second, only, "")
		w.expectReady(50*time.Second, first, "not joined")
		w.expectReady(20*time.Second, first, "")
		w.expectReady(0, plain, "not joined")
		plain.Join(addresses(0, 1))
		w.expectReady(0, plain, "")
		plain.Shutdown()
		w.expectReady(0, plain, "shut down")
	})
}

func TestReadyFailsWhileTheNameIsTaken(t *testing.T) {
	inWorld(t, func(w *world) {
		w.start(0)
		w.start(1).Join(addresses(0, 1))
		twin := w.start(2, func(c *memberlist.Config) { c.Name = "n1" })
		w.follow(twin, fixed(addressOf(0)))
		w.expectReady(20*time.Second, twin, "under this name")
	})
}

func TestReadyFailsWhileSerfSendsItsLeaveIntent(t *testing.T) {
	inWorld(t, func(w *world) {
		var node *serf.Serf
		for _, name := range []string{"a", "b"} {
			conf := serf.DefaultConfig()
			conf.NodeName, conf.LogOutput = name, io.Discard
			conf.MemberlistConfig.Transport, conf.MemberlistConfig.LogOutput = w.network.Transport(name), io.Discard
			var err error
			if node, err = serf.Create(conf); err != nil {
				w.t.Fatal(err)
			}
			defer node.Shutdown()
			node.Join([]string{"10.0.0.1"}, false)
		}
		w.expectReady(time.Second, node.Memberlist(), "")
		go node.LeaveContext(context.Background())
		w.expectReady(time.Microsecond, node.Memberlist(), "is leaving")
	})
}
