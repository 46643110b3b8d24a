package netns

import (
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/test/testkit"
)

var (
	viewSeed = flag.Uint64("view.seed", 1, "the `seed` of the faults of TestViewHistory")
	viewFor  = flag.Duration("view.for", 0, "let TestViewHistory begin further rounds of faults for this `time`")
)

func TestViewHistory(t *testing.T) {
	t.Parallel()
	for i, name := range []string{"with Dir", "without Dir"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var m viewMember
			if i == 0 {
				m.Dir = t.TempDir()
			}
			g := newViewGroup(t, m, uint64(i))
			defer g.judge() // also if the group is stuck
			end := time.Now().Add(*viewFor)
			g.awaitWork()
			g.round(3)
			for time.Now().Before(end) {
				g.round(12)
			}
		})
	}
}

func TestViewHistoryOfNaiveLeaderFails(t *testing.T) {
	t.Parallel()
	g := newViewGroup(t, viewMember{Naive: true}, 0)
	g.awaitWhole()
	g.awaitAdditions(viewKeys[:1])
	g.depose(viewPartition)
	g.awaitWhole() // the old leader has looked at its list again
	history, _ := g.store.history()
	breaches := viewBreaches(history)
	if len(breaches) != 1 || !strings.HasPrefix(breaches[0], string(opHolds)) {
		t.Fatalf("want two holders at once as the only breach, got %q", breaches)
	}
	t.Log("as expected:", breaches[0])
}

// viewGroup is a network with a viewMember on each host.
type viewGroup struct {
	*network
	member    viewMember // what all have in common
	store     *fencedStore
	random    *rand.Rand
	processes [viewSize]string // the newest of each host
	starts    int
	notes     []string
}

func newViewGroup(t *testing.T, m viewMember, stream uint64) *viewGroup {
	g := &viewGroup{member: m, store: newFencedStore(t), random: rand.New(rand.NewPCG(*viewSeed, stream))}
	g.network = newNetwork(t, viewSize, onlyIPv4)
	for _, h := range g.hosts {
		g.start(h)
	}
	return g
}

func (g *viewGroup) start(h *host) {
	g.starts++
	m := g.member
	m.Name, m.Process, m.Addr, m.Store = h.name(), fmt.Sprint(h.name(), "#", g.starts), ip4(h.number), g.store.socket
	if m.Dir != "" {
		m.Dir = filepath.Join(m.Dir, m.Name)
	}
	g.processes[h.number-1] = m.Process
	description, err := json.Marshal(m)
	if err != nil {
		g.t.Fatal(err)
	}
	h.launch(h.ns, os.Args[0], []string{"-view.member", string(description)})
}

// round requires three new leaders, and that the group works again after each of its steps.
func (g *viewGroup) round(stormFaults int) {
	steps := []func(){
		func() { g.depose(viewKill)() },
		func() { g.depose(viewStop)() },
		func() { g.depose(viewPartition)() },
		g.restartMost,
		func() { g.storm(stormFaults) },
	}
	for _, i := range g.random.Perm(len(steps)) {
		steps[i]()
		g.awaitWork()
	}
}

func (g *viewGroup) awaitWork() {
	g.awaitWhole()
	g.awaitAdditions(viewKeys)
}

func (g *viewGroup) awaitWhole() {
	since := monotonic()
	g.await("membership, a vote and a lease for each member", func() (any, bool) {
		lacks := ""
		for _, process := range g.processes {
			if s := g.store.lastStatus(process); s.Call < since || s.View != "" {
				lacks += "\n" + process + ": " + s.View
			}
		}
		return lacks, lacks == ""
	})
}

func (g *viewGroup) awaitAdditions(keys []string) {
	since := monotonic()
	for _, key := range keys {
		g.await(fmt.Sprintf("an addition to %q", key), func() (any, bool) {
			last := g.store.lastAddition(key)
			return last, last.Call > since
		})
	}
}

// await has a limit that only ends a test that would hang.
func (g *viewGroup) await(what string, done func() (any, bool)) {
	g.t.Helper()
	testkit.Await(g.t, what, 50*time.Millisecond, 90*time.Second, func() (any, bool) {
		g.requireRunning()
		return done()
	})
}

// requireRunning fails if a member has ended that no fault has killed.
func (g *viewGroup) requireRunning() {
	for _, h := range g.hosts {
		if h.agent == nil {
			continue
		}
		select {
		case <-h.agent.ended:
			g.t.Fatalf("%s has ended: %v", h.name(), h.agent.err)
		default:
		}
	}
}

// note keeps the beginning or the end of a fault for the report of a failure.
func (g *viewGroup) note(format string, args ...any) {
	g.notes = append(g.notes, fmt.Sprint(monotonic(), " ", fmt.Sprintf(format, args...)))
}

func (g *viewGroup) judge() {
	history, n := g.store.history()
	for _, breach := range viewBreaches(history) {
		g.t.Error(breach)
	}
	if n.holds < n.additions/10 {
		g.t.Error("Owns was hardly ever true while the jobs ran")
	}
	g.t.Logf("-view.seed %d: %d faults, %d processes, %d handovers, %d after a slow job, %d claims to hold a key, %d additions, %d late writes refused",
		*viewSeed, len(g.notes)/2, g.starts, n.handovers, n.drains, n.holds, n.additions, n.refusals)
	if g.t.Failed() {
		g.t.Log("the faults:\n" + strings.Join(g.notes, "\n"))
	}
}
