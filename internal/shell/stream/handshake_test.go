package stream_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/internal/shell/envelope"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/metertest"
	"github.com/swimguard/memberlist/internal/test/nodetest"
	"github.com/swimguard/memberlist/internal/wire"
)

// The first frame of a stream may be a recording.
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
