package wait

import (
	"sync"
	"sync/atomic"
	"testing"
)

func TestGate(t *testing.T) {
	var g Gate
	for range 2 {
		if !g.Enter() {
			t.Fatal("Enter fails at an open gate")
		}
	}
	g.Leave()
	g.Close()
	if g.Enter() {
		t.Error("Enter succeeds at a closed gate")
	}
	left := g.Empty()
	select {
	case <-left:
		t.Error("Empty reports an empty gate before the last Leave")
	default:
	}
	if g.Enter() {
		t.Error("Enter succeeds at a closed gate")
	}
	g.Leave()
	<-left
	<-g.Empty() // Empty also works when the gate is empty already
}

// Empty waits for every goroutine that has entered, and no goroutine enters after that.
func TestGateClosesBehindTheLast(t *testing.T) {
	for range 200 {
		var g Gate
		var inside atomic.Int64
		var goroutines sync.WaitGroup
		begin := make(chan struct{})
		for range 4 {
			goroutines.Go(func() {
				<-begin
				for g.Enter() {
					inside.Add(1)
					inside.Add(-1)
					g.Leave()
				}
			})
		}
		close(begin)
		g.Close()
		<-g.Empty()
		if n := inside.Load(); n != 0 {
			t.Fatalf("%d inside a gate that all have left", n)
		}
		goroutines.Wait()
	}
}
