package stream_test

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/shell/envelope"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/metertest"
	"github.com/swimguard/memberlist/internal/test/nodetest"
	"github.com/swimguard/memberlist/internal/wire"
)

// The first frame of a stream may be a replay.
func TestRequestWithoutAHandshakeIsRefused(t *testing.T) {
	sink := metertest.NewSink(t)
	synctest.Test(t, func(t *testing.T) {
		a, b := nodetest.NewWiretap(t, "a", sink, nodetest.Required), nodetest.NewWiretap(t, "b", sink, nodetest.Required)
		a.Tap.Dialed = b.Through(nil)
		conn, err := streamsOf(a.Memberlist).Connect(t.Context(), nodetest.EndpointOf(b.Memberlist), swim.SealNew, wire.TypePing, time.Second)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Release()
		msg := append(wire.UserHeader{UserMsgLen: 1}.Append(nil), 'x')
		if _, err := conn.Request(t.Context(), envelope.Whole(msg), time.Second); err == nil || b.Messages() > 0 {
			t.Errorf("the request was not refused: %v", err)
		}
		nodetest.WantReasons(t, sink, "malformed")
	})
}

func TestHandshakeWithASilentPeerEndsWithItsContext(t *testing.T) {
	sink := metertest.NewSink(t)
	synctest.Test(t, func(t *testing.T) {
		a := nodetest.NewWiretap(t, "a", sink, nodetest.Required)
		ours, silent := net.Pipe()
		defer silent.Close()
		a.Tap.Dialed = func(memberlist.Address, time.Duration) (net.Conn, error) { return ours, nil }
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, cancel)
		began := time.Now()
		_, err := streamsOf(a.Memberlist).Connect(ctx, nodetest.EndpointOf(a.Memberlist), swim.SealNew, wire.TypePushPull, time.Minute)
		if took := time.Since(began); err == nil || took != time.Second {
			t.Errorf("after %v: %v", took, err)
		}
	})
}
