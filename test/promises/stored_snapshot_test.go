package promises

import (
	"encoding/json"
	"errors"
	"io"
	"log"
	"maps"
	"net"
	"path/filepath"
	"reflect"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/serf"
)

// snapshotContent is what the member "self" knew when it stopped. testdata/input/snapshot.go prints it.
type snapshotContent struct {
	Alive, Failed                 map[string]string // addresses by name
	Clock, EventClock, QueryClock serf.LamportTime
}

func writeSnapshots(t *testing.T, release *tree, dir string, c *content) {
	out := release.runProgram(t, release.dir, readFile(t, "testdata/input", "snapshot.go"), dir)
	must(t, json.Unmarshal([]byte(out), &c.Snapshots))
}

// openSnapshots always uses today's library.
func openSnapshots(t *testing.T, _ *tree, dir string, c content) {
	if len(c.Snapshots) == 0 {
		t.Fatal(contentFile, "has no snapshot")
	}
	for name, want := range c.Snapshots {
		openSnapshot(t, dir, name, want)
	}
}

// A Snapshotter shows the living members and the clocks. The failed members show only in whom a restarted
// node dials, and only if no other member was alive.
func openSnapshot(t *testing.T, dir, name string, want snapshotContent) {
	stored := readFile(t, dir, name)
	stop := make(chan struct{})
	_, s, err := serf.NewSnapshotter(filepath.Join(dir, name), 1<<20, false, log.New(t.Output(), "", 0), new(serf.LamportClock), nil, stop)
	must(t, err)
	got := snapshotContent{map[string]string{}, want.Failed, s.LastClock(), s.LastEventClock(), s.LastQueryClock()}
	for _, n := range s.AliveNodes() {
		got.Alive[n.Name] = n.Addr
	}
	close(stop)
	s.Wait()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s opens as\n%+v, want\n%+v", name, got, want)
	}

	others := maps.Clone(want.Alive)
	delete(others, "self")
	if len(others) == 0 {
		others = want.Failed
	}
	synctest.Test(t, func(t *testing.T) {
		network, config := &deadNetwork{dialed: map[string]string{}}, serf.DefaultConfig()
		config.NodeName, config.SnapshotPath, config.LogOutput = "self", writeFile(t, dir, "again", stored), io.Discard
		config.MemberlistConfig.Transport, config.MemberlistConfig.LogOutput = network, io.Discard
		node, err := serf.Create(config)
		must(t, err)
		time.Sleep(10 * time.Minute) // on a virtual clock
		must(t, node.Shutdown())
		if !maps.Equal(network.dialed, others) {
			t.Errorf("a node with %s dials %v, want %v", name, network.dialed, others)
		}
	})
}

// deadNetwork is a transport that reaches nobody, and notes whom its node dials.
type deadNetwork struct {
	mu     sync.Mutex
	dialed map[string]string // addresses by name
}

var errDeadNetwork = errors.New("this network reaches nobody")

func (n *deadNetwork) DialAddressTimeout(to memberlist.Address, _ time.Duration) (net.Conn, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.dialed[to.Name] = to.Addr
	return nil, errDeadNetwork
}

func (*deadNetwork) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	return net.IPv4(127, 0, 0, 1), 1, nil
}

func (*deadNetwork) WriteToAddress([]byte, memberlist.Address) (time.Time, error) {
	return time.Now(), errDeadNetwork
}

func (*deadNetwork) WriteTo([]byte, string) (time.Time, error)           { return time.Now(), errDeadNetwork }
func (*deadNetwork) DialTimeout(string, time.Duration) (net.Conn, error) { return nil, errDeadNetwork }
func (*deadNetwork) PacketCh() <-chan *memberlist.Packet                 { return nil }
func (*deadNetwork) StreamCh() <-chan net.Conn                           { return nil }
func (*deadNetwork) Shutdown() error                                     { return nil }
