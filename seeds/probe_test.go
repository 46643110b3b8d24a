package seeds

import (
	"context"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/nodetest"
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

func TestReadyWaitsForEventsButNotForSilentSeeds(t *testing.T) {
	inWorld(t, func(w *world) {
		w.start(0)
		w.start(1).Join(addresses(0, 1))
		w.start(2).Join(addresses(0, 1))
		w.start(3)
		w.network.Partition([]string{"n3"})
		list := w.start(4, func(c *memberlist.Config) {
			c.Events = nodetest.JoinFunc(func(*memberlist.Node) { time.Sleep(time.Second) })
		})
		w.follow(list, fixed(addressOf(0), addressOf(3)))
		w.expectReady(1500*time.Millisecond, list, "not joined")
		w.expectReady(2*time.Second, list, "")
	})
}

type misadvertised struct{ *memberlisttest.Transport }

func (misadvertised) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	return net.IP{10, 1, 0, 99}, 7946, nil
}

func TestReadyFailsWhileTheNodeIsUnreachable(t *testing.T) {
	inWorld(t, func(w *world) {
		w.start(0)
		list := w.start(1, func(c *memberlist.Config) { c.Transport = misadvertised{c.Transport.(*memberlisttest.Transport)} })
		w.network.SetLink("n0", "n1", memberlisttest.Faults{Loss: 1})
		list.Join(addresses(0, 1))
		w.expectReady(2*time.Minute, list, "cannot reach")
	})
}

func TestNodeOutsideItsSeedsWarnsOnlyIfItIsProbed(t *testing.T) {
	for _, probed := range []bool{false, true} {
		inWorld(t, func(w *world) {
			log := new(nodetest.LogLines)
			list := w.start(0, func(c *memberlist.Config) { c.LogOutput = log })
			w.follow(list, fixed(addressOf(1)))
			if probed {
				w.expectReady(0, list, "not joined")
			}
			time.Sleep(2 * time.Minute)
			if strings.Contains(strings.ToLower(log.Text()), "ready") != probed {
				w.t.Errorf("probed: %v\n%s", probed, log.Text())
			}
		})
	}
}

// slowly takes a millisecond for each member, and two seconds for each ping.
type slowly struct{ memberlist.NopDelegate }

func (slowly) NotifyAlive(*memberlist.Node) error {
	time.Sleep(time.Millisecond)
	return nil
}

func (slowly) NotifyPingComplete(*memberlist.Node, time.Duration, []byte) {
	time.Sleep(2 * time.Second)
}

func TestReadyWaitsForTheWholeJoinAndNoLonger(t *testing.T) {
	inWorld(t, func(w *world) {
		w.addAbsent(w.start(0), 600)
		list := w.start(600, func(c *memberlist.Config) { c.Alive = slowly{} })
		go list.Join(addresses(0, 1))
		w.expectReady(400*time.Millisecond, list, "not joined")
		w.expectReady(400*time.Millisecond, list, "")
	})
	inWorld(t, func(w *world) {
		w.start(0)
		list := w.start(1, func(c *memberlist.Config) { c.Ping = slowly{} })
		list.Join(addresses(0, 1))
		w.expectReady(time.Minute, list, "")
		list.Shutdown()
		time.Sleep(2 * time.Second) // the last callback ends
	})
}
