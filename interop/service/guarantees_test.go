package service

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/sim/scenario"
)

// violate notes a violation. The caller must hold mu.
func (w *world) violate(rule, format string, args ...any) {
	if w.ctx.Err() == nil && w.violations[rule] == "" {
		w.violations[rule] = fmt.Sprintf("at %v: %s", w.now().Round(time.Second), fmt.Sprintf(format, args...))
		w.log.Error("violation: " + w.violations[rule])
	}
}

// lasts is called each second. It reports whether something has been wrong for 30 s more than it has been right.
func (w *world) lasts(what any, wrong bool) bool {
	if wrong {
		w.strikes[what]++
	} else if w.strikes[what] > 0 {
		w.strikes[what]--
	}
	return wrong && w.strikes[what] > 30
}

func (w *world) check() {
	w.mu.Lock()
	defer w.mu.Unlock()
	healthy := slices.DeleteFunc(w.healthy(), w.cannotProbe)
	w.checkReadiness(healthy)
	healthy = slices.DeleteFunc(healthy, func(r *replica) bool { return r.ready == never })
	w.checkLists(healthy)
	w.checkCaches(healthy)
	w.checkLeader()
	w.checkProblems()
}

func isOutage(f scenario.Fault) bool { return f.Verb == "partition" || f.Verb == "pause" }

// lossOf returns the highest shares of inbound and outbound UDP packets that a replica has lost since then.
func (w *world) lossOf(r *replica, since time.Duration) (in, out float64) {
	for _, f := range w.faultsOf(r.host, since) {
		i, o := f.Directions()
		in, out = max(in, i), max(out, o)
	}
	return in, out
}

// losesOver reports whether a replica has lost more than that share of its round trips by UDP since then.
func (w *world) losesOver(share float64, r *replica, since time.Duration) bool {
	in, out := w.lossOf(r, since)
	return 1-(1-in)*(1-out) > share+0.001
}

// cannotProbe reports whether a replica that answers requests may be taken for dead all the same.
func (w *world) cannotProbe(r *replica) bool {
	since := w.now() - time.Minute
	if w.has("tcppings", "off") {
		return w.losesOver(0.7, r, since)
	}
	// A TCP ping takes two round trips, and the search for lost members uses UDP.
	needsUDP := slices.ContainsFunc(w.faults(since-time.Minute), func(f scenario.Fault) bool {
		return f.By > 400*time.Millisecond || f.Verb == "partition" || f.Verb == "pause"
	})
	return needsUDP && w.losesOver(0.3, r, since)
}

// isOftenSuspected reports whether ring may avoid a replica that stays listed.
func (w *world) isOftenSuspected(r *replica) bool {
	return w.has("tcppings", "off") && w.losesOver(0.3, r, w.now()-time.Minute)
}

// hasFlapped reports whether one replica has seen another fail often enough for flap damping.
func (w *world) hasFlapped(r, at *replica) bool {
	return !w.has("defaults", "dropin") && at.failures[r.name] >= 3
}

// flaps reports whether flap damping also says that it hides the replica now.
func (w *world) flaps(r, at *replica) bool {
	if !w.hasFlapped(r, at) {
		return false
	}
	why, _ := at.list.Explain(r.name)
	return !why.HeldUntil.IsZero()
}

// hasSeed reports whether one of the replicas is a seed.
func (w *world) hasSeed(replicas []*replica) bool {
	return w.fixedSeeds() == 0 || slices.ContainsFunc(replicas, func(r *replica) bool { return r.host < w.fixedSeeds() })
}

func (w *world) checkReadiness(healthy []*replica) {
	for _, r := range healthy {
		isOnlySeed := r.host == 0 && w.fixedSeeds() == 1
		awaitsPushPull := isOnlySeed && w.losesOver(0.99, r, w.now()-time.Minute)
		mustBeReady := len(healthy) > 1 && w.hasSeed(healthy) && !awaitsPushPull
		if w.lasts(r, r.ready == never && mustBeReady) {
			w.violate("ready", "%v is not ready", r)
		}
	}
}

