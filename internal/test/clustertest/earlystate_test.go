package clustertest

import (
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/memberlisttest"
)

// These tests cover "Missed user state" in docs/protocol.md.

// bitSet is a Delegate whose state is a set of eight bits, which it does not gossip.
type bitSet struct {
	memberlist.NopDelegate
	bits       atomic.Uint32
	omitsEmpty bool          // LocalState returns nil while no bit is set
	calls      *atomic.Int32 // of LocalState outside of joins
}

func (s *bitSet) LocalState(join bool) []byte {
	if !join {
		s.calls.Add(1)
	}
	if s.omitsEmpty && s.bits.Load() == 0 {
		return nil
	}
	return []byte{byte(s.bits.Load())}
}

func (s *bitSet) MergeRemoteState(state []byte, _ bool) { s.bits.Or(uint32(state[0])) }

// bitSets gives each process an empty bitSet. No regular push/pull comes during a test.
type bitSets struct {
	omitEmpty bool
	calls     atomic.Int32
	byName    sync.Map
}

func (b *bitSets) configure(conf *memberlist.Config) {
	s := &bitSet{omitsEmpty: b.omitEmpty, calls: &b.calls}
	b.byName.Store(conf.Name, s)
	conf.Delegate = s
	conf.PushPullInterval = 24 * time.Hour
	conf.LogOutput = io.Discard
}

func (b *bitSets) set(bit uint32, names ...string) {
	for _, name := range names {
		s, _ := b.byName.Load(name)
		s.(*bitSet).bits.Or(bit)
	}
}

func (b *bitSets) check(t *testing.T, want uint32, names ...string) {
	t.Helper()
	for _, name := range names {
		s, _ := b.byName.Load(name)
		if got := s.(*bitSet).bits.Load(); got != want {
			t.Errorf("%s has the state %b, want %b", name, got, want)
		}
	}
}

// numbered returns the names that memberlisttest gives to the members from first to last.
func numbered(first, last int) (names []string) {
	for i := first; i <= last; i++ {
		names = append(names, fmt.Sprint("n", i))
	}
	return names
}

func cutOffFor(d time.Duration, network *memberlisttest.Network, names ...string) {
	network.Partition(names)
	time.Sleep(d)
	network.Heal()
}

func TestUserStateCatchesUpAfterAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var states bitSets
		c := memberlisttest.NewCluster(t, 10, states.configure)
		time.Sleep(time.Minute)
		states.calls.Store(0)
		states.set(1, numbered(1, 9)...)
		cutOffFor(3*time.Second, c.Network, "n10")
		time.Sleep(5 * time.Second)
		states.check(t, 1, "n10")
		if got := states.calls.Load(); got != 2 {
			t.Errorf("%d calls of LocalState, want the two of one exchange", got)
		}
	})
}

func TestMemberThatHasOnlyReceivedAStateCatchesUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		states := bitSets{omitEmpty: true}
		c := memberlisttest.NewCluster(t, 4, states.configure)
		states.set(1, numbered(1, 4)...)
		c.Add("new")
		time.Sleep(time.Minute)
		states.set(2, numbered(1, 4)...)
		cutOffFor(3*time.Second, c.Network, "new")
		time.Sleep(5 * time.Second)
		states.check(t, 3, "new")
	})
}

// digestedBitSet makes push/pulls carry only differences. Without a digest, they send the state.
type digestedBitSet struct {
	*bitSet
	hasDigest bool
}

func (s digestedBitSet) StateDigest() []byte {
	if !s.hasDigest {
		return nil
	}
	return []byte{byte(s.bits.Load())}
}

