package netns

import (
	"context"
	"fmt"
	"net"
	"sync"
	"syscall"
	"time"
)

// grayFault begins a fault. If it hits one host, that is the last.
type grayFault func(nw *network) (repair func())

func (nw *network) last() *host { return nw.hosts[len(nw.hosts)-1] }

const udpAndTCP = "{ udp, tcp }"

// lose drops these percentages of the packets that the host receives and sends.
func (h *host) lose(protocols string, in, out int) {
	const match = "meta l4proto %s numgen random mod 100 < %d"
	if in > 0 {
		h.dropIn(fmt.Sprintf(match, protocols, in))
	}
	if out > 0 {
		h.dropOut(fmt.Sprintf(match, protocols, out))
	}
}

func oneLoses(protocols string, in, out int) grayFault {
	return func(nw *network) func() {
		nw.last().lose(protocols, in, out)
		return nw.last().pass
	}
}

func twoLose(percent int) grayFault {
	return func(nw *network) func() {
		second := nw.hosts[len(nw.hosts)-2]
		second.lose(udpAndTCP, percent, percent)
		nw.last().lose(udpAndTCP, percent, percent)
		return func() {
			second.pass()
			nw.last().pass()
		}
	}
}

// oneIsLimited applies a loss and a limit on UDP packets to each direction.
func oneIsLimited(percent, perSecond int) grayFault {
	return func(nw *network) func() {
		h := nw.last()
		h.lose(udpAndTCP, percent, percent)
		excess := fmt.Sprintf("meta l4proto udp limit rate over %d/second", perSecond)
		h.dropIn(excess)
		h.dropOut(excess)
		return h.pass
	}
}

func oneIsFar(roundTrip time.Duration, loss int) grayFault {
	return func(nw *network) func() {
		return nw.last().impair(quality{delay: roundTrip / 2, loss: loss})
	}
}

// oneIsBehindQueue slows the line to a host, and fills its queue with a transfer that has a fixed window.
// The hub sends the transfer, so that it does not count as packets of a member.
func oneIsBehindQueue(wait time.Duration) grayFault {
	const (
		payload   = 1208                  // a frame of 1,250 bytes
		frameTime = 10 * time.Millisecond // at 1 Mbit/s
	)
	return func(nw *network) func() {
		h := nw.last()
		nw.must(nw.hub, "ip addr add "+ip4(200)+"/16 dev br0")
		nw.must(nw.hub, "tc qdisc add dev "+h.port+" root tbf rate 1mbit burst 1600 latency 2s")
		var from net.Conn
		var to net.PacketConn
		h.do(func() (err error) {
			to, err = net.ListenPacket("udp", ip4(h.number)+":0")
			return err
		})
		err := nw.hub.do(func() (err error) {
			from, err = net.Dial("udp", to.LocalAddr().String())
			return err
		})
		if err != nil {
			nw.t.Fatal(err)
		}
		go func() {
			defer from.Close()
			data := make([]byte, payload)
			for range wait / frameTime {
				from.Write(data)
			}
			for {
				if _, _, err := to.ReadFrom(data); err != nil {
					return
				}
				from.Write(data)
			}
		}()
		return func() {
			queue, _ := nw.hub.run("tc -s qdisc show dev " + h.port)
			nw.t.Log(queue)
			to.Close()
			nw.must(nw.hub, "tc qdisc del dev "+h.port+" root")
		}
	}
}

func allLose(percent int) grayFault {
	return func(nw *network) func() {
		for _, h := range nw.hosts {
			h.lose(udpAndTCP, percent, 0)
		}
		return func() {
			for _, h := range nw.hosts {
				h.pass()
			}
		}
	}
}

func oneIsCutOff(d time.Duration) grayFault {
	return func(nw *network) func() {
		dropAll(newSite(nw.last()), d)
		return func() {}
	}
}

// stopInTurn stops the processes of the last hosts again and again, each with a phase of its own.
func stopInTurn(hosts int, stopped, running time.Duration) grayFault {
	return func(nw *network) func() {
		ctx, cancel := context.WithCancel(nw.t.Context())
		var stopping sync.WaitGroup
		for i, h := range nw.hosts[len(nw.hosts)-hosts:] {
			process := h.agent.cmd.Process
			stopping.Go(func() {
				time.Sleep(stopped * time.Duration(i) / time.Duration(hosts))
				for ctx.Err() == nil {
					process.Signal(syscall.SIGSTOP)
					time.Sleep(stopped)
					process.Signal(syscall.SIGCONT)
					time.Sleep(running)
				}
			})
		}
		return func() {
			cancel()
			stopping.Wait()
		}
	}
}
