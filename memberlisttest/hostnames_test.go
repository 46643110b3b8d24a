package memberlisttest_test

import (
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/seeds"
	"github.com/swimguard/memberlist/serf"
)

// inManyBubbles runs test in parallel bubbles. Each has the nodes n1 and n2, and test gets n2.
func inManyBubbles(t *testing.T, test func(*testing.T, *serf.Serf)) {
	for range 6 {
		t.Run("", func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				network := memberlisttest.New(memberlisttest.Options{})
				t.Cleanup(network.Close)
				startNamedHost(t, network, "n1")
				test(t, startNamedHost(t, network, "n2"))
			})
		})
	}
}

func startNamedHost(t *testing.T, network *memberlisttest.Network, name string) *serf.Serf {
	conf := serf.DefaultConfig()
	conf.NodeName = name
	conf.LogOutput = io.Discard
	conf.MemberlistConfig = memberlist.DefaultLANConfig()
	conf.MemberlistConfig.LogOutput = io.Discard
	conf.MemberlistConfig.Transport = network.Transport(name)
	node, err := serf.Create(conf)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { node.Shutdown() })
	return node
}

func TestHostNamesOfNodes(t *testing.T) {
	inManyBubbles(t, func(t *testing.T, node *serf.Serf) {
		source := seeds.All(seeds.DNS("n1"), seeds.SRV("_gossip._tcp.invalid"))
		go seeds.Follow(t.Context(), node.Memberlist(), source)
		time.Sleep(time.Second)
		if node.NumNodes() != 2 {
			t.Errorf("%d members, want 2 after a join by host name; status: %v", node.NumNodes(), node.Memberlist().Status())
		}
		joined, err := node.Join([]string{"n1", "n1:7946", "n1:1", "localhost", "a.invalid"}, false)
		if joined != 2 {
			t.Errorf("joined %d: %v", joined, err)
		}
	})
}

func TestHostNamesWithASilentNameServer(t *testing.T) {
	testkit.SilenceDNS(t)
	inManyBubbles(t, func(t *testing.T, node *serf.Serf) {
		go seeds.Follow(t.Context(), node.Memberlist(), seeds.SRV("_gossip._tcp.invalid"))
		for range 10 {
			if _, err := node.Join([]string{"localhost", "a.invalid", "n1"}, false); err == nil {
				t.Error("the program's resolver was not asked")
			}
		}
	})
}

// With GODEBUG=netdns=cgo, this look-up goes through the C library.
func TestHostNamesOfTheSystem(t *testing.T) {
	inManyBubbles(t, func(t *testing.T, _ *serf.Serf) {
		if _, err := seeds.DNS("localhost")(t.Context()); err != nil {
			t.Error(err)
		}
	})
}
