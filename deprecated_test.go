package memberlist_test

//lint:file-ignore SA1019 These tests hold what the deprecated names promise.

import (
	"fmt"
	"io"
	"reflect"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
)

// startJoined starts a member for each name, and joins it to the first. events is the delegate of the first.
func startJoined(t *testing.T, events memberlist.EventDelegate, names ...string) (network *memberlisttest.Network, lists []*memberlist.Memberlist) {
	cluster := memberlisttest.NewCluster(t, 0, func(c *memberlist.Config) {
		c.Wires, c.LogOutput = 0, io.Discard
		c.AwarenessMaxMultiplier = 1 // failed probes do not slow the next ones
		if c.Name == names[0] {
			c.Events = events
		}
	})
	for _, name := range names {
		cluster.Add(name)
		synctest.Wait() // the seed merges after it has answered, so the next join could overtake this one
	}
	return cluster.Network, cluster.Members()
}

func TestDoubtfulReportsANodeWhoseProbesAllFail(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		names := []string{"a", "b", "c", "d", "e", "f", "g", "h"}
		network, lists := startJoined(t, nil, names...)
		time.Sleep(10 * time.Second)
		if lists[0].Doubtful() {
			t.Error("a healthy node is doubtful")
		}
		for _, other := range names[1:] {
			network.Cut("a", other)
		}
		for range 120 { // a must go on receiving, because a node that is isolated withholds no suspect message
			if err := lists[1].SendBestEffort(lists[0].LocalNode(), []byte("noise")); err != nil {
				t.Fatal(err)
			}
			time.Sleep(100 * time.Millisecond)
		}
		if !lists[0].Doubtful() {
			t.Error("a node whose probes have failed for 12 intervals is not doubtful")
		}
	})
}

// stuckAtB is an EventDelegate whose NotifyJoin about b returns when release is closed.
type stuckAtB struct {
	memberlisttest.Events
	release chan struct{}
}

func (d *stuckAtB) NotifyJoin(n *memberlist.Node) {
	if n.Name == "b" {
		<-d.release
	}
}

func TestEventBacklogCountsTheEventsThatWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := &stuckAtB{release: make(chan struct{})}
		_, lists := startJoined(t, d, "a", "b", "c", "d")
		if got := lists[0].EventBacklog(); got != 2 {
			t.Errorf("%d events wait, want the joins of c and d", got)
		}
		close(d.release)
		synctest.Wait()
		if got := lists[0].EventBacklog(); got != 0 {
			t.Errorf("%d events wait after the delegate has returned", got)
		}
	})
}

func TestGoStringShowsNoKey(t *testing.T) {
	ring, err := memberlist.NewKeyring(nil, []byte("0123456789abcdef"))
	if err != nil {
		t.Fatal(err)
	}
	for want, k := range map[string]fmt.GoStringer{"keyring of 1 keys": ring, "no keyring": (*memberlist.Keyring)(nil)} {
		if got := k.GoString(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestDroppedCountsEachPacketThatIsNeverRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network memberlist.MockNetwork
		a, b := network.NewTransport("a"), network.NewTransport("b")
		send := func(packets, size int, want uint64) {
			t.Helper()
			for range packets {
				if _, err := a.WriteToAddress(make([]byte, size), memberlist.Address{Name: "b"}); err != nil {
					t.Fatal(err)
				}
			}
			if got := b.Dropped(); got != want {
				t.Errorf("%d packets dropped, want %d", got, want)
			}
		}
		send(2000, 1, 0)
		send(1, 64<<20, 1)
		<-b.PacketCh()
		b.Shutdown()
		send(0, 1, 2000)
		b.Shutdown()
		send(1, 1, 2001)
	})
}

func TestMockTransportIsComparable(t *testing.T) {
	if !reflect.TypeFor[memberlist.MockTransport]().Comparable() {
		t.Error("MockTransport is not comparable")
	}
}
