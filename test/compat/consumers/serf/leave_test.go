package serf

import (
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/serf/serf"
	"github.com/swimguard/memberlist/memberlisttest"
)

// Serf's user state has the time of a member's leave before the member is among those that have left. A member that
// gets this state before the gossip takes the time for that of a join, and then reports the leave as a failure. So the
// push/pulls that this library adds after a join must not carry the user state.
func TestLeaveSoonAfterTheJoinIsNoFailure(t *testing.T) {
	for after := time.Duration(0); after < 2500*time.Millisecond; after += 10 * time.Millisecond {
		synctest.Test(t, func(t *testing.T) {
			network := memberlisttest.New(memberlisttest.Options{})
			defer network.Close()
			a, b := inMemory(t, network, "a"), inMemory(t, network, "b")
			defer a.Shutdown()
			defer b.Shutdown()
			if _, err := a.Join([]string{b.Memberlist().LocalNode().Address()}, false); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
			time.Sleep(after)
			if err := b.Leave(); err != nil {
				t.Fatal(err)
			}
			states := map[string]serf.MemberStatus{}
			for _, m := range a.Members() {
				states[m.Name] = m.Status
			}
			if states["b"] != serf.StatusLeft {
				t.Errorf("b has left %v after the join, and a lists it as %v", after, states)
			}
		})
	}
}

// inMemory creates a Serf instance with the default settings.
func inMemory(t *testing.T, network *memberlisttest.Network, name string) *serf.Serf {
	conf := serf.DefaultConfig()
	conf.NodeName, conf.LogOutput = name, io.Discard
	conf.MemberlistConfig.Transport, conf.MemberlistConfig.LogOutput = network.Transport(name), io.Discard
	s, err := serf.Create(conf)
	if err != nil {
		t.Fatal(err)
	}
	return s
}
