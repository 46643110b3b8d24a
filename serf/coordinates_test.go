package serf

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	metrics "github.com/hashicorp/go-metrics"

	"github.com/swimguard/memberlist/internal/test/metertest"
	"github.com/swimguard/memberlist/internal/wire"
	"github.com/swimguard/memberlist/serf/internal/message"
)

func TestPositionInAnAckIsCloseAndCompresses(t *testing.T) {
	run(t, func(c cluster) {
		nodes := c.form(3)
		pass(time.Minute)
		exact, _ := nodes[0].GetCoordinate()
		other, _ := nodes[1].GetCoordinate()
		payload := nodes[0].below().AckPayload()
		told, err := message.DecodeCoordinate(payload)
		c.must(err)
		if off := (told.DistanceTo(other) - exact.DistanceTo(other)).Abs(); off > 2500*time.Nanosecond {
			c.Errorf("the distance is wrong by %v", off)
		}
		if size := len(wire.AppendCompressed(nil, payload)); size > len(payload)-12 {
			c.Errorf("%d bytes compress to %d", len(payload), size)
		}
	})
}

// A sink can give a timer another name and unit, and leaves a sample as it is.
func TestAdjustmentIsASampleInMilliseconds(t *testing.T) {
	sink := metertest.NewSinkWith(t, &metrics.Config{FilterDefault: true, EnableTypePrefix: true, TimerGranularity: time.Second})
	run(t, func(c cluster) {
		nodes := c.form(2, func(conf *Config) { conf.MetricLabels = []metrics.Label{sink.Label} })
		before, _ := nodes[0].GetCoordinate()
		sink.Forget()
		c.must(nodes[0].updateCoordinates(nodes[1].name, 100*time.Millisecond, nodes[1].below().AckPayload()))
		after, _ := nodes[0].GetCoordinate()
		want := before.DistanceTo(after).Seconds() * 1000

		reported := strings.Join(sink.Lines(), "\n")
		var got float64
		_, err := fmt.Sscanf(reported, "sample sample.serf.coordinate.adjustment-ms %g", &got)
		if err != nil || math.Abs(got-want) > want/1000 {
			c.Errorf("the sink got %q, want the sample serf.coordinate.adjustment-ms with %g", reported, want)
		}
	})
}