func (w *world) checkLists(healthy []*replica) {
	for _, at := range healthy {
		listed, owners := at.list.Members(), at.shards.Snapshot().Members()
		for _, r := range healthy {
			isIt := func(n *memberlist.Node) bool { return n.Name == r.name }
			isListed, hasKeys := slices.ContainsFunc(listed, isIt), slices.ContainsFunc(owners, isIt)
			mayLackKeys := w.isOftenSuspected(r) || w.isOftenSuspected(at)
			isRight := isListed && (hasKeys || mayLackKeys)
			if w.flaps(r, at) || !w.lasts([2]*replica{at, r}, !isRight) {
				continue
			}
			if isListed {
				w.violate("keys", "%v answers requests, and %v gives it no keys", r, at)
			} else {
				w.violate("listed", "%v answers requests, and %v does not list it", r, at)
			}
		}
	}
}

// write is a change of a row that all replicas have cached.
type write struct {
	at      time.Duration
	knownBy []*replica // the writer first
}

func (w *world) write(rng *rand.Rand) {
	w.mu.Lock()
	all := w.running()
	writers := slices.DeleteFunc(slices.Clone(all), func(r *replica) bool { return r.ready == never })
	skips := w.has("writes", "rare") && rng.IntN(20) > 0
	if skips || len(writers) == 0 || w.working.Load() == 0 {
		w.mu.Unlock()
		return
	}
	writer, row := oneOf(rng, writers...), len(w.writes)
	w.writes = append(w.writes, &write{w.now(), []*replica{writer}})
	for _, r := range writers {
		if r != writer {
			r.stale[w.writes[row]] = true
		}
	}
	w.mu.Unlock()
	writer.invalidate(row) // an error leaves the caches stale
}

func (w *world) invalidated(r *replica, row []byte) {
	w.mu.Lock()
	defer w.mu.Unlock()
	changed := w.writes[must(strconv.Atoi(string(row)))]
	changed.knownBy = append(changed.knownBy, r)
	delete(r.stale, changed)
}

func (w *world) checkCaches(healthy []*replica) {
	isHealthy := func(r *replica) bool { return slices.Contains(healthy, r) }
	for _, r := range w.running() {
		faults := w.faultsOf(r.host, w.now()-2*time.Minute)
		onlySendsBadly := len(faults) == 1 && faults[0].Verb == "lossy" && faults[0].Word == "out" && r.ready < faults[0].At
		var overdue *write
		for changed := range r.stale {
			if r.serf != nil && len(w.faults(changed.at-w.problemTime())) > 0 {
				delete(r.stale, changed) // serf repairs only recent events, and tells of no loss
			} else if slices.ContainsFunc(changed.knownBy, isHealthy) && w.now()-changed.at > 30*time.Second {
				overdue = changed
			}
		}
		mustKnow := isHealthy(r) || (onlySendsBadly && !w.isOftenSuspected(r))
		isStale := mustKnow && overdue != nil
		isCalm := len(w.faults(w.now()-w.problemTime())) == 0
		if w.lasts(&r.stale, isStale) || (isStale && isCalm && r.bus != nil) {
			w.violate("stale", "%v still caches the row that %v changed at %v", r, overdue.knownBy[0], overdue.at)
		}
	}
}

func (w *world) flushed(r *replica, from string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	clear(r.stale)
	mayFlush := r.stopping != never || w.wasOutOfReach(r) || w.losesOver(0.3, r, w.now()-w.problemTime())
	for _, sender := range w.replicas {
		if sender.name == from {
			endedInAFault := slices.ContainsFunc(w.faultsOf(sender.host, sender.stopping-time.Minute), func(f scenario.Fault) bool {
				return f.At <= sender.ended
			})
			mayFlush = mayFlush || w.wasOutOfReach(sender) || endedInAFault
		}
	}
	if !mayFlush {
		w.violate("flush", "%v has flushed its cache because of %s", r, from)
	}
}

// wasOutOfReach reports whether a replica was lately cut off for more than seconds, or took long to join.
func (w *world) wasOutOfReach(r *replica) bool {
	since, end := w.now()-w.problemTime(), min(r.ended, w.now())
	var outage time.Duration
	for _, f := range w.faultsOf(r.host, since) {
		if isOutage(f) {
			outage += max(0, min(f.At+f.Lasts, end)-max(f.At, r.started))
		}
	}
	takenForDead := w.has("tcppings", "off") && w.losesOver(0.7, r, since)
	joined := min(r.ready, end)
	joinedSlowly := joined > since && joined-r.started > 30*time.Second
	hasBadTCP := slices.ContainsFunc(w.faultsOf(r.host, since), func(f scenario.Fault) bool { return f.Verb == "lossy" && f.Share > 0.3 })
	hasNoPath := hasBadTCP && w.losesOver(0.95, r, since)
	return outage > 10*time.Second || takenForDead || joinedSlowly || hasNoPath
}

