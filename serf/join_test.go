package serf

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/serf/internal/message"
)

func named(name string) func(*Config) { return func(conf *Config) { conf.NodeName = name } }

// withSnapshots gives each name a snapshot.
func withSnapshots(t *testing.T) func(*Config) {
	dir := t.TempDir()
	return func(conf *Config) { conf.SnapshotPath = filepath.Join(dir, conf.NodeName) }
}

// passive nodes do not look for failed members.
func passive(conf *Config) {
	noHealing(conf)
	conf.ReconnectInterval = 1000 * time.Hour
}

// kill stops a node, and leaves its snapshot as a kill -9 would.
func (c cluster) kill(n *node) {
	text, err := os.ReadFile(n.conf.SnapshotPath)
	c.must(err)
	n.Shutdown()
	c.must(os.WriteFile(n.conf.SnapshotPath, text, 0o600))
}

// D26, D30, SR18, SR48
func TestKilledNodeFindsItsCluster(t *testing.T) {
	for _, name := range []string{"n2", "renamed"} {
		run(t, func(c cluster) {
			files := withSnapshots(t)
			nodes := c.form(3, files, passive)
			c.kill(nodes[2])
			pass(5 * time.Minute)
			nodes[2] = c.start("n2", files, named(name))
			pass(time.Second)
			c.allSee(nodes, name, StatusAlive)
		})
	}
}

// D31, SR17
func TestRejoinOutlastsAnOutage(t *testing.T) {
	run(t, func(c cluster) {
		files := withSnapshots(t)
		nodes := c.form(3, files, passive)
		c.isolate(nodes[2], nodes[:2])
		pass(time.Minute)
		c.allSee(nodes[2:], "n0", StatusFailed)
		c.kill(nodes[2])
		nodes[2] = c.start("n2", files)
		pass(20 * time.Minute)
		c.Heal()
		pass(time.Minute)
		c.allSee(nodes, "n2", StatusAlive)
	})
}

func TestClusterThatRestartsInPairsBecomesOne(t *testing.T) {
	run(t, func(c cluster) {
		files := withSnapshots(t)
		nodes := c.form(4, files)
		for _, n := range nodes {
			c.kill(n)
		}
		c.Partition([]string{"n0", "n1"}, []string{"n2", "n3"})
		for i, n := range nodes {
			nodes[i] = c.start(n.name, files)
		}
		pass(5 * time.Minute)
		c.Heal()
		pass(3 * time.Minute)
		c.allSee(nodes, "n0", StatusAlive)
	})
}

// D17, SR28
func TestRestartAfterLeaveGetsOnlyMissedEvents(t *testing.T) {
	for rejoin, members := range map[bool]int{false: 1, true: 2} {
		run(t, func(c cluster) {
			files, setting := withSnapshots(t), func(conf *Config) { conf.RejoinAfterLeave = rejoin }
			nodes := c.form(2, files, setting, passive)
			c.must(nodes[0].UserEvent("seen", nil, false))
			c.must(nodes[1].Leave())
			nodes[1].Shutdown()
			c.must(nodes[0].UserEvent("missed", nil, false))
			again := c.start("n1", files, setting)
			pass(time.Minute)
			c.equal("members", again.NumNodes(), members)
			c.join(again, nodes[0])
			pass(time.Minute)
			c.equal("events", again.told("user"), "[user missed]")
		})
	}
}

// D1
func TestPoisonedSnapshotIsRepaired(t *testing.T) {
	run(t, func(c cluster) {
		path := filepath.Join(t.TempDir(), "snapshot")
		c.must(os.WriteFile(path, []byte("clock: 18446744073709551615\nevent-clock: 18446744073709551615\n"), 0o600))
		for _, want := range []string{"map[time too high:2]", "map[]"} {
			n := c.start("a", func(conf *Config) { conf.SnapshotPath = path })
			c.equal("dropped", n.Dropped(), want)
			n.Shutdown()
		}
	})
}

