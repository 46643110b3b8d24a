package channel_test

import (
	"crypto/rand"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	metrics "github.com/hashicorp/go-metrics"
	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/metertest"
	"github.com/swimguard/memberlist/internal/test/nodetest"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
)

// crowd returns a node that knows n members with a channel. The tenth whose names end with 0 is silent. Each
// packet and each other dial takes a millisecond. streams counts the streams that have been read to their end.
func crowd(t *testing.T, n int, labels ...metrics.Label) (a *node, tap *nodetest.TapTransport, streams *atomic.Int32) {
	c, tap := nodetest.TapConfig("a")
	c.MetricLabels = labels
	streams = new(atomic.Int32)
	tap.Write = func([]byte, memberlist.Address) error { time.Sleep(time.Millisecond); return nil }
	tap.Dialed = func(to memberlist.Address, timeout time.Duration) (net.Conn, error) {
		if strings.HasSuffix(to.Name, "0") {
			time.Sleep(timeout)
			return nil, os.ErrDeadlineExceeded
		}
		time.Sleep(time.Millisecond)
		near, far := net.Pipe()
		go func() { io.Copy(io.Discard, far); streams.Add(1) }()
		return near, nil
	}
	a = &node{Memberlist: nodetest.Start(t, c), t: t}
	records := make([]wire.Alive, n)
	for i := range records {
		records[i] = nodetest.CrowdMember(i, 1)
		records[i].Vsn = append(slices.Clone(records[i].Vsn), swim.FlagChannel)
	}
	nodetest.MergeTable(t, a.Memberlist, true, true, records...)
	return a.open(), tap, streams
}

func TestBurstPassesSilentMembers(t *testing.T) {
	testkit.Slow(t)
	synctest.Test(t, func(t *testing.T) {
		a, tap, streams := crowd(t, 2000)
		msg, began := make([]byte, testkit.Size(60_000, 2000)), time.Now()
		for i := range 2000 {
			a.send(fmt.Sprint("member-", i), msg[:40], nil)
			a.send(fmt.Sprint("member-", i), msg, nil)
		}
		if took := time.Since(began); took > 0 {
			t.Errorf("Send has waited %v", took)
		}
		time.Sleep(100 * time.Millisecond)
		if packets := len(tap.Take()); packets != 2000 || streams.Load() != 1800 {
			t.Errorf("%d packets and %d streams", packets, streams.Load())
		}
		a.Close()
		synctest.Wait()
		if strings.Contains(stacks(), "channel.(*Channel)") {
			t.Error("Close has left goroutines")
		}
		time.Sleep(2 * time.Second) // the dials end
	})
}

func TestBacklogOfSilentMemberIsBounded(t *testing.T) {
	sink := metertest.NewSink(t)
	synctest.Test(t, func(t *testing.T) {
		a, _, _ := crowd(t, 1, sink.Label)
		for range 2 {
			for range 3 {
				a.send("member-0", make([]byte, 4<<20), nil)
			}
			a.send("member-0", make([]byte, 4<<20), memberlist.ErrChannelFull)
			nodetest.WantReasons(t, sink, "channel")
			time.Sleep(4 * time.Second)
			nodetest.WantReasons(t, sink, "channel", "channel", "channel")
		}
	})
}

func TestEachAcceptedMessageOfABurstArrives(t *testing.T) {
	testkit.Slow(t)
	for _, size := range []int{1000, 1 << 20} { // by packet and by stream
		synctest.Test(t, func(t *testing.T) {
			a, tap, streams := crowd(t, 2)
			tap.Take()
			accepted := 0
			msg := make([]byte, size)
			rand.Read(msg) // or compression would shrink it
			var err error
			for ; accepted*size < 80<<20; accepted++ { // more than any queue holds
				err = a.Send(&memberlist.Node{Name: "member-1"}, msg)
				if err != nil {
					break
				}
			}
			time.Sleep(2 * time.Minute)
			arrived := int(streams.Load())
			if size == 1000 {
				arrived = len(tap.Take())
			}
			if err == nil || arrived != accepted {
				t.Errorf("%d of %d accepted messages of %d bytes were sent, and the last error is %v; want all, and an error", arrived, accepted, size, err)
			}
		})
	}
}
