package seeds

import (
	"errors"
	"slices"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/layer"
	"github.com/swimguard/memberlist/internal/problem"
	"github.com/swimguard/memberlist/internal/resolve"
	"github.com/swimguard/memberlist/internal/shell/joining"
)

// Ready is a readiness probe. It returns nil if the node has joined and knows of no reason why the
// members would not list it. Otherwise the error says what is wrong:
//
//	go seeds.Follow(ctx, list, source)
//	mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, _ *http.Request) {
//		if err := seeds.Ready(list); err != nil {
//			http.Error(w, err.Error(), http.StatusServiceUnavailable)
//		}
//	})
//
// A node that has not joined lists only itself, and would own every key. So it becomes ready only
//
//   - when it lists another member, which with ConfirmNewcomers must have answered a ping;
//   - when the source of [Follow] names no address, or only the node's own;
//   - when no other address has accepted a connection for a minute, if the source also names the node itself, or
//     has no address at all. So neither a first start nor the loss of all members hangs, even if the others start only
//     after this node is ready. The minute outlasts a DNS cache of 30 s, and is extended until each address has been tried.
//
// A name whose look-up times out counts as having no address only ten minutes after Follow began.
//
// A load balancer that leads to the node itself may lead to others next time, so the node tries it for that minute.
// A node that is not among its seeds, or whose join a seed refuses, stays unready until it has joined. So in Kubernetes the
// seed must be a headless Service: a cluster IP leads only to ready pods. Without Follow only the first rule applies.
//
// A seed with another label closes connections without an answer, like a proxy without a backend.
// The node then stays unready, unless it has also reached itself at that address.
//
// Ready fails again once the node has begun to leave or is shut down, while another node has its name, while the
// others cannot reach its address, and while it knows that they hide it for packet loss.
//
// A node that is cut off from all members stays ready. It cannot tell that from the failure of all
// others, and a fault of the network must not take every replica out of service.
//
// Ready never waits for the network or for callbacks. Do not use it for a liveness probe.
func Ready(list *memberlist.Memberlist) error {
	node := layer.Of(list).Joiner
	state, s := node.Readiness(), list.Status()
	state.Asked.Store(true)
	if node.HasJoined() {
		state.Joined.Store(true)
	}
	switch {
	case s.NotMember != "":
		return errors.New("not ready: " + s.NotMember)
	case state.Leaving.Load():
		return errors.New("not ready: this node is leaving")
	case s.NameTakenBy != "":
		return errors.New("not ready: the members list another node under this name, at " + s.NameTakenBy)
	case s.Unreachable:
		return errors.New("not ready: the members cannot reach this node at " + s.Address)
	case slices.ContainsFunc(s.Problems(), isPacketLoss):
		return errors.New("not ready: the members hide this node, because it loses most of its packets")
	case state.Joined.Load():
		return nil
	case s.JoinError != "":
		return errors.New("not ready: this node has not joined yet: " + s.JoinError)
	default:
		return errors.New("not ready: this node has not joined yet")
	}
}

func isPacketLoss(p memberlist.Problem) bool { return p.Code == problem.PacketLoss.Code }

// OnReady makes Follow call ready once, on the goroutine of Follow, when the node has joined or appears to be the first
// member, by the rules of [Ready].
func OnReady(ready func()) Option { return func(f *follower) { f.readiness.ready = ready } }

// aloneFor is how long a node that may be the first waits for others.
const aloneFor = time.Minute

// dnsPatience is how long a timeout of DNS keeps a node from being the first. It is limited,
// because a name server without its upstream can time out on every name that does not exist yet.
const dnsPatience = 10 * time.Minute

// readiness decides when a node has joined, for Ready and OnReady.
type readiness struct {
	ready  func() // of OnReady, or nil
	joined bool
	node   *joining.Joiner
	began  time.Time // of the wait for aloneFor
	warned bool

	dnsDeadline time.Time // the end of dnsPatience
	awaitsDNS   bool      // a look-up of this round has timed out before that
}

// balancers returns the addresses that have led a waiting node to itself, and may lead to another node next time.
func (r *readiness) balancers(members int, isMember map[string]bool) (found []string) {
	if r.joined || members > 1 {
		return nil
	}
	for address, member := range isMember {
		if member && !r.node.IsOwnAddress(address) {
			found = append(found, address)
		}
	}
	return found
}

// noteLookups follows the look-ups of a round. failure is the error of the source.
func (r *readiness) noteLookups(failure error) {
	timedOut := resolve.TimedOut(failure) || r.node.Readiness().DNSFailed.Load()
	r.awaitsDNS = timedOut && time.Now().Before(r.dnsDeadline)
}

// update follows a round. isMember is the result of LookupSeeds, and complete says that the source has not failed.
// untried says that addresses wait for their first attempt.
func (r *readiness) update(members int, isMember map[string]bool, complete, untried bool) {
	if r.joined {
		return
	}
	var own, perhapsOwn, others int
	for address, member := range isMember {
		switch isOwn := r.node.IsOwnAddress(address); {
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
	isWanted := r.ready != nil || r.node.Readiness().Asked.Load()
	switch {
	case members > 1, onlyOne, mayBeFirst && nobodyRuns:
		r.declare()
	case nobodyRuns && isWanted && !r.warned:
		r.warned = true
		r.node.WarnNotReady()
	}
}

// declare makes the node ready, unless it is already.
func (r *readiness) declare() {
	if r.joined {
		return
	}
	r.joined = true
	r.node.Readiness().Joined.Store(true)
	if r.ready != nil {
		r.ready()
	}
}
