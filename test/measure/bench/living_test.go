package bench

import (
	"fmt"
	"io"
	"net"
	"os"
	"runtime"
	"testing"
	"testing/synctest"
	"time"
)

// BenchmarkLiving measures the memory of a node that has run in a cluster with the default
// configuration for two or twelve minutes. After twelve minutes the probe log of this library is
// full. The time is that of testing/synctest, so a busy machine does not change the result. The
// network is not counted. Run each row in a process of its own, as the command vs does.
func BenchmarkLiving(b *testing.B) {
	for _, c := range []struct{ size, minutes int }{{8, 12}, {64, 12}, {256, 2}} {
		b.Run(fmt.Sprintf("nodes=%d", c.size), func(b *testing.B) {
			benchmarkLiving(b, c.size, time.Duration(c.minutes)*time.Minute)
		})
	}
}

func benchmarkLiving(b *testing.B, size int, age time.Duration) {
	total := max(size, 64) // with fewer nodes, the reserves of the runtime would hide the result
	var heap, stacks, nodes uint64
	run := func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			h, s := live(t, total, size, age)
			heap, stacks, nodes = heap+h, stacks+s, nodes+uint64(total)
		})
	}
	everything := func(_, _ string) (bool, error) { return true, nil }
	for range b.N {
		// Only a test can have virtual time. RunTests runs the test more than once if -count says so.
		if !testing.RunTests(everything, []testing.InternalTest{{Name: b.Name(), F: run}}) {
			b.Fatal("the clusters did not live")
		}
	}
	b.ReportMetric(0, "ns/op") // means nothing here
	b.ReportMetric(float64(heap)/float64(nodes), "heap-bytes/node")
	b.ReportMetric(float64(stacks)/float64(nodes), "stack-bytes/node")
	b.ReportMetric(float64(heap+stacks)/float64(nodes), "bytes/node")
}

// live returns the memory that total nodes use at the given age, in clusters of the given size. The
// nodes join one after the other.
func live(t *testing.T, total, size int, age time.Duration) (heap, stacks uint64) {
	transports := make([]*quietTransport, total)
	network := make(map[string]*quietTransport, total)
	for i := range transports {
		transports[i] = newQuietTransport(network, i)
	}
	nodes := make([]*Memberlist, total)
	heap, stacks = heapInUse(), stacksInUse()
	for i := range nodes {
		c := defaultConfig()
		c.Name = fmt.Sprintf("node-%03d", i)
		c.Transport, c.LogOutput = transports[i], io.Discard
		m, err := create(c)
		if err != nil {
			t.Fatal(err)
		}
		defer m.Shutdown()
		nodes[i] = m
		if seed := i - i%size; seed != i {
			if _, err := m.Join([]string{transports[seed].addr.String()}); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(10 * time.Millisecond)
	}
	time.Sleep(age)
	synctest.Wait()
	heap, stacks = heapInUse()-heap, stacksInUse()-stacks
	missing := 0
	for _, m := range nodes {
		missing += size - m.NumMembers()
	}
	if views := total * size; missing > views/1000 { // v0.7.0 sometimes needs more time to spread the last joins
		t.Errorf("the nodes do not know one another: %d of %d views are missing", missing, views)
	}
	return heap, stacks
}

// stacksInUse is the memory of the stacks of all goroutines.
func stacksInUse() uint64 {
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.StackInuse
}

// quietTransport connects the nodes of one process. It keeps only the packets that wait to be read.
// Like a socket, it drops packets when its buffer is full.
type quietTransport struct {
	addr    *net.UDPAddr
	network map[string]*quietTransport // by address; never modified while nodes live
	packets chan *Packet
	streams chan net.Conn
}

func newQuietTransport(network map[string]*quietTransport, i int) *quietTransport {
	t := &quietTransport{
		addr:    &net.UDPAddr{IP: net.IPv4(10, 0, byte(i>>8), byte(i)).To4(), Port: 7946},
		network: network,
		packets: make(chan *Packet, 256),
		streams: make(chan net.Conn),
	}
	network[t.addr.String()] = t
	return t
}

func (t *quietTransport) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	return t.addr.IP, t.addr.Port, nil
}

func (t *quietTransport) WriteTo(b []byte, addr string) (time.Time, error) {
	now := time.Now()
	select {
	case t.network[addr].packets <- &Packet{Buf: append([]byte(nil), b...), From: t.addr, Timestamp: now}:
	default:
	}
	return now, nil
}

func (t *quietTransport) WriteToAddress(b []byte, a Address) (time.Time, error) {
	return t.WriteTo(b, a.Addr)
}

func (t *quietTransport) PacketCh() <-chan *Packet { return t.packets }

func (t *quietTransport) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	near, far := net.Pipe()
	select {
	case t.network[addr].streams <- far:
		return near, nil
	case <-time.After(timeout):
		return nil, os.ErrDeadlineExceeded
	}
}

func (t *quietTransport) DialAddressTimeout(a Address, timeout time.Duration) (net.Conn, error) {
	return t.DialTimeout(a.Addr, timeout)
}

func (t *quietTransport) StreamCh() <-chan net.Conn { return t.streams }

func (t *quietTransport) Shutdown() error { return nil }