// D25, SR19
func TestMemberThatRestartsAloneIsTakenBack(t *testing.T) {
	run(t, func(c cluster) {
		a, b := c.start("a", noHealing), c.start("rack/1")
		c.join(b, a)
		pass(time.Minute)
		b.Shutdown()
		pass(10 * time.Minute)
		b = c.start("rack/1")
		pass(time.Minute)
		c.allSee([]*node{a, b}, "rack/1", StatusAlive)
	})
}

// D24, SR16
func TestPartitionHealsAfterTheReap(t *testing.T) {
	testkit.Slow(t)
	run(t, func(c cluster) {
		nodes := c.form(4, noHealing, func(conf *Config) { conf.ReconnectTimeout, conf.ReconnectInterval = time.Minute, 2*time.Second })
		c.Partition([]string{"n0", "n1"}, []string{"n2", "n3"})
		pass(10 * time.Minute)
		c.allSee(nodes[2:], "n0", StatusNone)
		c.Heal()
		pass(10 * time.Minute)
		c.allSee(nodes, "n0", StatusAlive)
	})
}

// A restarted node dials several members of its snapshot at once. The slow one answers when the node has already
// joined through the other, and has learned that most members have left.
func TestRejoinDoesNotWarnOfAMemberThatItHasFound(t *testing.T) {
	run(t, func(c cluster) {
		files := withSnapshots(t)
		nodes := c.form(3, files, noHealing)
		pass(time.Minute)
		c.kill(nodes[2])
		pass(2 * time.Minute)
		for i := range 4 {
			visitor := c.start(fmt.Sprint("visitor", i))
			c.join(visitor, nodes[0])
			c.must(visitor.Leave())
			visitor.Shutdown()
		}
		c.SetLink("n1", "n2", memberlisttest.Faults{Latency: 100 * time.Millisecond})
		again := c.start("n2", files)
		pass(time.Minute)
		c.allSee([]*node{again}, "n1", StatusAlive)
		c.equal("warnings", again.logged("among unknown members"), 0)
	})
}

func TestRecycledAddressMergesNoClusters(t *testing.T) {
	for _, name := range []string{"n1", "stranger"} {
		run(t, func(c cluster) {
			files := withSnapshots(t)
			nodes := c.form(2, files)
			nodes[1].Shutdown()
			pass(5 * time.Minute)
			other := c.start("other")
			c.join(c.start("n1", named(name)), other)
			pass(5 * time.Minute)
			c.equal("has warned", nodes[0].logged("among unknown members") > 0, name == "n1")
			if name != "n1" { // a snapshot trusts the name and the address
				c.kill(nodes[0])
				c.start("n0", files)
				pass(5 * time.Minute)
			}
			c.allSee([]*node{other}, "n0", StatusNone)
		})
	}
}

// D36
func TestNewMemberYieldsAName(t *testing.T) {
	for _, size := range []int{1, 2, 5} {
		run(t, func(c cluster) {
			strict := func(conf *Config) { conf.MemberlistConfig.RequireNodeNames = size == 1 }
			nodes, conflicts := c.form(size, strict), make(chan Member, 16)
			twin := c.start("twin", named("n0"), func(conf *Config) { conf.OnConflict = func(listed, _ Member) { conflicts <- listed } })
			c.join(twin, nodes[size-1])
			pass(2 * time.Minute)
			c.equal("owner and twin", []SerfState{nodes[0].State(), twin.State()}, "[alive shutdown]")
			c.equal("log lines", twin.logged("[ERR] serf: Shutting down"), 1)
			c.equal("listed", drain(conflicts)[0].Addr, nodes[0].LocalMember().Addr)
			c.allSee(nodes, "n0", StatusAlive)
		})
	}
}

// D36, SR41
func TestOwnerOfANameIsNeverStopped(t *testing.T) {
	testkit.Heavy(t)
	run(t, func(c cluster) {
		lone := c.start("lone")
		lone.below().NotifyConflict(absentNode("lone", 66), lone.Memberlist().LocalNode())

		nodes := c.form(4)
		c.isolate(nodes[0], nodes[1:])
		pass(2 * time.Minute)
		c.join(c.start("twin", named("n0")), nodes[1])
		pass(time.Minute)
		c.Heal()
		pass(10 * time.Minute)
		c.equal("states", []SerfState{lone.State(), nodes[0].State()}, "[alive alive]")
	})
}

