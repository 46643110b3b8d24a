package sharding

import (
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	original "github.com/hashicorp/memberlist"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/wire"
	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/test/internal/theirnet"
)

// replica is a member of either library.
type replica struct {
	lifecycle
	members func() []string
}

type lifecycle interface {
	Join([]string) (int, error)
	Leave(time.Duration) error
	Shutdown() error
}

type library func(t *testing.T, name string, transport *memberlisttest.Transport) replica

func thisLibrary(t *testing.T, name string, transport *memberlisttest.Transport) replica {
	c := memberlist.DefaultLANConfig()
	c.Name, c.Transport, c.LogOutput = name, transport, io.Discard
	c.EnableCompression = false // saves CPU time
	c.Wires = 2                 // the default on real sockets
	list, err := memberlist.Create(c)
	must(t, err)
	return replica{list, func() []string { return namesOf(list.Members()) }}
}

func theOriginal(t *testing.T, name string, transport *memberlisttest.Transport) replica {
	c := original.DefaultLANConfig()
	c.Name, c.Transport, c.LogOutput = name, theirnet.Adapt(transport), io.Discard
	c.EnableCompression = false // saves CPU time
	list, err := original.Create(c)
	must(t, err)
	return replica{list, func() []string { return namesOf(list.Members()) }}
}

func namesOf[N fmt.Stringer](nodes []N) (names []string) {
	for _, n := range nodes {
		names = append(names, n.String())
	}
	return names
}

// rollout replaces eight members one by one, in virtual time. Each is down for a second.
type rollout struct {
	from, to library
	serves   time.Duration // how long a member serves after Leave
	lingers  time.Duration // the time from then to Shutdown
}

// run returns how many of 2,000 requests a second fail. Each member that serves spreads its
// requests evenly over its list, and those to a member that has stopped serving fail.
func (r rollout) run(t *testing.T, seed uint64) (failed float64) {
	const size, perSecond, step, down = 8, 2000, time.Millisecond, time.Second
	network := memberlisttest.New(memberlisttest.Options{Seed: seed, Faults: memberlisttest.Faults{Latency: 500 * time.Microsecond, Jitter: 500 * time.Microsecond}})
	defer time.Sleep(time.Minute) // some goroutines of the original end only with their timers
	defer network.Close()
	names, all, seeds := texts("pod-", size), make([]replica, size), []string(nil)
	start := func(i int, l library) {
		transport := network.Transport(names[i])
		all[i] = l(t, names[i], transport)
		_, err := all[i].Join(seeds)
		must(t, err)
		if len(seeds) < size {
			seeds = append(seeds, transport.Addr())
		}
		time.Sleep(3*time.Second + rand.N(time.Second))
	}
	for i := range size {
		start(i, r.from)
	}
	for i, old := range all {
		must(t, old.Leave(5*time.Second))
		time.Sleep(r.serves)
		var ending sync.WaitGroup
		ending.Go(func() {
			time.Sleep(r.lingers)
			old.Shutdown()
		})
		back := time.Now().Add(down)
		for time.Now().Before(back) {
			share := shareOf(names[i], slices.Concat(all[:i], all[i+1:]))
			if share == 0 {
				break
			}
			failed += share * perSecond * step.Seconds()
			time.Sleep(step)
		}
		time.Sleep(time.Until(back))
		ending.Wait()
		start(i, r.to)
	}
	for _, m := range all {
		m.Shutdown()
	}
	return failed
}

// shareOf returns the share of all requests that these replicas forward to the owner.
func shareOf(owner string, serving []replica) (share float64) {
	for _, r := range serving {
		if owners := r.members(); slices.Contains(owners, owner) {
			share += 1 / float64(len(owners)*len(serving))
		}
	}
	return share
}

// mean returns the failed requests of an average run. The gossip of the original is random, so single runs differ widely.
func (r rollout) mean(t *testing.T, name string, atLeast int) float64 {
	var sum, squares float64
	n := float64(max(atLeast, *runs))
	for seed := range uint64(n) {
		synctest.Test(t, func(t *testing.T) {
			failed := r.run(t, seed)
			sum += failed
			squares += failed * failed
		})
	}
	t.Logf("%s: %.1f requests fail, with a standard error of %.1f", name, sum/n, math.Sqrt(squares-sum*sum/n)/n)
	return sum / n
}

func TestRolloutFailsAtMostTwiceTheRequestsOfTheOriginal(t *testing.T) {
	usual := rollout{from: theOriginal, to: theOriginal}.mean(t, "the original alone", 100)
	for _, test := range []struct {
		name string
		rollout
		runs int
	}{
		{"migration", rollout{from: theOriginal, to: thisLibrary}, 40},
		{"migration, serving for 0.5 s, late Shutdown", rollout{from: theOriginal, to: thisLibrary, serves: time.Second / 2, lingers: time.Second}, 10},
		{"rollback", rollout{from: thisLibrary, to: theOriginal}, 3},
		{"this library alone", rollout{from: thisLibrary, to: thisLibrary}, 3},
	} {
		if test.mean(t, test.name, test.runs) > 2*usual {
			t.Errorf("%s: more than twice as many requests fail as with the original alone", test.name)
		}
	}
	if *runs > 0 {
		rollout{from: theOriginal, to: thisLibrary, lingers: time.Second}.mean(t, "migration, late Shutdown", 0)
	}
}

// The check that makes a migration quick must not remove a member of the original that has not left.
func TestForgedLeaveRemovesNoMemberOfTheOriginal(t *testing.T) {
	for _, pause := range []time.Duration{0, 40 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			network := memberlisttest.New(memberlisttest.Options{Faults: memberlisttest.Faults{Latency: time.Millisecond}})
			defer time.Sleep(time.Minute)
			defer network.Close()
			victim, observer := network.Transport("victim"), network.Transport("observer")
			defer theOriginal(t, "victim", victim).Shutdown()
			list := thisLibrary(t, "observer", observer)
			defer list.Shutdown()
			_, err := list.Join([]string{victim.Addr()})
			must(t, err)
			time.Sleep(10 * time.Second)

			_, err = victim.WriteTo(wire.Dead{Incarnation: 1, Node: []byte("victim"), From: []byte("victim")}.Append(nil), observer.Addr())
			must(t, err)
			network.Pause("victim")
			time.AfterFunc(pause, func() { network.Resume("victim") })
			for ms := range 1000 {
				time.Sleep(time.Millisecond)
				if !slices.Contains(list.members(), "victim") {
					t.Fatalf("with a pause of %v, the member is removed after %d ms", pause, ms)
				}
			}
		})
	}
}
