package heal

import (
	"net/netip"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// Recognize decides whether the peer that a dial with Peek has found belongs to this node's
// cluster. If it does not, this node forgets the address, unless it is a seed at which a member has
// been found. report is true if this other cluster has not been reported yet.
//
// The peer is accepted in these cases:
//   - It shares a cluster id with this node: a present one, or one from the time when the member
//     was lost.
//   - It is at a seed, and has the name that was there before. A restarted seed has a new id, and
//     may have found other nodes that have restarted or are new.
//   - It has no id, because it runs another implementation, and it lists another member by the name
//     and address that this node knows. Its own name is no evidence, because many clusters have a
//     "web-1".
//   - It is alone and has a known name and address, and either has no id, or the program has given
//     its address to Join. It may have restarted, and then it has a new id.
//   - It is alone and has the name and address of a member that has just crashed, because fast
//     crash detection leaves a member no time to restart. It must still be alone at the next
//     attempt, because a node of another cluster needs time to join its own.
//
// Without a label, a node of another cluster that has got such a name and address, and is still
// alone, is therefore accepted. Its own Join then merges the two clusters. If it has joined its own
// cluster first, they stay apart, but its acks keep the stopped member listed for up to 35 s after
// the first push/pull with it.
//
// An attacker with the key who reaches both sides of a partition can answer in the names of the
// lost members, at its own address. The sides may then stay apart until the program calls Join.
func (h *Search) Recognize(now time.Time, kind swim.DialKind, to swim.Endpoint, peer *swim.PeerInfo, cluster swim.ClusterIDs) (ours, report bool) {
	if kind == swim.DialSeed && peer.HasLeft() {
		return false, false // the peer has left, but its process has not ended yet
	}
	ids := swim.ReceivedIDs(peer.Cluster)
	lostMember := h.named(to.Name)
	hasFormerID := lostMember != nil && lostMember.cluster.Intersects(ids)
	if cluster.Intersects(ids) || hasFormerID {
		return true, false
	}

	seeds := h.seedsAt(kind, to, peer.At.Addr)
	if kind != swim.DialPushPull && isFormerSeedNode(peer, seeds) {
		return true, false
	}

	alone := peer.Members == 1
	stillAlone := lostMember != nil && lostMember.alone && now.Sub(lostMember.since) <= stillAloneIntervals*h.p.ProbeInterval
	mayHaveRestarted := alone && (len(seeds) > 0 || stillAlone) // so its cluster id may be new
	namesSuffice := len(ids) == 0 || mayHaveRestarted
	if namesSuffice && h.listsKnownMember(to, peer, alone) {
		return true, false
	}

	if kind == swim.DialPushPull {
		return false, false // the peer was never a member or seed: nothing to forget
	}
	justCrashed := lostMember != nil && lostMember.crashed && now.Sub(lostMember.since) <= restartIntervals*h.p.ProbeInterval
	if alone && justCrashed {
		lostMember.alone = true // the next attempt decides
		return false, false
	}
	return false, h.foundNonMember(to, peer, seeds)
}

// isFormerSeedNode reports whether the peer has the name of a node that was found at one of the
// seeds.
func isFormerSeedNode(seen *swim.PeerInfo, seeds []*seed) bool {
	itself := seen.Itself()
	if itself == nil {
		return false
	}
	return slices.ContainsFunc(seeds, func(s *seed) bool { return s.had(string(itself.Name)) })
}

// listsKnownMember reports whether the peer lists a member by a name and address that this node
// knows. The peer's own entry qualifies only if the peer is alone.
func (h *Search) listsKnownMember(to swim.Endpoint, seen *swim.PeerInfo, alone bool) bool {
	return slices.ContainsFunc(seen.States, func(r wire.NodeState) bool {
		at := swim.AddrPort(r.Addr, h.p.PortOf(r.Port))
		isOwner := at == seen.At.Addr || string(r.Name) == to.Name
		return (alone || !isOwner) && h.KnewAt(r.Name, at)
	})
}

// foundNonMember stops the attempts at an address where a dial has found another cluster. A seed
// that has answered before is still retried, because its member may get the address back.
func (h *Search) foundNonMember(to swim.Endpoint, seen *swim.PeerInfo, seeds []*seed) (report bool) {
	h.lost = slices.DeleteFunc(h.lost, func(l lost) bool { return l.node.AddrPort() == seen.At.Addr || l.node.Name == to.Name })
	reported := false
	for _, s := range seeds {
		reported = reported || s.nonMember
		s.nonMember = true
		if !s.Answered {
			s.since = time.Time{}
		}
	}
	return !reported
}

// seedsAt returns the seeds that a dial concerns: the one that was dialed, and those whose address
// is at.
func (h *Search) seedsAt(kind swim.DialKind, to swim.Endpoint, at netip.AddrPort) (found []*seed) {
	for i := range h.seeds {
		s := &h.seeds[i]
		dialed := kind == swim.DialSeed && s.Arg == to.Host
		sameAddress := at.IsValid() && s.Addr == at
		if dialed || sameAddress {
			found = append(found, s)
		}
	}
	return found
}