func TestUserStateThatWasEmptyInAllJoinsCatchesUp(t *testing.T) {
	testkit.Slow(t)
	const interval = 5 * time.Minute
	for _, hasDigest := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			states := bitSets{omitEmpty: true}
			c := memberlisttest.NewCluster(t, 3, func(conf *memberlist.Config) {
				states.configure(conf)
				conf.Delegate = digestedBitSet{conf.Delegate.(*bitSet), hasDigest}
				conf.PushPullInterval = interval
			})
			states.set(1, numbered(1, 3)...)
			time.Sleep(2*interval + time.Minute)
			states.set(2, numbered(1, 2)...)
			cutOffFor(3*time.Second, c.Network, "n3")
			time.Sleep(5 * time.Second)
			states.check(t, 3, "n3")
		})
	}
}

func TestUserStateCatchesUpAfterAPartition(t *testing.T) {
	testkit.Slow(t)
	synctest.Test(t, func(t *testing.T) {
		var states bitSets
		c := memberlisttest.NewCluster(t, 20, states.configure)
		time.Sleep(time.Minute)
		states.set(1, numbered(1, 10)...)
		states.set(2, numbered(11, 20)...)
		cutOffFor(2*time.Minute, c.Network, numbered(1, 10)...)
		c.Wait()
		time.Sleep(20 * time.Second) // each member probes all others in this time
		states.check(t, 3, numbered(1, 20)...)
	})
}

// The seeds cannot know that they lack something, because their LocalState returns nil.
func TestUserStateReachesSeedsThatRestartTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		states := bitSets{omitEmpty: true}
		c := memberlisttest.NewCluster(t, 10, func(conf *memberlist.Config) {
			states.configure(conf)
			states.set(1, conf.Name)
		})
		time.Sleep(time.Minute)
		names := numbered(1, 2)
		for _, name := range names {
			c.Kill(name)
		}
		time.Sleep(40 * time.Second)
		c.Network.Partition(names) // until they have joined each other
		var seeds []*memberlist.Memberlist
		for _, name := range names {
			conf := memberlist.DefaultLANConfig()
			conf.Name = name
			conf.Transport = c.Network.Transport(name)
			states.configure(conf)
			m, err := memberlist.Create(conf)
			if err != nil {
				t.Fatal("Create:", err)
			}
			defer m.Shutdown()
			seeds = append(seeds, m)
		}
		if _, err := seeds[0].Join([]string{seeds[1].LocalNode().Address()}); err != nil {
			t.Fatal("Join:", err)
		}
		time.Sleep(3 * time.Second)
		c.Network.Heal()
		time.Sleep(20 * time.Second)
		states.check(t, 1, names...)
	})
}

func TestNoEarlyExchangeWithoutNeed(t *testing.T) {
	testkit.Slow(t)
	type cluster = *memberlisttest.Cluster[*memberlist.Memberlist]
	roll := func(stop func(cluster, string)) func(cluster, int) {
		return func(c cluster, size int) {
			for _, name := range numbered(1, size) {
				stop(c, name)
				c.Wait()
				c.Restart(name)
				c.Wait()
				time.Sleep(4 * time.Second)
			}
		}
	}
	for name, tt := range map[string]struct {
		stateless bool
		happens   func(c cluster, size int)
	}{
		"at rest":                         {false, func(cluster, int) { time.Sleep(time.Minute) }},
		"a rolling restart":               {false, roll(cluster.Stop)},
		"a rolling restart without Leave": {false, roll(cluster.Kill)},
		"growth": {false, func(c cluster, size int) {
			for i := range 2 * size {
				c.Add(fmt.Sprint("new", i))
			}
		}},
		"an outage without state": {true, func(c cluster, _ int) { cutOffFor(3*time.Second, c.Network, "n1") }},
	} {
		for _, size := range []int{3, 10} {
			synctest.Test(t, func(t *testing.T) {
				states := bitSets{omitEmpty: tt.stateless}
				c := memberlisttest.NewCluster(t, size, states.configure)
				time.Sleep(time.Minute)
				states.calls.Store(0)
				tt.happens(c, size)
				time.Sleep(15 * time.Second)
				if got := states.calls.Load(); got != 0 {
					t.Errorf("%s among %d: %d calls of LocalState outside of joins, want none", name, size, got)
				}
			})
		}
	}
}
