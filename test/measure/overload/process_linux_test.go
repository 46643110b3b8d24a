package overload

import (
	"bufio"
	"encoding/json"
	"fmt"
	"math"
	"os"
	"os/exec"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const (
	period   = 100 * time.Millisecond // of a container's quota
	cores    = 2                      // GOMAXPROCS, as Go sets it under a quota of two cores or less
	uncapped = cores
)

var never = math.Inf(1)

// record is what a child did. Times are in seconds since the first Create.
type record struct {
	used   []float64 // the CPU time until each whole second
	capped []float64 // the same for the time that the cap allowed
	joined float64   // when the last Join returned
	known  float64   // since when all know all
	deaths int
}

// share returns the share of a core that the child used between two seconds.
func (r record) share(from, to int) float64 { return (r.used[to] - r.used[from]) / float64(to-from) }

// ofCap returns the part of its cap that the child used between two seconds.
func (r record) ofCap(from, to int) float64 {
	return (r.used[to] - r.used[from]) / (r.capped[to] - r.capped[from])
}

// limit returns the share of a core that a child may use now.
type limit func() float64

func fixed(share float64) limit { return func() float64 { return share } }

// gauge has the share of a core that a running child has used in the last second.
type gauge struct{ share atomic.Pointer[float64] }

func (g *gauge) times(factor float64) limit {
	return func() float64 { return factor * *g.share.Load() }
}

// starts spreads the periods of the children. If all were continued at one instant, they would wait for the cores.
var starts = sync.OnceValue(func() <-chan time.Time { return time.Tick(2*period + period/17) })

// run lets a child run for some seconds, and then kills the child.
func run(s setup, share limit, seconds int, use *gauge) record {
	cmd := exec.Command(must(os.Executable()))
	cmd.Env = []string{childEnv + "=1", fmt.Sprint("GOMAXPROCS=", cores)} // no GOGC and no other setting of the caller
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}    // a stopped child cannot notice the end of its input
	cmd.Stderr = os.Stderr
	in, lines := must(cmd.StdinPipe()), bufio.NewScanner(must(cmd.StdoutPipe()))
	check(cmd.Start())
	lines.Scan() // the child is ready, so loading the binary does not count
	<-starts()

	r := record{joined: never, known: never}
	began, clock := time.Now(), cpuClock(cmd.Process.Pid)
	check(json.NewEncoder(in).Encode(s))
	var reading sync.WaitGroup
	reading.Go(func() {
		for lines.Scan() {
			switch now := time.Since(began).Seconds(); lines.Text() {
			case allJoined:
				r.joined = now
			case allKnowAll:
				r.known = now
			case falseDeath:
				r.known = never
				r.deaths++
			}
		}
		if time.Since(began).Seconds() < float64(seconds) {
			check(fmt.Errorf("%+v: the child has ended early", s))
		}
	})
	r.used, r.capped = throttle(cmd.Process, clock, share, seconds, use)
	check(cmd.Process.Kill())
	reading.Wait()
	cmd.Wait()
	return r
}

// throttle stops the process for the rest of each period in which it has used its quota, and returns the clock and the quotas until each second.
// As in a container, unused time is lost, and an overrun is taken from the next periods.
func throttle(p *os.Process, clock func() time.Duration, share limit, seconds int, use *gauge) (used, capped []float64) {
	used, capped = []float64{0}, []float64{0}
	end, stopped := time.Now(), false
	var allowed time.Duration
	for second := 1; second <= seconds; second++ {
		quota := time.Duration(share() * float64(period))
		for range time.Second / period {
			allowed, end = min(allowed, clock())+quota, end.Add(period)
			for time.Now().Before(end) {
				left := allowed - clock()
				signal, pause := syscall.SIGCONT, max(left/cores, time.Millisecond)
				if left <= 0 {
					signal, pause = syscall.SIGSTOP, period
				}
				if stopped != (left <= 0) {
					check(p.Signal(signal))
					stopped = !stopped
				}
				time.Sleep(min(pause, time.Until(end)))
			}
		}
		used, capped = append(used, clock().Seconds()), append(capped, capped[second-1]+float64(quota)/float64(period))
		use.share.Store(new(used[second] - used[second-1]))
	}
	return used, capped
}

// cpuClock returns a clock of the time that all threads of a process use from now on.
func cpuClock(pid int) func() time.Duration {
	read := func() time.Duration {
		var now unix.Timespec
		check(unix.ClockGettime(int32(^pid<<3|2), &now)) // the clock that clock_getcpuclockid(3) names
		return time.Duration(now.Nano())
	}
	zero := read()
	return func() time.Duration { return read() - zero }
}
