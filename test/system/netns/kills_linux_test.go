package netns

import (
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

var killRuns = flag.Int("kills", 0, "measure the time until all know of a kill, with this many `runs` for each deployment")

// killing is a way in which a member is deployed and ends.
type killing struct {
	what   string
	deploy deployment
	kill   func(*site) (at time.Time)
}

var killings = []killing{
	{"on a host", onHost, killMember},
	{"behind DNAT", behindDNAT, killMember},
	{"behind DNAT, and SNAT that changes ports", behindSNAT, killMember},
	{"its interface goes 50 ms after the exit", onHost, killAndUnplug(50 * time.Millisecond)},
	{"its interface goes 10 ms after the exit", onHost, killAndUnplug(10 * time.Millisecond)},
	{"its interface goes at once", onHost, killAndUnplug(0)},
	{"closed ports drop instead of refusing", stealthy, killMember},
	{"ports published by a proxy in user space", published, killMember},
	{"a sidecar for incoming streams", sidecar(inbound), killMember},
	{"a sidecar for both directions", meshed, killMember},
	{"behind DNAT, after a conntrack flush", behindDNAT, func(s *site) time.Time {
		forgetStreams(s, 0)
		return killMember(s)
	}},
}

// largeKilling runs by itself, because filling and freeing its memory would delay other clusters.
var largeKilling = killing{"with 1 GiB of memory to free", func(s *site) { s.mebibytes = 1024 }, killMember}

func killMember(s *site) time.Time {
	at := time.Now()
	s.kill()
	return at
}

// killAndUnplug takes the interface down some time after the process has ended. It uses a system
// call, because ip needs several milliseconds to start.
func killAndUnplug(after time.Duration) func(*site) time.Time {
	return func(s *site) (at time.Time) {
		s.do(func() error {
			fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
			if err != nil {
				return err
			}
			defer unix.Close(fd)
			down, err := unix.NewIfreq("eth0") // without the flag IFF_UP
			if err != nil {
				return err
			}
			at = killMember(s)
			time.Sleep(after)
			return unix.IoctlIfreq(fd, unix.SIOCSIFFLAGS, down)
		})
		return at
	}
}

// knownAfter waits until all other members have removed the site's member. It returns the time from
// killed until the last one did.
func (s *site) knownAfter(killed time.Time) time.Duration {
	nw := s.net
	nw.t.Helper()
	nw.lose(s.host)
	reports := nw.log.since(0, "failed", []string{s.name()})
	return reports[len(reports)-1].read.Sub(killed)
}

// killSeries is a cell of the table of TestKillTimes.
type killSeries struct {
	killing
	library library
	cell    *string
	took    []time.Duration // sorted
}

func (k *killSeries) add(took time.Duration) {
	k.took = append(k.took, took)
	slices.Sort(k.took)
	n := len(k.took)
	median := (k.took[(n-1)/2] + k.took[n/2]) / 2
	*k.cell = fmt.Sprintf("%.2f s (%.2f to %.2f)", median.Seconds(), k.took[0].Seconds(), k.took[n-1].Seconds())
}

// measureKills adds a time to each series. It starts all clusters first and then kills in one after
// the other, so that the CPUs are idle at each kill.
func measureKills(t *testing.T, series []*killSeries) {
	var victims []*site
	for _, k := range series {
		_, sites := newSites(t, k.library, 8, 1, k.deploy)
		victims = append(victims, sites[0])
	}
	time.Sleep(settleTime)
	var killed []time.Time
	for i, k := range series {
		killed = append(killed, k.kill(victims[i]))
		time.Sleep(300 * time.Millisecond)
	}
	for i, k := range series {
		k.add(victims[i].knownAfter(killed[i]))
	}
}

// TestKillTimes is a measurement, and asserts no time.
func TestKillTimes(t *testing.T) {
	if *killRuns == 0 {
		t.Skip("needs -kills")
	}
	rows := newComparison(t, fmt.Sprintf("one of 8 members is killed: until all know, median (range) of %d runs", *killRuns), bothLibraries)
	seriesOf := func(killings ...killing) (series []*killSeries) {
		for _, k := range killings {
			cells := rows.row(k.what)
			for i, l := range bothLibraries {
				series = append(series, &killSeries{killing: k, library: l, cell: &cells[i]})
			}
		}
		return series
	}
	small, large := seriesOf(killings...), seriesOf(largeKilling)
	for range *killRuns {
		t.Run("small", func(t *testing.T) { measureKills(t, small) })
		t.Run("large", func(t *testing.T) { measureKills(t, large) })
	}
}
