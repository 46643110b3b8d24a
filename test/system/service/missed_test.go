package service

import (
	"bytes"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/sim/scenario"
)

// This file cuts one replica off while another one changes, so that it misses the gossip.

const briefMiss = 10 * time.Second // a longer outage has a higher limit

// catchUpTime is the limit from the end of an outage until the receiver's list is right.
func (w *world) catchUpTime(outage time.Duration) time.Duration {
	if outage <= briefMiss {
		return w.limit(15*time.Second, 75*time.Second)
	}
	return w.limit(30*time.Second, 150*time.Second)
}

// miss is an outage of a receiver, which begins with a change of another replica.
type miss struct {
	receiver, changed *replica
	change            string
	version           []byte // of the changed replica
	from, until       time.Duration
}

// missChange carries out the event "miss".
func (w *world) missChange(f scenario.Fault) {
	host := f.Nodes[1]
	cut := func() { w.beginMiss(f) }
	down := f.Lasts + w.catchUpTime(f.Lasts) + time.Second // until after the check
	switch f.Word {
	case "join":
		w.replace(host, restart{graceful: true, down: time.Second, atJoin: cut})
	case "leave":
		w.replace(host, restart{graceful: true, down: down, atLeave: cut})
	case "kill":
		w.replace(host, restart{down: down, atExit: cut})
	case "meta":
		cut()
		w.changeMeta(host)
	}
}

// beginMiss begins the outage, and a task that checks the receiver afterwards.
func (w *world) beginMiss(f scenario.Fault) {
	m := miss{receiver: w.callerOn(f.Nodes[0]), change: f.Word, from: w.now(), until: w.now() + f.Lasts}
	if m.receiver == nil {
		return
	}
	w.cutOff(m.receiver.host, f.Lasts)
	w.begin(func() {
		w.sleep(f.Lasts)
		w.mu.Lock()
		for _, r := range w.replicas {
			if r.host == f.Nodes[1] {
				m.changed, m.version = r, r.version
			}
		}
		w.mu.Unlock()
		w.sleep(w.catchUpTime(f.Lasts))
		w.checkMiss(m)
	})
}

// checkMiss requires that the receiver's list shows the change now.
func (w *world) checkMiss(m miss) {
	w.mu.Lock()
	defer w.mu.Unlock()
	hasStopped := m.change == "leave" || m.change == "kill"
	healthy := w.healthy()
	receiverRelies := len(healthy) > 0 && m.receiver.joined <= m.from && w.hadOneFault(m.receiver, m.from)
	wasHealthy := m.changed.joined <= m.until && !w.hadFault(m.changed, m.from-time.Minute)
	mustBeListed := slices.Contains(healthy, m.changed) && !w.mayBeHeld(m.changed, m.receiver, m.until)
	mustKnow := receiverRelies && wasHealthy && (hasStopped || mustBeListed)
	w.shares.count(caughtUp, mustKnow)
	if !mustKnow {
		return
	}
	w.readLists(m.receiver)
	n := m.receiver.peer(m.changed).node
	knows := n != nil && bytes.Compare(versionOf(n), m.version) >= 0
	if hasStopped {
		knows = n == nil
	}
	if !knows {
		w.violate(caughtUp, "%v was cut off from %v to %v, and its list lacks the change %q of %v",
			m.receiver, m.from, m.until, m.change, m.changed)
	}
}
