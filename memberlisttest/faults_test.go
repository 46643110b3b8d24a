package memberlisttest

import (
	"testing"
)

func TestTotalStreamLossBlocksStreams(t *testing.T) {
	for loss, want := range map[float64]bool{0.9: false, 1: true, 80: true} {
		if got := (Faults{StreamLoss: loss}).valid(); got.BlockStreams != want {
			t.Errorf("StreamLoss %v: BlockStreams = %v, want %v", loss, got.BlockStreams, want)
		}
	}
}
