package crash

import (
	"io"
	"net"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
)

// usualLine matches what v0.7.0 logs about joins, crashes and restarts among its own kind.
var usualLine = regexp.MustCompile(`Stream connection from|Initiating push/pull|Failed UDP ping|Suspect \w+ has failed|` +
	`Marking \w+ as failed|Refuting an? \w+ message|Push/Pull with \w+ failed: .*connection refused`)

// checkTheirLogs checks that v0.7.0 has logged only usual lines. A successor is an agent that has
// replaced a member of this library. Two neighbours may each ask a successor for a wire before its
// refutation reaches them.
func (c *cluster) checkTheirLogs(successors ...*agent) {
	c.t.Helper()
	for _, a := range c.agents {
		asked := 0
		for line := range strings.Lines(a.Log()) {
			if slices.Contains(successors, a) && asked < 2 && strings.Contains(line, "invalid msgType (14)") {
				asked++
			} else if a.library == theirs && !usualLine.MatchString(line) {
				c.t.Errorf("%s logs %s", a.name, line)
			}
		}
	}
}

// half returns eight libraries: seed at the even indexes, and odd at the odd indexes.
func half(seed, odd library) []library { return slices.Repeat([]library{seed, odd}, 4) }

// last returns the youngest agent of a library.
func (c *cluster) last(l library) (found *agent) {
	for _, a := range c.agents {
		if a.library == l {
			found = a
		}
	}
	return found
}

// A seed of v0.7.0 loses the version byte that announces wires in its push/pulls.
func TestMixedCluster(t *testing.T) {
	t.Parallel()
	for _, libraries := range [][]library{half(ours, theirs), half(theirs, ours)} {
		t.Run("seed "+string(libraries[0]), func(t *testing.T) {
			t.Parallel()
			c := newMixedCluster(t, libraries...)
			c.crashEarly(c.last(ours)) // only a verdict of this library can tell v0.7.0 this early
			c.checkTheirLogs()
			if took, reports := c.crash(c.last(theirs)); took < early {
				t.Errorf("a member without wires had no whole suspicion: %v", reports)
			}
			c.checkTheirLogs()
		})
	}
}

// With its default settings the gossip of v0.7.0 can miss one of its own members, which then needs a whole
// suspicion. So all must report the crash, but only the members of this library must do so early.
func TestMixedClusterWithTheDefaultsOfTheIncumbent(t *testing.T) {
	t.Parallel()
	c := newCluster(t, half(ours, theirs)...)
	began := time.Now()
	_, reports := c.crash(c.last(ours))
	for i, a := range c.agents {
		if took := reports[i].Time.Sub(began); a.library == ours && took > early {
			t.Errorf("%s knows after %v, want %v at most", a.name, took, early)
		}
	}
	c.await(c.agents, "started", "joined", "updated")
	c.checkTheirLogs()
}

// The gossip about each member of this library is over when the next member joins. So the newcomer
// learns of the earlier members only from a push/pull with v0.7.0, as in a rolling upgrade.
func TestLateJoinsThroughTheIncumbent(t *testing.T) {
	t.Parallel()
	c := newMixedCluster(t, theirs, theirs, theirs, theirs)
	for _, name := range []string{"a", "b", "c", "d"} {
		c.start(ours, name, freeAddress(t))
		c.settle()
	}
	c.crashEarly(c.agents[4])
	c.crashEarly(c.last(ours))
	c.checkTheirLogs()
}

func TestRestartWithTheOtherLibrary(t *testing.T) {
	t.Parallel()
	for name, pause := range map[string]time.Duration{"at once": 0, "after a second": time.Second} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newMixedCluster(t, half(theirs, ours)...)
			a := c.last(ours)
			for _, l := range []library{theirs, ours} {
				c.kill(a)
				time.Sleep(pause)
				a = c.start(l, a.name, a.addr)
				c.settle()
				c.checkTheirLogs(a)
			}
			c.crashEarly(a)
		})
	}
}

// After Shutdown nobody accuses the member, so v0.7.0 has no suspicion to refute. The others
// must still learn that the member takes no more wires.
func TestIncumbentTakesOverAfterShutdown(t *testing.T) {
	t.Parallel()
	c := newCluster(t, half(theirs, ours)...)
	conf := memberlist.DefaultLANConfig() // in this process, because an agent always leaves
	conf.Name, conf.BindAddr, conf.BindPort, conf.LogOutput = "back", "127.0.0.1", testkit.FreePort(t), io.Discard
	list, err := memberlist.Create(conf)
	if err != nil {
		t.Fatal(err)
	}
	defer list.Shutdown()
	if _, err := list.Join([]string{c.agents[0].addr}); err != nil {
		t.Fatal(err)
	}
	c.settle()
	list.Shutdown()
	a := c.start(theirs, conf.Name, list.LocalNode().Address())
	c.settle()
	c.checkTheirLogs(a)
}

func TestIncumbentReadsTheAccusationOfAWitness(t *testing.T) {
	c := &cluster{t: t}
	a := c.start(theirs, "accused", freeAddress(t))
	conn, err := net.Dial("udp", a.addr)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	conn.Write(wire.Suspect{Incarnation: 1, Node: []byte(a.name), From: []byte("witness"), Ended: true}.Append(nil))
	testkit.Await(t, "a refutation", poll, patience, func() (any, bool) {
		return nil, strings.Contains(a.Log(), "Refuting a suspect message (from: witness)")
	})
	c.checkTheirLogs()
}
