package netns

import (
	"flag"
	"fmt"
	"io"
	"math"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/internal/sim/simnet"
	"github.com/swimguard/memberlist/memberlisttest"
)

var streamModels = flag.Bool("models", false, "run TestStreamLossModels in the quick form too")

const (
	lossTrials = 500
	// lossPatience ends just before a SYN is sent again, so that no result depends on which timer fires first.
	lossPatience = 990 * time.Millisecond
)

// successes are the shares of the trials that succeed within lossPatience.
type successes struct {
	dial  float64
	fresh float64 // a dial and a request
	kept  float64 // a request on a connection that was open before the loss
}

// TestStreamLossModels compares the lossy streams of memberlisttest and of the simulator with the kernel's TCP.
// The simulator has only requests on new connections.
func TestStreamLossModels(t *testing.T) {
	if skip != "" || *mode != modeFull && !*streamModels {
		t.Skip("needs namespaces, and -netns=full or -models")
	}
	table := "\n| the server's loss | dial: Linux / `memberlisttest` | keep-alive request: the same | dial and request: the same / simulator |\n|---|--:|--:|--:|\n"
	for _, loss := range []struct{ in, out int }{{30, 30}, {50, 50}, {65, 65}, {80, 80}, {50, 0}, {80, 0}, {0, 50}, {0, 80}} {
		what := fmt.Sprintf("%d %% in, %d %% out", loss.in, loss.out)
		t.Run(fmt.Sprint(loss.in, "-", loss.out), func(t *testing.T) {
			in, out := float64(loss.in)/100, float64(loss.out)/100
			kernel, memory, simulated := kernelSuccesses(t, loss.in, loss.out), memorySuccesses(t, in, out), simulatedSuccesses(in, out)
			table += fmt.Sprintf("| %s | %.0f / %.0f %% | %.0f / %.0f %% | %.0f / %.0f / %.0f %% |\n", what,
				100*kernel.dial, 100*memory.dial, 100*kernel.kept, 100*memory.kept, 100*kernel.fresh, 100*memory.fresh, 100*simulated)
			for _, off := range []float64{kernel.dial - memory.dial, kernel.kept - memory.kept, kernel.fresh - memory.fresh, kernel.fresh - simulated} {
				if math.Abs(off) > 0.2 {
					t.Errorf("a model is off by %.0f percentage points", 100*off)
				}
			}
		})
	}
	fmt.Println(table)
}

func echoAll(c net.Conn) {
	defer c.Close()
	b := make([]byte, 1)
	for {
		if _, err := io.ReadFull(c, b); err != nil {
			return
		}
		c.Write(b)
	}
}

// echoed reports whether a request is answered within lossPatience after began.
func echoed(c net.Conn, began time.Time) bool {
	c.SetDeadline(began.Add(lossPatience))
	b := []byte{0}
	c.Write(b) // after an error, Read fails too
	_, err := c.Read(b)
	return err == nil
}

// trySuccesses opens connections to an echo server, calls lose, and then runs the trials.
func trySuccesses(t *testing.T, dial func() (net.Conn, error), lose func()) successes {
	var open []net.Conn
	for range lossTrials {
		c, err := dial()
		if err != nil || !echoed(c, time.Now()) {
			t.Fatal("no echo without loss:", err)
		}
		defer c.Close()
		open = append(open, c)
	}
	lose()
	var dials, fresh, kept atomic.Int32
	var trials sync.WaitGroup
	for _, c := range open {
		time.Sleep(time.Millisecond) // or the accept queue overflows
		trials.Go(func() {
			if echoed(c, time.Now()) {
				kept.Add(1)
			}
		})
		trials.Go(func() {
			began := time.Now()
			c, err := dial()
			if err != nil {
				return
			}
			defer c.Close()
			dials.Add(1)
			if echoed(c, began) {
				fresh.Add(1)
			}
		})
	}
	trials.Wait()
	return successes{float64(dials.Load()) / lossTrials, float64(fresh.Load()) / lossTrials, float64(kept.Load()) / lossTrials}
}

func kernelSuccesses(t *testing.T, in, out int) successes {
	nw := newNetwork(t, 2, onlyIPv4)
	client, server := nw.hosts[0], nw.hosts[1]
	var listener net.Listener
	err := server.ns.do(func() (err error) {
		listener, err = net.Listen("tcp", ip4(server.number)+":0")
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	go func() {
		for {
			c, err := listener.Accept()
			if err != nil {
				return
			}
			c.SetDeadline(time.Now().Add(30 * time.Second)) // the client's FIN may be lost
			go echoAll(c)
		}
	}()
	dial := func() (c net.Conn, err error) {
		err = client.ns.do(func() (err error) {
			c, err = net.DialTimeout("tcp", listener.Addr().String(), lossPatience)
			return err
		})
		return c, err
	}
	return trySuccesses(t, dial, func() { server.lose("tcp", in, out) })
}

func memorySuccesses(t *testing.T, in, out float64) (s successes) {
	synctest.Test(t, func(t *testing.T) {
		n := memberlisttest.New(memberlisttest.Options{})
		defer n.Close()
		client, server := n.Transport("client"), n.Transport("server")
		go func() {
			for {
				select {
				case c := <-server.StreamCh():
					go echoAll(c)
				case <-t.Context().Done():
					return
				}
			}
		}()
		s = trySuccesses(t, func() (net.Conn, error) { return client.DialTimeout(server.Addr(), lossPatience) }, func() {
			n.SetLink("client", "server", memberlisttest.Faults{StreamLoss: in})
			n.SetLink("server", "client", memberlisttest.Faults{StreamLoss: out})
		})
	})
	return s
}

func simulatedSuccesses(in, out float64) (share float64) {
	const client, server = 0, 1
	n := simnet.New(1, 2, simnet.Link{Loss: in})
	n.SetLink(server, client, &simnet.Link{Loss: out})
	for id := range uint64(lossTrials) {
		n.Open(client, server, id+1, 1, lossPatience)
	}
	for e, ok := n.Next(); ok; e, ok = n.Next() {
		switch {
		case e.Kind != simnet.Stream:
		case e.Node == server:
			n.Respond(server, e.ID, 1)
		default:
			share += 1.0 / lossTrials
		}
	}
	return share
}
