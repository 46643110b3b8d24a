package netns

import (
	"context"
	"fmt"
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