// SR42
func TestReplacementThatStartsFirstGetsTheName(t *testing.T) {
	run(t, func(c cluster) {
		nodes := c.form(4)
		next := c.start("next", named("n0"))
		c.join(next, nodes[1])
		pass(9 * time.Second)
		nodes[0].Shutdown()
		pass(2 * time.Minute)
		c.equal("state", next.State(), SerfAlive)
		c.allSee(nodes[1:], "n0", StatusAlive)
	})
}

// One member fails and another leaves. Both then join another cluster, with their old names and addresses.
func TestFormerMembersVouchForNoCluster(t *testing.T) {
	testkit.Heavy(t)
	run(t, func(c cluster) {
		files := withSnapshots(t)
		nodes, other := c.form(4, files), c.start("other")
		c.must(nodes[3].Leave())
		for _, n := range nodes[2:] {
			n.Shutdown()
			pass(2 * time.Minute)
			c.join(c.start(n.name), other)
		}
		pass(5 * time.Minute)
		c.kill(nodes[0])
		nodes[0] = c.start("n0", files)
		pass(5 * time.Minute)
		c.allSee(nodes[:2], "other", StatusNone)
	})
}

func TestSeedKeepsRunningWhenItsNamesakeJoins(t *testing.T) {
	run(t, func(c cluster) {
		nodes, seed := c.form(2), c.start("seed", named("n0"))
		c.join(seed, seed) // its list of seeds has its own address
		pass(time.Second)
		c.join(nodes[1], seed)
		pass(2 * time.Minute)
		c.equal("state", seed.State(), SerfAlive)
	})
}

func TestNodeThatHasLeftGetsTheEventsOfAnotherCluster(t *testing.T) {
	run(t, func(c cluster) {
		files := withSnapshots(t)
		n, seed := c.start("a", files), c.start("seed")
		c.must(n.UserEvent("old", nil, false))
		c.must(n.Leave())
		n.Shutdown()
		n = c.start("a", files)
		c.join(n, seed)
		n.below().NotifyMsg((&message.Event{LTime: 1, Name: []byte("new")}).Encode())
		pass(0)
		c.equal("events", n.told("user"), "[user new]")
	})
}

func TestForceLeaveEndsTheSearchAtAnyTime(t *testing.T) {
	testkit.Heavy(t)
	for _, after := range []time.Duration{0, 30 * time.Second, 2 * time.Minute} { // undetected, failed, reaped
		run(t, func(c cluster) {
			nodes := c.form(3, func(conf *Config) { conf.ReconnectTimeout, conf.ReconnectInterval = time.Minute, time.Second })
			nodes[2].Shutdown()
			pass(after)
			if after == 0 {
				c.must(nodes[0].RemoveFailedNode("n2"))
			} else {
				c.must(nodes[0].ForceLeave(c.Context(), "n2", false))
			}
			pass(time.Minute)
			before := c.StatsTo("n2")
			pass(5 * time.Minute)
			c.equal("traffic after "+after.String(), c.StatsTo("n2"), before)
		})
	}
}

func TestRestartedSeedWithANewMemberIsTakenBack(t *testing.T) {
	run(t, func(c cluster) {
		nodes := c.form(2)
		nodes[0].Shutdown()
		pass(2 * time.Minute)
		c.join(c.start("new"), c.start("n0"))
		pass(time.Minute)
		c.allSee(nodes[1:], "new", StatusAlive)
	})
}

func TestStaleAddressesDoNotDelayTheRejoin(t *testing.T) {
	run(t, func(c cluster) {
		gone, path := c.start("gone"), filepath.Join(t.TempDir(), "snapshot")
		gone.Shutdown()
		text := fmt.Appendln(nil, "alive: server", c.start("server").address()[0])
		for i := range 200 {
			text = fmt.Appendln(text, "alive:", i, gone.address()[0])
		}
		c.must(os.WriteFile(path, text, 0o600))
		n := c.start("a", func(conf *Config) { conf.SnapshotPath = path })
		pass(time.Second)
		c.equal("server", n.status("server"), StatusAlive)
	})
}

