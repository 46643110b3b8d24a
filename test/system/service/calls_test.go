package service

import (
	"bytes"
	"fmt"
	"slices"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/sim/scenario"
)

// This file changes metadata, and makes calls at the moment when the caller's link goes down.

const (
	shortOutage  = time.Second     // the longest one that a call must survive
	recoveryTime = 2 * time.Second // from its end until all have the new metadata

	metaPrefix = "version "
)

// callInOutage carries out the event "outage".
func (w *world) callInOutage(f scenario.Fault) {
	host := f.Nodes[0]
	cut := func() { w.cutOff(host, f.Lasts) }
	switch f.Word {
	case "leave":
		w.replace(host, restart{graceful: true, down: time.Minute, atLeave: cut})
	case "join":
		w.replace(host, restart{graceful: true, down: time.Second, atJoin: cut})
	case "meta":
		w.setMetaInOutage(host, f.Lasts)
	case "send":
		w.sendInOutage(host, f.Lasts)
	}
}

// cutOff begins an outage of a host. For the checks, that is a partition like any other.
func (w *world) cutOff(host int, lasts time.Duration) {
	w.mu.Lock()
	w.injected = append(w.injected, scenario.Fault{At: w.now(), Verb: "partition", Nodes: []int{host}, Lasts: lasts})
	w.mu.Unlock()
	w.applyFaults()
	w.begin(func() {
		w.sleep(lasts)
		w.applyFaults()
	})
}

// callerOn returns the ready replica of a host, or nil.
func (w *world) callerOn(host int) *replica {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, r := range w.running() {
		if r.host == host && r.ready != never {
			return r
		}
	}
	return nil
}

// changeMeta gives the replica of a host new metadata, and does not wait for the call.
func (w *world) changeMeta(host int) {
	r := w.callerOn(host)
	if r == nil {
		return
	}
	version := fmt.Appendf(nil, "%s%09d", metaPrefix, w.now().Milliseconds())
	w.mu.Lock()
	r.version = version
	w.mu.Unlock()
	go r.setMeta(version) // after a timeout the change still spreads
}

// versionOf returns the version in a member's metadata or tags. A later one compares as greater.
func versionOf(n *memberlist.Node) []byte {
	if n == nil {
		return nil
	}
	i := bytes.Index(n.Meta, []byte(metaPrefix))
	if i < 0 {
		return nil
	}
	return n.Meta[i:]
}

func (w *world) setMetaInOutage(host int, lasts time.Duration) {
	caller := w.callerOn(host)
	if caller == nil {
		return
	}
	c := w.beginCall(caller, lasts)
	w.changeMeta(host)
	w.mu.Lock()
	version := caller.version
	w.mu.Unlock()
	w.checkCall(c, metaSurvives, recoveryTime, func(at *replica) bool {
		n, _ := at.list.Member(caller.name)
		return bytes.Compare(versionOf(n), version) >= 0
	})
}

func (w *world) sendInOutage(host int, lasts time.Duration) {
	caller := w.callerOn(host)
	if caller == nil {
		return
	}
	c := w.beginCall(caller, lasts)
	changed := w.writeAt(caller)
	w.checkCall(c, messageSurvives, deliveryTime, func(at *replica) bool {
		d := delivery{changed, at}
		if !w.ledger.received[d] && w.isBehindJoinClock(d) {
			w.noteIgnored(d)
			return true
		}
		return w.ledger.received[d]
	})
}

// call is a call with which an outage has begun.
type call struct {
	caller     *replica
	at, outage time.Duration
	audience   []*replica // those that were healthy, and listed the healthy caller
}

func (w *world) beginCall(caller *replica, outage time.Duration) call {
	w.mu.Lock()
	audience := slices.DeleteFunc(w.healthy(), func(at *replica) bool { return !at.peer(caller).listedHealthy })
	w.mu.Unlock()
	w.cutOff(caller.host, outage)
	return call{caller, w.now(), outage, audience}
}

// hadOneFault reports whether a replica still runs, and the outage that began at that time is its
// only fault since a minute before. The caller must hold mu.
func (w *world) hadOneFault(r *replica, at time.Duration) bool {
	faults := slices.DeleteFunc(w.faults(at-time.Minute), func(f scenario.Fault) bool { return !w.hits(f, r.host) })
	return len(faults) == 1 && r.stopping == never && r.outdatedAt < at
}

// checkCall waits until limit has passed since the end of the outage. Then all must know of the call.
func (w *world) checkCall(c call, check string, limit time.Duration, knows func(at *replica) bool) {
	w.sleep(c.outage + limit)
	w.mu.Lock()
	defer w.mu.Unlock()
	isPromised := w.hadOneFault(c.caller, c.at) && c.outage <= shortOutage && w.has("timing", "")
	healthy := w.healthy()
	for _, at := range w.running() {
		if at == c.caller {
			continue
		}
		mustKnow := isPromised && slices.Contains(c.audience, at) && slices.Contains(healthy, at)
		w.shares.count(check, mustKnow)
		if mustKnow && !knows(at) {
			w.violate(check, "%v was cut off for %v from its call at %v, and %v does not know of that call", c.caller, c.outage, c.at, at)
		}
	}
}
