package meter_test

import (
	"testing"

	"github.com/swimguard/memberlist/internal/earlysink"
	"github.com/swimguard/memberlist/internal/meter"
)

// The report is made here, because other tests replace the sink.
func init() { meter.New(nil).Report(meter.TCPAccept, 1) }

func TestSinkFromAnEarlyInitGetsMetrics(t *testing.T) {
	reports := 0
	for _, interval := range earlysink.Sink.Data() {
		reports += len(interval.Counters)
	}
	if reports != 1 {
		t.Errorf("the sink has %d counters, want 1", reports)
	}
}
