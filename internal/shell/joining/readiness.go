package joining

import (
	"sync/atomic"
	"time"

	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/resolve"
	"github.com/swimguard/memberlist/internal/shell/driver"
	"github.com/swimguard/memberlist/internal/swim/core"
)

// readiness is the state behind seeds.Ready.
type readiness struct {
	asked   atomic.Bool // the program has called seeds.Ready
	joined  atomic.Bool // the node has joined, or has appeared to be the first member
	leaving atomic.Bool // package serf has begun a leave, which reaches the Memberlist later

	dnsFailed atomic.Bool // a name server has timed out in the last LookupSeeds
}

// Readiness answers a call of seeds.Ready.
func (j *Joiner) Readiness() (joined, leaving bool) {
	j.readiness.asked.Store(true)
	if j.HasJoined() {
		j.readiness.joined.Store(true)
	}
	return j.readiness.joined.Load(), j.readiness.leaving.Load()
}

// BeginLeave makes the node unready.
func (j *Joiner) BeginLeave() { j.readiness.leaving.Store(true) }

// isOwnAddress reports whether an address from LookupSeeds can lead only to this node.
func (j *Joiner) isOwnAddress(address string) bool {
	at, _ := resolve.IPAddress(address, j.settings.Port()) // Join reports the error
	return driver.Get(j.driver, func(s *core.Core) bool { return s.Search().IsOwnAddress(at) })
}

// IsOnlySeed reports whether the node is alone, and each of its seeds has led to itself.
func (j *Joiner) IsOnlySeed() bool { return driver.Get(j.driver, (*core.Core).IsOnlySeed) }

// LastRefusal returns when a join of a listed address last failed although the transport had not failed to connect.
func (j *Joiner) LastRefusal() time.Time { return j.report.Seeds.LastRefusal() }

// HasJoined reports whether the node has merged a table with another member, has delivered the
// events of that merge, and has listed another member, which ConfirmNewcomers delays.
func (j *Joiner) HasJoined() bool { return j.pushPull.HasMerged() && j.inbox.HasListedOthers() }

// KnowsOthers reports whether the node has another member, even one that Members hides.
func (j *Joiner) KnowsOthers() bool { return !driver.Get(j.driver, (*core.Core).Alone) }

// aloneFor is how long a node that may be the first waits for others.
const aloneFor = time.Minute

// dnsWaitTimeout is how long a timeout of DNS keeps a node from being the first. It is limited,
// because a name server without its upstream can time out on every name that does not exist yet.
const dnsWaitTimeout = 10 * time.Minute

// ReadyWait decides for one call of seeds.Follow when the node has joined, or is the first member.
type ReadyWait struct {
	Wanted bool // the program uses seeds.OnReady
	joined bool
	node   *Joiner
	began  time.Time // of the wait for aloneFor
	warned bool

	dnsDeadline time.Time // the end of dnsWaitTimeout
	awaitsDNS   bool      // a look-up of this round has timed out before that
}

// NewReadyWait begins the wait.
func (j *Joiner) NewReadyWait() ReadyWait {
	return ReadyWait{node: j, began: time.Now(), dnsDeadline: time.Now().Add(dnsWaitTimeout)}
}

// Balancers returns the addresses that have led a waiting node to itself, and may lead to another node next time.
func (r *ReadyWait) Balancers(members int, isMember map[string]bool) (found []string) {
	if r.joined || members > 1 {
		return nil
	}
	for address, member := range isMember {
		if member && !r.node.isOwnAddress(address) {
			found = append(found, address)
		}
	}
	return found
}

// RecordLookups follows the look-ups of a round. failure is the error of the source.
func (r *ReadyWait) RecordLookups(failure error) {
	timedOut := resolve.TimedOut(failure) || r.node.readiness.dnsFailed.Load()
	r.awaitsDNS = timedOut && time.Now().Before(r.dnsDeadline)
}

// Update follows a round. isMember is the result of LookupSeeds, and complete says that the source has not failed.
// untried says that addresses wait for their first attempt.
func (r *ReadyWait) Update(members int, isMember map[string]bool, complete, untried bool) (isReady bool) {
	if r.joined {
		return true
	}
	var own, perhapsOwn, others int
	for address, member := range isMember {
		switch isOwn := r.node.isOwnAddress(address); {
		case member && isOwn:
			own++
		case member || isOwn: // a balancer, or a loopback address at which this node does not listen
			perhapsOwn++
		case !resolve.IsName(address):
			others++
		}
	}
	if perhapsOwn > 0 && r.node.KnowsOthers() { // a seed runs, although Members may hide it
		r.began = time.Now()
	}
	if r.awaitsDNS && own+perhapsOwn+others == 0 { // the names may well have addresses
		r.began = time.Now()
	}
	onlyOne := complete && own == len(isMember)
	mayBeFirst := own+perhapsOwn > 0 || others == 0
	hasWaited := !untried && time.Since(r.began) >= aloneFor
	nobodyRuns := hasWaited && time.Since(r.node.LastRefusal()) >= aloneFor
	isWanted := r.Wanted || r.node.readiness.asked.Load()
	switch {
	case members > 1, onlyOne, mayBeFirst && nobodyRuns:
		return true
	case nobodyRuns && isWanted && !r.warned:
		r.warned = true
		r.node.report.Log.Write(logs.NotReady)
	}
	return false
}

// Declare makes the node ready, and reports whether this is the first call.
func (r *ReadyWait) Declare() (first bool) {
	first = !r.joined
	r.joined = true
	r.node.readiness.joined.Store(true)
	return first
}
