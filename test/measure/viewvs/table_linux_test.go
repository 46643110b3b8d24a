package viewvs

import (
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/swimguard/memberlist/test/internal/target"
)

var runs = flag.Int("runs", 0, "print the table, with this many `runs` of each fault")

// The most seconds that any run may take after a kill.
const (
	viewTarget = 0.5
	leadTarget = 3.6
)

// fault hits the leader. Raft's leader is the coordinator in view, and a server in etcd.
type fault struct {
	name           string
	signal         syscall.Signal
	withRaftLeader bool
}

var faults = [...]fault{
	{"`kill -9` of the leader", syscall.SIGKILL, false},
	{"`kill -9` of the leader and of Raft's leader", syscall.SIGKILL, true},
	{"silence of the leader", syscall.SIGSTOP, false},
	{"silence of the leader and of Raft's leader", syscall.SIGSTOP, true},
}

func (f fault) hit(victims []*process) (at time.Duration) {
	at = now()
	for _, p := range victims {
		p.Signal(f.signal)
	}
	return at
}

// rest lets a cluster calm down, and ends at any phase of the renewals: their periods divide the lease.
func rest() { time.Sleep(2*time.Second + rand.N(lease)) }

// TestBesideEtcd runs all clusters at the same time, because they mostly wait.
func TestBesideEtcd(t *testing.T) {
	if *runs < 2 {
		t.Skip("needs -runs, 2 or more")
	}
	version, err := exec.Command("etcd", "--version").Output()
	must(t, err)
	var (
		views, ours, theirs [len(faults)]series
		ourCost, theirCost  cost
		owns                string
		clusters            sync.WaitGroup
	)
	run := func(name string, f func(*testing.T)) {
		clusters.Go(func() { t.Run(name, f) })
		time.Sleep(300 * time.Millisecond) // starts need the CPUs
	}
	run("etcd idle", func(t *testing.T) { theirCost = idleEtcd(t) })
	run("view idle", func(t *testing.T) { ourCost = idleCost(t, startView(t)) })
	run("view stop", func(t *testing.T) { owns = ownsAfterStop(t, 10*time.Second) })
	for i, f := range faults {
		run("etcd "+f.name, func(t *testing.T) { theirs[i] = timeEtcd(t, f) })
		run("view "+f.name, func(t *testing.T) { views[i], ours[i] = timeView(t, f) })
	}
	clusters.Wait()
	if t.Failed() {
		return
	}

	table := fmt.Sprintf("| %d candidates, lease of %.0f s: mean (range) of %d runs | `view` | etcd %s | difference ± 2 standard errors |\n|---|--:|--:|--:|\n",
		candidates, lease.Seconds(), *runs, strings.Fields(string(version))[2])
	for i, f := range faults {
		if len(ours[i]) == 0 || len(theirs[i]) == 0 {
			t.Skip("the table needs all subtests")
		}
		// The random phases scatter the times. With equal speed, a row fails in about one table of 300.
		slower, standardError := ours[i].mean()-theirs[i].mean(), math.Hypot(ours[i].standardError(), theirs[i].standardError())
		target.AtMost(t, f.name+", seconds behind etcd", 3*standardError, slower)
		table += fmt.Sprintf("| %s: the next leader runs | %v | %v | %+.2f ± %.2f s |\n", f.name, ours[i], theirs[i], slower, 2*standardError)
	}
	for i, f := range faults {
		if f.signal != syscall.SIGKILL {
			continue
		}
		target.AtMost(t, f.name+", seconds until the next view", viewTarget, slices.Max(views[i]))
		target.AtMost(t, f.name+", seconds until the next leader", leadTarget, slices.Max(ours[i]))
		table += fmt.Sprintf("| %s: all have the next view | %v | | |\n", f.name, views[i])
	}
	if owns != "false" {
		t.Error("a leader still leads after a stop of 10 s")
	}
	table += fmt.Sprintf("| the leader's first `Owns` after SIGSTOP for 10 s | %s | | |\n", owns)
	table += fmt.Sprintf("| idle: private memory of the %d whole members; of the 3 servers alone | %.0f MB | %.0f MB | |\n", candidates, ourCost.megabytes, theirCost.megabytes)
	table += fmt.Sprintf("| idle: all traffic, with headers and gossip | %.1f KB/s | %.1f KB/s | |\n", ourCost.bytes/1e3, theirCost.bytes/1e3)
	table += fmt.Sprintf("| idle: all packets | %.0f/s | %.0f/s | |\n", ourCost.packets, theirCost.packets)
	fmt.Print("\n", table, "\n")
}

// cost is the memory of an idle cluster, and its traffic in a second.
type cost struct{ megabytes, bytes, packets float64 }

func idleCost(t *testing.T, counted []*process) cost {
	time.Sleep(15 * time.Second) // the gossip of the start ends
	began := now()
	bytesBefore, packetsBefore := traffic(t)
	time.Sleep(time.Duration(*runs) * 2 * lease) // about as long as the other clusters run
	bytes, packets := traffic(t)
	seconds := (now() - began).Seconds()
	return cost{megabytes(counted), (bytes - bytesBefore) / seconds, (packets - packetsBefore) / seconds}
}

func megabytes(of []*process) (sum float64) {
	for _, p := range of {
		sum += p.Megabytes()
	}
	return sum
}

// series are times in seconds.
type series []float64

func (s series) mean() (mean float64) {
	for _, x := range s {
		mean += x / float64(len(s))
	}
	return mean
}

func (s series) standardError() float64 {
	mean, squares := s.mean(), 0.0
	for _, x := range s {
		squares += (x - mean) * (x - mean)
	}
	return math.Sqrt(squares / float64(len(s)*(len(s)-1)))
}

func (s series) String() string {
	return fmt.Sprintf("%.2f s (%.2f to %.2f)", s.mean(), slices.Min(s), slices.Max(s))
}
