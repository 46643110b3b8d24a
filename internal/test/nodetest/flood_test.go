// Load tests on loopback: an attacker floods a node that has five healthy peers.

package nodetest

import (
	"context"
	"crypto/rand"
	"fmt"
	"net"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
)

// During an attack the node must not lose its peers, and its memory must stay bounded.
// Within hostileRecovery after the attack it must answer all peers again.
const (
	hostileLasts   = time.Second // the least duration of an attack
	hostileSamples = 20          // the fewest pings, and suspect messages, in an attack

	// hostileMemory is how many bytes an attack may add to the heap of the test process,
	// which holds the attacker and all six nodes.
	hostileMemory = 256 << 20
)

// maxStreamsPerSource is how many streams of one host a node serves at once.
const maxStreamsPerSource = maxStreams / 2

func TestFloodsCauseNoFalseDeath(t *testing.T) {
	testkit.Slow(t)
	forged := new(atomic.Uint32)
	name := func() []byte { return fmt.Appendf(nil, "forged%d", forged.Add(1)) }
	junk := make([]byte, 1200)
	rand.Read(junk)
	zeros := append([]byte{byte(wire.TypeUser)}, make([]byte, 39<<20)...)
	bomb, smallBomb := wire.AppendCompressed(nil, zeros), wire.AppendCompressed(nil, zeros[:560<<10])
	floods := []struct {
		name   string
		attack func(ctx context.Context, to *net.TCPAddr)
	}{
		{"junk", packetFlood(func() []byte { return junk })},
		{"bombs, 300 KB a second", pacedFlood(300e3, bomb)},
		{"bombs, 30 MB a second", pacedFlood(30e6, bomb)},
		{"small bombs, 30 MB a second", pacedFlood(30e6, smallBomb)},
		{"decodable junk", packetFlood(func() []byte { return wire.Ack{SeqNo: forged.Add(1)}.Append(nil) })},
		{"alive", packetFlood(func() []byte {
			return wire.Alive{Incarnation: 1, Node: name(), Addr: []byte{127, 0, 0, 9}, Port: 9, Vsn: []byte{1, 5, 2, 0, 0, 0}}.Append(nil)
		})},
		{"suspect", packetFlood(func() []byte { return wire.Suspect{Incarnation: 1, Node: name(), From: name()}.Append(nil) })},
		{"dead", packetFlood(func() []byte { return wire.Dead{Incarnation: 1, Node: name(), From: name()}.Append(nil) })},
		{"silent streams", streamFlood(nil, false)},
		{"streams that begin and stop", streamFlood(wire.PushPullHeader{Nodes: wire.MaxNodeStates}.Append(nil), false)},
		{"streams that are closed at once", streamFlood([]byte("\x00"), true)},
		{"exchanges that stop before their user state", streamFlood(wire.PushPullHeader{UserStateLen: 1 << 20}.Append(nil), false)},
		{"exchanges that come byte by byte", tricklingFlood},
	}
	for _, flood := range testkit.Sample(t, floods, floods[:1]) {
		t.Run(flood.name, func(t *testing.T) {
			if testkit.RaceEnabled && strings.Contains(flood.name, "bombs") {
				t.Skip("the race detector slows decompression far below decompressRate")
			}
			m, peers := hostileCluster(t)
			var before, after runtime.MemStats
			runtime.GC()
			runtime.ReadMemStats(&before)
			ctx, cancel := context.WithCancel(context.Background())
			defer cancel()
			addr := &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: int(m.LocalNode().Port)}
			sent.Store(0)
			began, used, waited := time.Now(), testkit.CPUTime(), testkit.WaitedForCPU()
			enough := func(n int) bool {
				return time.Since(began) >= hostileLasts && (n >= hostileSamples || testkit.RaceEnabled)
			}
			var attack, samples sync.WaitGroup
			attack.Go(func() { flood.attack(ctx, addr) })
			var asked, answered, suspect, refuted int
			samples.Go(func() { asked, answered = pingUntil(enough, peers[0], m) })
			samples.Go(func() { suspect, refuted = accuseUntil(enough, m, addr) })
			samples.Wait()
			lasted := time.Since(began)
			used, waited = testkit.CPUTime()-used, testkit.WaitedForCPU()-waited
			cancel()
			attack.Wait()
			runtime.ReadMemStats(&after)
			t.Logf("%.1f MB/s in packets for %.1f s; %.1f s on CPUs and %.1f s waiting for them; %d of %d pings answered and %d of %d suspect messages refuted meanwhile; heap %+d MB",
				float64(sent.Load())/1e6/lasted.Seconds(), lasted.Seconds(), used.Seconds(), waited.Seconds(), answered, asked, refuted, suspect, (int64(after.HeapAlloc)-int64(before.HeapAlloc))>>20)
			// Under the race detector the node is ten times slower, but the kernel is
			// not, so packets are lost before the node reads them.
			if !testkit.RaceEnabled {
				if refuted < suspect/4 {
					t.Errorf("%d of %d suspect messages were refuted", refuted, suspect)
				}
				if answered < asked/2 { // R72
					t.Errorf("%d of %d pings were answered", answered, asked)
				}
			}
			if grown := int64(after.HeapAlloc) - int64(before.HeapAlloc); grown > hostileMemory {
				t.Errorf("the heap grew by %d MB", grown>>20)
			}
			for _, peer := range peers {
				if n := Find(m, peer.LocalNode().Name); n == nil {
					t.Errorf("%s was lost", peer.LocalNode().Name)
				}
			}
			if why, ok := recovers(m, peers); !ok {
				t.Error(why)
			}
		})
	}
}

