package packet

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	metrics "github.com/hashicorp/go-metrics"

	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/meter"
	"github.com/swimguard/memberlist/internal/shell/life"
	"github.com/swimguard/memberlist/internal/shell/report"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/metertest"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

// senderTo returns a Sender that has only an outbox, and a custom transport that calls write.
func senderTo(write func(buf []byte, addr string)) *Sender {
	return &Sender{
		transport: Transport{Custom: func(buf []byte, addr, _ string) error { write(buf, addr); return nil }},
		life:      life.New(logs.New(nil, nil, io.Discard), meter.New(nil), func(string) string { return "" }),
	}
}

func TestWaitingPacketsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stop := make(chan struct{})
		s := senderTo(func([]byte, string) { <-stop })
		const size = 1 << 20
		fill := func(host string) (n int) { // until the queue of a destination is full
			for ; n < 1000; n++ {
				err := s.pushPacket(&outPacket{route: route{to: swim.Endpoint{Host: host}}, buf: make([]byte, size)})
				time.Sleep(20 * outboxTimeout) // until there is a writer
				if err != nil {
					if !errors.Is(err, errOutboxFull) {
						t.Error(err)
					}
					break
				}
			}
			return n
		}
		const each = outboxWriterBytes / size // including the packet that the transport is writing
		if n := fill("x"); n != each {
			t.Errorf("%d packets for one destination, want %d", n, each)
		}
		for i := range 2 * outboxBytes / outboxWriterBytes {
			if n := fill(fmt.Sprint(i)); n < 2 {
				t.Errorf("destination %d took %d packets, want one to write and one to wait", i, n)
			}
		}
		if most := outboxBytes + 2*outboxBytes/outboxWriterBytes*size; s.outbox.line.bytes+s.outbox.leftBytes > most {
			t.Errorf("%d bytes wait, want %d at most", s.outbox.line.bytes+s.outbox.leftBytes, most)
		}
		close(stop)
		s.Flush(context.Background())
		if n := fill("x"); n != 1000 {
			t.Errorf("%d packets after it got going again", n)
		}
	})
}

func TestWritersAreBounded(t *testing.T) {
	testkit.Heavy(t)
	synctest.Test(t, func(t *testing.T) {
		stop := make(chan struct{})
		var written atomic.Int32
		s := senderTo(func([]byte, string) { <-stop; written.Add(1) })
		for i := range outboxWriters + 10 {
			if err := s.pushPacket(&outPacket{route: route{to: swim.Endpoint{Host: fmt.Sprint(i)}}, buf: []byte("x")}); err != nil {
				t.Fatalf("%d destinations: %v", i+1, err)
			}
		}
		time.Sleep(30 * outboxTimeout)
		if n := writersOf(s); n != outboxWriters {
			t.Errorf("%d writers for %d destinations that block", n, outboxWriters+10)
		}
		close(stop)
		s.Flush(context.Background())
		if n := written.Load(); n != outboxWriters+10 {
			t.Errorf("%d packets written", n)
		}
	})
}

// writersOf returns how many goroutines write packets of s.
func writersOf(s *Sender) int {
	s.outbox.mu.Lock()
	defer s.outbox.mu.Unlock()
	return len(s.outbox.writers)
}

// One writer is enough for any number of destinations, until the transport blocks. Then
// the number of writers doubles every outboxTimeout.
func TestWritersGrowOnlyWhileTheTransportBlocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var pause atomic.Int64
		var written atomic.Int32
		s := senderTo(func([]byte, string) { time.Sleep(time.Duration(pause.Load())); written.Add(1) })
		send := func() {
			for i := range 1000 {
				if err := s.pushPacket(&outPacket{route: route{to: swim.Endpoint{Host: fmt.Sprint(i)}}, buf: []byte("x")}); err != nil {
					t.Fatal(err)
				}
			}
			synctest.Wait()
		}
		send()
		if n := writersOf(s); n != 0 || written.Load() != 1000 {
			t.Errorf("a fast transport: %d writers wrote %d packets", n, written.Load())
		}
		pause.Store(int64(time.Minute))
		send()
		time.Sleep(20 * outboxTimeout)
		if n := writersOf(s); n != 1000 {
			t.Errorf("%d writers for 1000 destinations that block", n)
		}
		time.Sleep(2 * time.Minute)
		if n := writersOf(s); n != 0 || written.Load() != 2000 {
			t.Errorf("afterwards: %d writers, %d packets written", n, written.Load())
		}
	})
}

func TestPacketsToOneDestinationKeepTheirOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		type packet struct {
			addr string
			buf  []byte
		}
		written := make(chan packet, 1000)
		s := senderTo(func(buf []byte, addr string) { time.Sleep(3 * outboxTimeout); written <- packet{addr, buf} })
		for i := range 300 {
			to := route{to: swim.Endpoint{Host: fmt.Sprint(i % 3)}}
			if err := s.pushPacket(&outPacket{route: to, buf: []byte{byte(i / 3)}}); err != nil {
				t.Fatal(err)
			}
		}
		s.Flush(context.Background())
		next := map[string]byte{}
		for range len(written) {
			p := <-written
			if p.buf[0] != next[p.addr] {
				t.Fatalf("packet %d to %s comes after %d", p.buf[0], p.addr, next[p.addr])
			}
			next[p.addr]++
		}
		if next["0"] != 100 || next["1"] != 100 || next["2"] != 100 {
			t.Errorf("packets written: %v", next)
		}
	})
}

func TestPacketsBehindABlockedWriteThatFailsAreDropped(t *testing.T) {
	for _, test := range []struct {
		takes         time.Duration
		err           error
		tried, unsent int
	}{
		{10 * time.Second, io.EOF, 1, 9},
		{10 * time.Second, nil, 10, 0},
		{blockedWrite / 2, io.EOF, 10, 0},
	} {
		sink := metertest.NewSink(t)
		synctest.Test(t, func(t *testing.T) {
			tried := 0
			s := senderTo(nil)
			s.report = report.New(report.Settings{}, logs.New(nil, nil, io.Discard), meter.New([]metrics.Label{sink.Label}), s.life)
			s.transport.Custom = func([]byte, string, string) error {
				tried++
				time.Sleep(test.takes)
				return test.err
			}
			for range 10 {
				s.pushPacket(&outPacket{route: route{to: swim.Endpoint{Host: "x"}}, buf: []byte("x")})
			}
			s.Flush(context.Background())
			if unsent := len(sink.Reasons()); tried != test.tried || unsent != test.unsent || s.outbox.leftBytes != 0 {
				t.Errorf("%+v: %d packets were tried and %d counted, and %d bytes are left", test, tried, unsent, s.outbox.leftBytes)
			}
		})
	}
}
