package memberlisttest_test

import (
	"fmt"
	"log"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
)

// With short intervals, a cluster splits and heals within half a second of
// virtual time. A program reacts to the events, so the test checks the events.
func TestPartitionAndHealWithinMilliseconds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memberlisttest.New(memberlisttest.Options{Faults: memberlisttest.Faults{Latency: 100 * time.Microsecond}})
		t.Cleanup(network.Close)
		start := time.Now()

		members := map[string]*memberlist.Memberlist{}
		events := map[string]*memberlisttest.Events{}
		for _, name := range []string{"a", "b", "c", "d", "e"} {
			conf := memberlist.DefaultLANConfig()
			conf.Name = name
			conf.RequireNodeNames = true // works because Transport is a NodeAwareTransport
			conf.Transport = network.Transport(name)
			conf.ProbeInterval, conf.ProbeTimeout = 5*time.Millisecond, 2*time.Millisecond
			conf.GossipInterval = time.Millisecond
			conf.HealInterval = 20 * time.Millisecond
			conf.Logger = log.New(t.Output(), name+" ", 0)
			events[name] = new(memberlisttest.Events)
			conf.Events = events[name]
			m, err := memberlist.Create(conf)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { m.Shutdown() })
			members[name] = m
			if name != "a" {
				if _, err := m.Join([]string{"a/" + members["a"].LocalNode().Address()}); err != nil {
					t.Fatal(err)
				}
			}
		}

		// told("a", "d", want) waits until the events that a has received about d are equal to want.
		told := func(at, about, want string) {
			t.Helper()
			for range 200 {
				synctest.Wait()
				if fmt.Sprint(events[at].About(about)) == want {
					t.Logf("%s was told %v after %v", at, want, time.Since(start))
					return
				}
				time.Sleep(time.Millisecond)
			}
			t.Fatalf("%s was told %v about %s, want %v", at, events[at].About(about), about, want)
		}
		told("a", "d", "[join d]")
		network.Partition([]string{"a", "b", "c"}, []string{"d", "e"})
		told("a", "d", "[join d fail d]")
		told("d", "a", "[join a fail a]")
		network.Heal()
		told("a", "d", "[join d fail d join d]")
		told("d", "a", "[join a fail a join a]")
		if took := time.Since(start); took > 500*time.Millisecond {
			t.Errorf("all of it took %v", took)
		}
	})
}

// This test follows the advice of the package documentation on how to test a killed process.
func TestKilledProcessIsNoticedAtOnceWithWires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memberlisttest.New(memberlisttest.Options{})
		t.Cleanup(network.Close)
		var list *memberlist.Memberlist
		transports := map[string]*memberlisttest.Transport{}
		for _, name := range []string{"a", "b", "c", "d"} {
			transports[name] = network.Transport(name)
			conf := memberlist.DefaultLANConfig()
			conf.Name, conf.Transport, conf.Wires = name, transports[name], 2
			conf.Logger = log.New(t.Output(), name+" ", 0)
			m, err := memberlist.Create(conf)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { m.Shutdown() })
			if _, err := m.Join([]string{transports["a"].Addr()}); err != nil {
				t.Fatal(err)
			}
			list = m
		}
		time.Sleep(time.Minute)
		before := list.NumMembers()
		transports["b"].Shutdown()
		time.Sleep(time.Second)
		if after := list.NumMembers(); before != 4 || after != 3 {
			t.Errorf("d sees %d members before the kill and %d a second later, want 4 and 3", before, after)
		}
	})
}