// pingUntil pings m without a pause and counts the answers.
func pingUntil(enough func(asked int) bool, from, m *memberlist.Memberlist) (asked, answered int) {
	for !enough(asked) {
		asked++
		if _, err := from.Ping(m.LocalNode().Name, &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1), Port: int(m.LocalNode().Port)}); err == nil {
			answered++
		}
	}
	return asked, answered
}

// accuseUntil sends m suspect messages about itself without a pause, and counts how many m refutes
// within 200 ms.
func accuseUntil(enough func(suspect int) bool, m *memberlist.Memberlist, addr *net.TCPAddr) (suspect, refuted int) {
	conn, err := net.Dial("udp", addr.String())
	if err != nil {
		return hostileSamples, 0
	}
	defer conn.Close()
	tick := time.NewTicker(time.Millisecond)
	defer tick.Stop()
	for !enough(suspect) {
		now := IncarnationInTable(m, m.LocalNode().Name)
		suspect++
		conn.Write(wire.Suspect{Incarnation: now, Node: []byte(m.LocalNode().Name), From: []byte("node1")}.Append(nil))
		for end := time.Now().Add(200 * time.Millisecond); ; <-tick.C {
			if IncarnationInTable(m, m.LocalNode().Name) > now {
				refuted++
				break
			}
			if time.Now().After(end) {
				break
			}
		}
	}
	return suspect, refuted
}

// sent is how many bytes the current flood of packets has sent.
var sent atomic.Int64

func packetFlood(packet func() []byte) func(context.Context, *net.TCPAddr) {
	return func(ctx context.Context, to *net.TCPAddr) {
		conn, err := net.Dial("udp", to.String())
		if err != nil {
			return
		}
		defer conn.Close()
		for ctx.Err() == nil {
			n, _ := conn.Write(packet()) // an error is a lost packet
			sent.Add(int64(n))
		}
	}
}

func pacedFlood(bytesPerSecond float64, packet []byte) func(context.Context, *net.TCPAddr) {
	return func(ctx context.Context, to *net.TCPAddr) {
		conn, err := net.Dial("udp", to.String())
		if err != nil {
			return
		}
		defer conn.Close()
		tick := time.NewTicker(time.Millisecond)
		defer tick.Stop()
		// If the process waits longer for a CPU than it runs, the flood shrinks in that ratio.
		// Otherwise the test would measure the machine.
		began, used, waited := time.Now(), testkit.CPUTime(), testkit.WaitedForCPU()
		for share, measured := 1.0, began; ctx.Err() == nil; <-tick.C {
			if time.Since(measured) >= 50*time.Millisecond {
				ran, stood := testkit.CPUTime()-used, max(0, testkit.WaitedForCPU()-waited)
				share, measured = min(1, float64(ran+1)/float64(stood+1)), time.Now()
			}
			for due := share * bytesPerSecond * time.Since(began).Seconds(); float64(sent.Load()) < due && ctx.Err() == nil; {
				n, _ := conn.Write(packet)
				sent.Add(int64(max(n, 1)))
			}
		}
	}
}

// streamFlood opens more streams than the node serves for one host, and writes begin to
// each. It closes each stream at once if hangUp is set, and otherwise when the flood ends.
func streamFlood(begin []byte, hangUp bool) func(context.Context, *net.TCPAddr) {
	return func(ctx context.Context, to *net.TCPAddr) {
		var conns []net.Conn
		for ctx.Err() == nil && len(conns) < maxStreamsPerSource+100 {
			conn, err := net.DialTimeout("tcp", to.String(), 100*time.Millisecond)
			if err != nil {
				continue
			}
			conn.Write(begin)
			if hangUp {
				conn.Close()
				continue
			}
			conns = append(conns, conn)
		}
		<-ctx.Done()
		for _, c := range conns {
			c.Close()
		}
	}
}

// tricklingFlood opens push/pulls whose user state arrives one byte every 50 ms.
func tricklingFlood(ctx context.Context, to *net.TCPAddr) {
	var conns []net.Conn
	for ctx.Err() == nil && len(conns) < maxStreamsPerSource {
		conn, err := net.DialTimeout("tcp", to.String(), 100*time.Millisecond)
		if err != nil {
			continue
		}
		defer conn.Close()
		conns = append(conns, conn)
	}
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for _, b := range append(wire.PushPullHeader{UserStateLen: 1 << 20}.Append(nil), make([]byte, 1<<20)...) {
		for _, conn := range conns {
			conn.Write([]byte{b})
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}