// leads notes that the leader's job runs, until the call of end.
func (w *world) leads(r *replica) (end func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.leader != nil {
		w.violate("two leaders", "%v and %v lead", w.leader, r)
	}
	w.leader = r
	return func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.leader = nil
	}
}

// checkLeader does not know the voters. So it requires that a quorum is left whichever replicas they are.
func (w *world) checkLeader() {
	since, lost := w.now()-time.Minute, map[int]bool{}
	for range w.day.Faults { // back to the beginning of the faults that overlap
		for _, f := range w.faults(since) {
			since = min(since, f.At-10*time.Second)
			for _, host := range f.Nodes {
				lost[host] = true
			}
		}
	}
	members := 0
	for _, r := range w.replicas {
		if r.ended < since {
			continue
		}
		if r.ready <= since {
			members++
		}
		if r.ready > since || r.stopping != never {
			lost[r.host] = true
		}
	}
	hasQuorum := 2*len(lost) < min(members, 5)
	if w.lasts("leader", hasQuorum && w.leader == nil) {
		w.violate("no leader", "%d of %d replicas have no fault, and none leads", members-len(lost), members)
	}
}

// checkKeys follows a step of a rotation that has reported success on the replica at.
func (w *world) checkKeys(at *replica, began time.Duration, keys [][]byte) {
	w.mu.Lock()
	defer w.mu.Unlock()
	mayHaveFailed := func(r *replica) bool {
		since := began - 2*time.Minute
		tooLossy := w.losesOver(0.8, r, since) || (w.has("tcppings", "off") && w.losesOver(0.7, r, since))
		return r.ready > began-10*time.Second || tooLossy || slices.ContainsFunc(w.faultsOf(r.host, since), isOutage)
	}
	for _, r := range w.running() {
		if r.hasKeys(keys) {
			continue
		}
		if !mayHaveFailed(r) && !mayHaveFailed(at) {
			w.violate("locked out", "a step of the rotation has succeeded on %v, and has not reached %v", at, r)
		}
		w.log.Warn("has missed a step of the rotation, and gets its keys by hand", "on", r.name)
		r.giveKeys(keys)
	}
}

// problemTime is how long a problem code may take to begin or to end.
func (w *world) problemTime() time.Duration {
	if w.has("timing", "wan") {
		return 5 * time.Minute
	}
	return 3 * time.Minute
}

func (w *world) checkProblems() {
	since, all := w.now()-w.problemTime(), w.running()
	isWhole := w.lastWork < since
	isSplit := slices.ContainsFunc(w.faults(w.now()), func(f scenario.Fault) bool { return f.At < since && w.splits(f, since) })
	if !isWhole && !isSplit {
		return
	}
	var problems []string
	namesSplit := false
	for _, r := range all {
		hasFlapped := slices.ContainsFunc(all, func(at *replica) bool { return w.hasFlapped(r, at) })
		for _, p := range r.list.Status().Problems() {
			namesSplit = namesSplit || slices.Contains([]string{"isolated", "join-failed", "no-seed", "seed-missing"}, p.Code)
			if p.Code != "not-listed" || !hasFlapped {
				problems = append(problems, fmt.Sprintf("%v has %v", r, p))
			}
		}
	}
	if isWhole && len(problems) > 0 {
		w.violate("false problem", "the cluster is whole, and %s", problems[0])
	}
	if isWhole && len(w.healthy()) < len(all) { // or the other checks would pass for no reason
		w.violate("requests", "requests fail without a fault")
	}
	if w.lasts("split", isSplit && !namesSplit) {
		w.violate("silent split", "the cluster is split, and no replica says so")
	}
}

// splits reports whether a fault has had replicas on both sides since then.
func (w *world) splits(f scenario.Fault, since time.Duration) bool {
	sides := map[bool]bool{}
	for _, r := range w.running() {
		if r.started < since {
			sides[slices.Contains(f.Nodes, r.host)] = true
		}
		if w.has("seeds", "first") && r.started > f.At-time.Minute {
			return false // it looks like a replacement of the seed
		}
	}
	return f.Verb == "partition" && len(sides) == 2
}
