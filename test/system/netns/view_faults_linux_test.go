package netns

import (
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/swimguard/memberlist/view"
)

// viewFault hits some hosts until undo is called. A host has one fault at a time.
type viewFault struct {
	name string
	hit  func(g *viewGroup, h *host, others []*host)
	undo func(g *viewGroup, h *host)
}

var (
	viewKill = viewFault{"kill -9",
		func(_ *viewGroup, h *host, _ []*host) { h.kill() },
		(*viewGroup).start}
	viewStop = viewFault{"SIGSTOP",
		func(_ *viewGroup, h *host, _ []*host) { h.signal(syscall.SIGSTOP) },
		func(_ *viewGroup, h *host) { h.signal(syscall.SIGCONT) }}
	viewIsolated = viewFault{"isolation",
		func(_ *viewGroup, h *host, others []*host) { h.dropIn("ip saddr " + addressSet(others)) },
		func(_ *viewGroup, h *host) { h.pass() }}
	viewMute = viewFault{"muteness",
		func(_ *viewGroup, h *host, others []*host) { h.dropOut("ip daddr " + addressSet(others)) },
		viewIsolated.undo}
	viewPartition = viewFault{"partition",
		func(g *viewGroup, h *host, others []*host) {
			viewIsolated.hit(g, h, others)
			viewMute.hit(g, h, others)
		},
		viewIsolated.undo}
)

func addressSet(hosts []*host) string {
	var addresses []string
	for _, h := range hosts {
		addresses = append(addresses, ip4(h.number))
	}
	return "{ " + strings.Join(addresses, ", ") + " }"
}

// inflict begins a fault. The victims of a fault of the network still reach each other.
func (g *viewGroup) inflict(f viewFault, victims ...*host) (undo func()) {
	g.requireRunning()
	others := g.except(victims...)
	g.note("%s of %v", f.name, g.others(others...))
	for _, h := range victims {
		f.hit(g, h, others)
	}
	return func() {
		g.note("end of %s of %v", f.name, g.others(others...))
		for _, h := range victims {
			f.undo(g, h)
		}
	}
}

// depose hits the leader, and returns a little after another process has written as the leader.
func (g *viewGroup) depose(f viewFault) (undo func()) {
	g.pause(viewLease / 4) // any phase of the renewals
	old := g.store.lastAddition(view.Leadership).Process
	undo = g.inflict(f, g.hosts[slices.Index(g.processes[:], old)])
	g.await("a leader after "+old, func() (any, bool) {
		last := g.store.lastAddition(view.Leadership)
		return last, last.Process != old
	})
	g.pause(viewLease / 2)
	return undo
}

// restartMost kills a majority of the members, or all, and starts them again.
func (g *viewGroup) restartMost() {
	undo := g.inflict(viewKill, g.shuffled(g.hosts)[g.random.IntN(viewSize/2+1):]...)
	g.pause(viewLease)
	undo()
}

// storm lets each fault begin during the one before it, and waits for nothing. So faults meet
// elections, changes of the voter set, and leases that are about to end.
func (g *viewGroup) storm(faults int) {
	kinds := []viewFault{viewKill, viewKill, viewStop, viewStop, viewPartition, viewPartition, viewIsolated, viewMute}
	var victims []*host
	undoLast := func() {}
	for range faults {
		victims = g.shuffled(g.except(victims...))[:1+g.random.IntN(2)]
		undo := g.inflict(kinds[g.random.IntN(len(kinds))], victims...)
		g.pause(viewLease / 2)
		undoLast()
		g.pause(2 * viewLease)
		undoLast = undo
	}
	undoLast()
}

func (g *viewGroup) pause(atMost time.Duration) {
	time.Sleep(time.Duration(g.random.Int64N(int64(atMost))))
}

func (g *viewGroup) shuffled(hosts []*host) (mixed []*host) {
	for _, i := range g.random.Perm(len(hosts)) {
		mixed = append(mixed, hosts[i])
	}
	return mixed
}
