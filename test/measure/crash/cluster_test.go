package crash

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/test/internal/program"
)

// library says which program an agent runs.
type library string

const (
	ours   library = "memberlist"
	theirs library = "incumbent"
)

const (
	// patience allows for a member that misses gossip and waits for push/pulls.
	patience = 2 * time.Minute

	// wireTime lets a member open its two wires, one in each second.
	wireTime = 4 * time.Second

	// early is ample time for wires to find a crash. It is less than the shortest suspicion of 4 s.
	early = 3 * time.Second

	// poll is how often the output of agents is read. The agents write the times themselves.
	poll = 500 * time.Millisecond
)

// programs are built before the first test, because a build would slow down the clusters that run.
var programs map[library]string

func TestMain(m *testing.M) {
	defer program.Clean()
	programs = map[library]string{ours: program.Agent(), theirs: program.Build(program.Member, program.Original())}
	m.Run()
}

type agent struct {
	*program.Process
	library    library
	name, addr string
}

type event struct {
	Time              time.Time
	Event, Name, Text string
}

// cluster holds the agents that run. New agents join the first.
type cluster struct {
	t      *testing.T
	agents []*agent

	theirFlags []string // for each agent of the incumbent
}

// newCluster starts one agent for each argument, and lets the cluster settle.
func newCluster(t *testing.T, libraries ...library) *cluster {
	return (&cluster{t: t}).form(libraries)
}

// newMixedCluster is newCluster with incumbents that pass each update on to all members. With their
// defaults, gossip misses one of them now and then, which then finds a crash only by its own probes.
func newMixedCluster(t *testing.T, libraries ...library) *cluster {
	return (&cluster{t: t, theirFlags: []string{"-gossip-nodes", "8", "-retransmit-mult", "12"}}).form(libraries)
}

func (c *cluster) form(libraries []library) *cluster {
	for i, l := range libraries {
		c.start(l, fmt.Sprint("n", i), freeAddress(c.t))
	}
	c.settle()
	return c
}

func freeAddress(t *testing.T) string { return fmt.Sprint("127.0.0.1:", testkit.FreePort(t)) }

// start returns when the new agent listens. The agent ends with the test.
func (c *cluster) start(l library, name, addr string) *agent {
	ip, port, _ := strings.Cut(addr, ":")
	args := append([]string{"-join-once", "-name", name, "-bind", ip, "-port", port}, c.theirFlags...)
	if l == ours {
		args = []string{"agent", "-plain", "-json", "-name", name, "-bind", addr} // the incumbent is plain too
	}
	if len(c.agents) > 0 {
		if l == ours {
			args = append(args, "-join")
		}
		args = append(args, c.agents[0].addr)
	}
	a := &agent{program.Start(c.t, exec.Command(programs[l], args...)), l, name, addr}
	c.t.Cleanup(func() {
		if c.t.Failed() {
			c.t.Logf("log of %s (%s):\n%s", name, l, a.Log())
		}
	})
	c.agents = append(c.agents, a)
	testkit.Await(c.t, "the start of "+name, 10*time.Millisecond, patience, func() (any, bool) { return nil, len(c.latest(a)) > 0 })
	return a
}

// latest returns the last event that a has printed about each member.
func (c *cluster) latest(a *agent) map[string]event {
	about := map[string]event{}
	for line := range strings.Lines(a.Output()) {
		var e event
		if err := json.Unmarshal([]byte(line), &e); err != nil {
			c.t.Fatalf("%s printed %q: %v", a.name, line, err)
		}
		about[e.Name] = e
	}
	return about
}

// await waits until the last event of every agent about each of these members is of one of the
// kinds, and returns the events.
func (c *cluster) await(members []*agent, kinds ...string) (events []event) {
	c.t.Helper()
	testkit.Await(c.t, fmt.Sprint(kinds), poll, patience, func() (any, bool) {
		events = nil
		for _, a := range c.agents {
			about := c.latest(a)
			for _, m := range members {
				if !slices.Contains(kinds, about[m.name].Event) {
					return fmt.Sprintf("%s about %s: %v", a.name, m.name, about[m.name]), false
				}
				events = append(events, about[m.name])
			}
		}
		return nil, true
	})
	return events
}

// settle waits until all agents know each other and have their wires.
func (c *cluster) settle() {
	c.t.Helper()
	c.await(c.agents, "started", "joined", "updated")
	time.Sleep(wireTime)
}

// kill sends SIGKILL to the victims, and waits for their end.
func (c *cluster) kill(victims ...*agent) {
	for _, v := range victims {
		v.Signal(os.Kill)
	}
	for _, v := range victims {
		v.Wait()
	}
	c.agents = slices.DeleteFunc(slices.Clone(c.agents), func(a *agent) bool { return slices.Contains(victims, a) })
}

// crash kills the victims. It returns the time until all survivors have reported all of them, and
// the reports.
func (c *cluster) crash(victims ...*agent) (took time.Duration, reports []event) {
	c.t.Helper()
	began := time.Now()
	c.kill(victims...)
	reports = c.await(victims, "failed")
	for _, e := range reports {
		took = max(took, e.Time.Sub(began).Round(time.Millisecond))
	}
	c.t.Logf("%d killed (%s): %d survivors know after %v", len(victims), victims[0].library, len(c.agents), took)
	return took, reports
}

// crashEarly kills the victims, and checks that wires and refusals have found each of them.
func (c *cluster) crashEarly(victims ...*agent) {
	c.t.Helper()
	took, reports := c.crash(victims...)
	if took > early {
		c.t.Errorf("all know after %v, want %v at most", took, early)
	}
	for _, v := range victims {
		if !slices.ContainsFunc(reports, func(e event) bool { return e.Name == v.name && strings.Contains(e.Text, "port refuses") }) {
			c.t.Errorf("no survivor says that the port of %s refuses: %v", v.name, reports)
		}
	}
}
