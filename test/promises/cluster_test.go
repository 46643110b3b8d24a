package promises

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// clusterSize is so small that each round of gossip goes to all members.
const clusterSize = 3

// cluster has agents of the release and of today's code.
type cluster struct {
	dir    string
	flags  func(name string) []string // for the agents of both trees
	agents []*agent
	starts int
}

// The agents of the release are replaced one by one with today's, and then back.
func TestRollingReplacementConverges(t *testing.T) {
	t.Parallel()
	release := theRelease(t)
	modes := map[string]func(t *testing.T, dir, name string) []string{
		"open": func(*testing.T, string, string) []string { return nil },
		"encrypted": func(*testing.T, string, string) []string {
			return []string{"-label", testLabel, "-key", testKeys[0]}
		},
		"sealed and signed": func(t *testing.T, dir, name string) []string {
			return append(certified(t, release, dir, name), "-key", testKeys[0], "-seal", "required")
		},
	}
	for mode, flags := range modes {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			c := &cluster{dir: t.TempDir()}
			c.flags = func(name string) []string { return flags(t, c.dir, name) }
			c.roll(t, release)
		})
	}
}

// With the same command line, today's agent joins that of the release, and each gets what is typed into the other.
func TestUnchangedCommandLineJoins(t *testing.T) {
	t.Parallel()
	release := theRelease(t)
	dir := t.TempDir()
	old := release.start(t, dir, "old", "-stdin")
	ours := today.start(t, dir, "new", "-stdin", "-join", old.addr)
	for from, to := range map[*agent]*agent{old: ours, ours: old} {
		from.await(t, fmt.Sprint("the join of ", to), func() bool { return from.lists(to) })
		to.await(t, fmt.Sprint("the join of ", from), func() bool { return to.lists(from) })
		fmt.Fprintf(from.in, "event hello from %s\n", from.name)
		to.await(t, fmt.Sprint("the line of ", from), func() bool { return strings.Contains(to.out.String(), "from "+from.name) })
	}
}

// An agent of either kind rotates the key of a mixed cluster.
func TestKeyRotationBesideTheRelease(t *testing.T) {
	t.Parallel()
	release := theRelease(t)
	c := &cluster{dir: t.TempDir()}
	c.flags = func(name string) []string {
		writeFile(t, c.dir, name+".keys", testKeys[0])
		return []string{"-key-file", name + ".keys"}
	}
	c.add(t, today, "new")
	c.add(t, release, "old")
	for i, asker := range c.agents {
		old, next := testKeys[i], testKeys[i+1]
		for _, step := range [][2]string{{"install", next}, {"use", next}, {"remove", old}} {
			asker.call(t, "POST /v1/agent/keys", fmt.Sprintf(`{"action": %q, "key": %q}`, step[0], step[1]))
		}
		for _, a := range c.agents {
			if text := readFile(t, c.dir, a.name+".keys"); strings.Trim(text, "[]\" \n") != next {
				t.Fatalf("after the rotation by %v, %v has %s", asker, a, text)
			}
		}
	}
	c.checkPackets(t)
}

func (c *cluster) roll(t *testing.T, release *tree) {
	for i := range clusterSize {
		c.add(t, release, fmt.Sprint("m", i))
	}
	for _, next := range []*tree{today, release} {
		for range clusterSize {
			old := c.agents[0]
			c.agents = c.agents[1:]
			old.leave(t)
			for _, a := range c.agents {
				a.await(t, fmt.Sprint("the leave of ", old), func() bool { return a.lastEvent(old.name)[0] == "left" })
			}
			c.add(t, next, old.name)
			c.checkPackets(t)
		}
	}
}

// add starts an agent, and waits until all agents list each other, and have the metadata of the new one.
func (c *cluster) add(t *testing.T, tr *tree, name string) {
	c.starts++
	mark := fmt.Sprint("start=", c.starts)
	flags := append(c.flags(name), "-tag", mark)
	if len(c.agents) > 0 {
		flags = append(flags, "-join", c.agents[0].addr, "-join-once")
	}
	added := tr.start(t, c.dir, name, flags...)
	c.agents = append(c.agents, added)
	for _, a := range slices.Backward(c.agents) { // the new agent ends at once if its join fails
		for _, b := range c.agents {
			a.await(t, fmt.Sprint("the join of ", b), func() bool { return a.lists(b) })
		}
		a.await(t, fmt.Sprint("the metadata of ", added), func() bool {
			return strings.Contains(strings.Join(a.lastEvent(name), " "), mark)
		})
	}
}

// checkPackets checks what streams cannot do: the exchange of tables alone would let the members converge.
// The newest agent pings all others, and sends them an event and a query.
func (c *cluster) checkPackets(t *testing.T) {
	a := c.agents[len(c.agents)-1]
	for _, b := range c.agents {
		a.await(t, fmt.Sprint("an ack of ", b), func() bool {
			var path struct{ Answered int }
			return a == b || json.Unmarshal([]byte(a.call(t, "GET /v1/between?to="+b.name, "")), &path) == nil && path.Answered > 0
		})
	}
	c.checkMessages(t, a)
}

func (c *cluster) checkMessages(t *testing.T, from *agent) {
	payload := fmt.Sprint("payload-", c.starts)
	from.call(t, "POST /v1/agent/event", fmt.Sprintf(`{"topic": "deploy", "payload": %q}`, payload))
	answers := from.call(t, "POST /v1/agent/query", fmt.Sprintf(`{"topic": "uptime", "timeout_ns": %d}`, patience/2))
	for _, a := range c.agents {
		if !strings.Contains(answers, fmt.Sprintf(`"name":%q`, a.name)) {
			t.Fatalf("%v has not answered the query of %v:\n%s", a, from, answers)
		}
		a.await(t, fmt.Sprint("the event of ", from), func() bool { return strings.Contains(a.out.String(), payload) })
	}
}
