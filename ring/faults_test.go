package ring

import (
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
)

var runs = flag.Int("runs", 0, "how often TestFaultTable repeats each fault")

const firstAddress = "10.0.0.1:7946"

// cluster has a ring on each member, in virtual time.
type cluster struct {
	*testing.T
	network *memberlisttest.Network
	events  memberlisttest.Events
	rings   []*Ring
	changes atomic.Int64 // of all rings, since the cluster has settled
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func config(network *memberlisttest.Network, name string) *memberlist.Config {
	c := memberlist.DefaultLANConfig()
	c.Name, c.Transport, c.Wires, c.LogOutput = name, network.Transport(name), 2, io.Discard
	return c
}

func lan(loss float64) memberlisttest.Faults {
	return memberlisttest.Faults{Latency: time.Millisecond / 2, Jitter: time.Millisecond / 2, Loss: loss}
}

func run(t *testing.T, members int, o Options, scenario func(*cluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{T: t, network: memberlisttest.New(memberlisttest.Options{Seed: rand.Uint64(), Faults: lan(0)})}
		defer c.network.Close()
		for i := range members {
			conf := config(c.network, fmt.Sprint(i))
			conf.Events = &c.events
			list, err := memberlist.Create(conf)
			check(t, err)
			defer list.Shutdown()
			r := New(list, o)
			c.rings = append(c.rings, r)
			go func() {
				for range r.Changes(t.Context()) {
					c.changes.Add(1)
				}
			}()
			_, err = list.Join([]string{firstAddress})
			check(t, err)
		}
		c.untilOthersHave(members)
		time.Sleep(15*time.Second + rand.N(time.Second))
		c.changes.Store(0)
		c.events.Reset()
		scenario(c)
	})
}

// untilOthersHave returns how long it takes until the rings of all members but "0" have that many owners.
func (c *cluster) untilOthersHave(owners int) time.Duration {
	began := time.Now()
	for slices.ContainsFunc(c.rings[1:], func(r *Ring) bool { return len(r.Snapshot().members) != owners }) {
		time.Sleep(10 * time.Millisecond)
		if time.Since(began) > 2*time.Minute {
			c.Fatalf("a ring does not have %d owners", owners)
		}
	}
	return time.Since(began)
}

func TestSuspectIsPassedOverUntilItRefutes(t *testing.T) {
	run(t, 8, Options{}, func(c *cluster) {
		c.network.Pause("0")
		time.Sleep(3*time.Second - c.untilOthersHave(7))
		c.network.Resume("0")
		if back := c.untilOthersHave(8); back > time.Second || len(c.events.All()) > 0 {
			c.Errorf("its keys are back after %v; events: %v", back, c.events.All())
		}
	})
}

func TestKeepSuspectsMovesNoKeyInAPause(t *testing.T) {
	run(t, 8, Options{KeepSuspects: true}, func(c *cluster) {
		c.network.Pause("0")
		time.Sleep(3 * time.Second)
		c.network.Resume("0")
		time.Sleep(time.Minute)
		if c.changes.Load() > 0 {
			c.Errorf("%d changes", c.changes.Load())
		}
	})
}

func TestIsolatedNodeDoesNotTakeTheKeysOfItsSuspects(t *testing.T) {
	run(t, 3, Options{}, func(c *cluster) {
		c.network.Partition([]string{"0"})
		for countSuspects(c.rings[0].Snapshot().members) < 2 {
			time.Sleep(10 * time.Millisecond)
			if len(c.rings[0].Snapshot().members) == 1 {
				c.Fatal("it has taken all keys")
			}
		}
	})
}

// TestFaultTable prints how soon all rings avoid a faulty member.
func TestFaultTable(t *testing.T) {
	if *runs == 0 {
		t.Skip("needs -runs")
	}
	fmt.Printf("| virtual time: median (worst) of %d runs | 8 members | 128 members |\n|---|--:|--:|\n", *runs)
	for _, fault := range []struct {
		name string
		hit  func(*memberlisttest.Network)
	}{
		{"a host falls silent", func(n *memberlisttest.Network) { n.Partition([]string{"0"}) }},
		{"a process freezes", func(n *memberlisttest.Network) { n.Pause("0") }},
	} {
		row := "| " + fault.name + ": no ring has it any more |"
		for _, members := range []int{8, 128} {
			var took []float64
			for range *runs {
				run(t, members, Options{}, func(c *cluster) {
					fault.hit(c.network)
					took = append(took, c.untilOthersHave(members-1).Seconds())
				})
			}
			slices.Sort(took)
			row += fmt.Sprintf(" %.2f s (%.2f s) |", took[*runs/2], took[*runs-1])
			if took[*runs/2] > 2 || members == 128 && took[*runs-1] > 2 {
				t.Errorf("%s among %d: %v", fault.name, members, took)
			}
		}
		fmt.Println(row)
	}
	row := "| 10 % packet loss for 30 minutes: runs in which a key moves |"
	for _, size := range []struct{ members, runs int }{{8, *runs}, {128, 1}} {
		moved := 0
		for range size.runs {
			run(t, size.members, Options{}, func(c *cluster) {
				c.network.SetFaults(lan(0.1))
				time.Sleep(30 * time.Minute)
				if c.changes.Load() > 0 {
					moved++
				}
			})
		}
		row += fmt.Sprintf(" %d of %d |", moved, size.runs)
		if moved > 0 {
			t.Errorf("keys have moved among %d", size.members)
		}
	}
	fmt.Println(row)
}
