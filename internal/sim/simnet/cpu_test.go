package simnet

import (
	"testing"
	"time"
)

// With a thousandth of a core, each microsecond of a cost takes a millisecond.
const slowCores = 0.001

func TestEventsWaitForASharedCPU(t *testing.T) {
	n := New(1, 4, steady(5*ms))
	n.LimitCPU(slowCores, 1, 2)
	n.Send(0, 1, nil)
	n.Send(0, 2, nil)
	n.Send(0, 3, nil)
	n.WakeAt(1, 6*ms)
	n.WakeAt(2, 7*ms)
	n.At(50*ms, 7)
	check(t, n, "5ms 0>1 ", "5ms 0>3 ", "50ms mark 7", "103ms 0>2 ", "121ms wake 1", "141ms wake 2")
	if got, want := n.Work(), idleCost+2*packetCost+2*wakeCost; got != want {
		t.Errorf("the work is %v, want %v", got, want)
	}
}

func TestSendingTakesCPUTime(t *testing.T) {
	n := New(1, 2, steady(5*ms))
	n.LimitCPU(slowCores, 0)
	n.Send(0, 1, []byte("a"))
	n.Open(0, 1, 1, 1000, time.Second)
	n.WakeAt(0, ms)
	check(t, n, "5ms 0>1 a", "15ms stream 1 at 1", "78.01ms wake 0", "1s stream 1 failed at 0")
}

func TestWaitingEventsEndWithTheirProcessOrHappenWhenTheLimitEnds(t *testing.T) {
	n := New(1, 3, steady(5*ms))
	n.LimitCPU(slowCores, 1, 2)
	n.Send(0, 1, nil)
	n.Send(0, 1, nil)
	n.WakeAt(1, 6*ms)
	n.WakeAt(2, 7*ms)
	until(n, 10*ms)
	if got := n.Waiting(); got != 3 {
		t.Errorf("%d events wait, want 3", got)
	}
	n.Crash(1)
	n.LimitCPU(0)
	check(t, n, "10ms wake 2")
}
