package seeds

import (
	"errors"
	"slices"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/layer"
	"github.com/swimguard/memberlist/internal/problem"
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
	s := list.Status()
	joined, leaving := layer.Of(list).Joiner.Readiness()
	switch {
	case s.NotMember != "":
		return errors.New("not ready: " + s.NotMember)
	case leaving:
		return errors.New("not ready: this node is leaving")
	case s.NameTakenBy != "":
		return errors.New("not ready: the members list another node under this name, at " + s.NameTakenBy)
	case s.Unreachable:
		return errors.New("not ready: the members cannot reach this node at " + s.Address)
	case slices.ContainsFunc(s.Problems(), isPacketLoss):
		return errors.New("not ready: the members hide this node, because it loses most of its packets")
	case joined:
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
func OnReady(ready func()) Option { return func(f *follower) { f.ready = ready } }

// declareReady calls the program from here, because below the shell, Members would not wait for events.
func (f *follower) declareReady() {
	first := f.readiness.Declare()
	if first && f.ready != nil {
		f.ready()
	}
}