func TestSnapshotDoesNotPullBackAMemberThatHasLeft(t *testing.T) {
	run(t, func(c cluster) {
		files := withSnapshots(t)
		nodes := c.form(4, files)
		c.kill(nodes[1])
		c.must(nodes[2].Leave())
		nodes[2].Shutdown()
		pass(2 * time.Minute)
		c.start("n1", files)
		pass(2 * time.Minute)
		alone := c.start("n2")
		pass(5 * time.Minute)
		c.equal("members", alone.NumNodes(), 1)
	})
}

func TestIgnoreOldEndsWhenAllAddressesHaveAnswered(t *testing.T) {
	run(t, func(c cluster) {
		seed, worker := c.start("seed"), c.start("worker")
		c.must(errorOf(seed.Join(seed.address(), true)))
		c.must(worker.UserEvent("hello", nil, false))
		c.join(worker, seed)
		pass(time.Second)
		c.equal("events", seed.told("user"), "[user hello]")
	})
}

func TestLogNamesOnlyACopyThatExists(t *testing.T) {
	for _, copied := range []bool{true, false} {
		run(t, func(c cluster) {
			path := filepath.Join(c.TempDir(), "snapshot")
			c.must(os.WriteFile(path, []byte("alive: b 10.0.0.9:7946\ngarbage\n"), 0o600))
			if !copied {
				c.must(os.MkdirAll(filepath.Join(path+".bad", "in the way"), 0o700))
			}
			n := c.start("a", func(conf *Config) { conf.SnapshotPath = path })
			c.equal("warnings", n.logged("Skipped lines"), 1)
			c.equal("the log names a copy", n.logged("has the suffix .bad") > 0, copied)
		})
	}
}

func TestSharedSnapshotIsLogged(t *testing.T) {
	run(t, func(c cluster) {
		const warning = "Another writer"
		path := filepath.Join(c.TempDir(), "snapshot")
		shared := func(conf *Config) { conf.SnapshotPath = path }
		c.must(os.WriteFile(path, []byte("clock: 1\nclo"), 0o600))
		a := c.start("a", shared)
		pass(time.Second + flushInterval/2)
		c.must(os.Remove(path))
		pass(time.Second)
		c.equal("warnings about a torn or deleted file", a.logged(warning), 0)
		b := c.start("b", shared)
		pass(10 * time.Second)
		c.equal("warnings", fmt.Sprint(a.logged(warning), b.logged(warning)), "1 1")
	})
}

func TestLeaveOfANamesakeEndsNoSearchForASeed(t *testing.T) {
	run(t, func(c cluster) {
		const seed = "10.0.0.2" // the address of the next node
		n, fake := c.start("n"), absentNode(seed, 66)
		n.Join([]string{seed}, false)
		n.below().NotifyJoin(fake)
		n.below().NotifyLeave(fake)
		n.below().NotifyMsg((&message.Intent{Leave: true, LTime: 9, Node: fake.Name}).Encode())
		pass(time.Second)
		c.start("seed")
		pass(time.Minute)
		c.equal("the seed", n.status("seed"), StatusAlive)
	})
}

func TestEventsOfTwoClustersReachAllMembersWhenTheyBecomeOne(t *testing.T) {
	run(t, func(c cluster) {
		old := c.form(12)
		young := []*node{c.start("a"), c.start("b"), c.start("c")}
		c.join(young[1], young[0])
		c.join(young[2], young[0])
		c.must(old[5].UserEvent("old", nil, false))
		c.must(young[2].UserEvent("young", nil, false))
		pass(10 * time.Second) // their gossip ends
		c.join(old[3], young[0])
		pass(time.Second)
		for _, n := range append(old, young...) {
			c.equal("events at "+n.name, len(n.told("user")), 2)
		}
	})
}
