package sharding

import (
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/memberlisttest"
)

// deployment is a set of replicas in which no name and no address is used twice.
type deployment struct {
	t       *testing.T
	library library
	network *memberlisttest.Network

	mu      sync.Mutex
	seeds   map[string]string  // the addresses of the replicas that have joined and do not leave
	serving map[string]replica // from the return of Join to the return of Leave
	stopped map[string]bool
}

// start starts a replica, which joins through a random seed.
func (d *deployment) start(name string) {
	transport := d.network.Transport(name)
	r := d.library(d.t, name, transport)
	d.mu.Lock()
	seeds := slices.Collect(maps.Values(d.seeds))
	d.mu.Unlock()
	for _, i := range rand.Perm(len(seeds)) {
		if _, err := r.Join(seeds[i : i+1]); err == nil {
			break
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.seeds[name], d.serving[name] = transport.Addr(), r
}

func (d *deployment) stop(name string) {
	d.mu.Lock()
	r := d.serving[name]
	delete(d.seeds, name)
	d.mu.Unlock()
	if err := r.Leave(5 * time.Second); err != nil {
		d.t.Log(name, err)
	}
	d.mu.Lock()
	delete(d.serving, name)
	d.stopped[name] = true
	d.mu.Unlock()
	r.Shutdown()
}

// failing returns the share of requests that are forwarded to a replica which has stopped.
func (d *deployment) failing() (share float64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, r := range d.serving {
		owners := r.members()
		for _, owner := range owners {
			if d.stopped[owner] {
				share += 1 / float64(len(owners)*len(d.serving))
			}
		}
	}
	return share
}

// replaceInWaves replaces 64 members, a quarter every 6 s, and returns how many of 2,000 requests a second fail.
// Each start and each stop of a wave comes at a random moment within spread.
func replaceInWaves(t *testing.T, l library, spread time.Duration, seed uint64) (failed float64) {
	const size, perSecond, step, pause = 64, 2000, 20 * time.Millisecond, 6 * time.Second
	network := memberlisttest.New(memberlisttest.Options{Seed: seed, Faults: memberlisttest.Faults{Latency: 500 * time.Microsecond, Jitter: 500 * time.Microsecond}})
	defer time.Sleep(time.Minute) // some goroutines of the original end only with their timers
	defer network.Close()
	d := &deployment{t: t, library: l, network: network, seeds: map[string]string{}, serving: map[string]replica{}, stopped: map[string]bool{}}
	old := texts("old-", size)
	for _, name := range old {
		d.start(name)
		time.Sleep(rand.N(100 * time.Millisecond))
	}
	time.Sleep(30 * time.Second)
	for wave := range slices.Chunk(old, size/4) {
		for _, name := range wave {
			time.AfterFunc(rand.N(spread), func() { d.start("after-" + name) })
			time.AfterFunc(rand.N(spread), func() { d.stop(name) })
		}
		for range pause / step {
			time.Sleep(step)
			failed += d.failing() * perSecond * step.Seconds()
		}
	}
	time.Sleep(pause) // for the last calls of Leave
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, r := range d.serving {
		r.Shutdown()
	}
	return failed
}

// TestWavesFailNoMoreRequestsThanTheOriginal logs the failed requests of both libraries.
func TestWavesFailNoMoreRequestsThanTheOriginal(t *testing.T) {
	if *runs == 0 {
		t.Skip("needs -runs")
	}
	for _, spread := range []time.Duration{10 * time.Millisecond, 200 * time.Millisecond, 2 * time.Second} {
		var ours, theirs []float64
		for seed := range uint64(*runs) {
			synctest.Test(t, func(t *testing.T) { ours = append(ours, replaceInWaves(t, thisLibrary, spread, seed)) })
			synctest.Test(t, func(t *testing.T) { theirs = append(theirs, replaceInWaves(t, theOriginal, spread, seed)) })
		}
		slices.Sort(ours)
		slices.Sort(theirs)
		t.Logf("within %v: %.1f requests fail, and %.1f with the original", spread, ours, theirs)
		if ours[*runs/2] > theirs[*runs/2] {
			t.Errorf("within %v: more requests fail than with the original", spread)
		}
	}
}
