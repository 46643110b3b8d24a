package heal

import (
	"net/netip"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// Recognize decides whether the node that a dial with Peek has found belongs to this
// node's cluster. If it does not, this node forgets the address, unless it is a seed where a member
// has been. report says that this non-member has not been reported yet.
//
// At a seed, the name that was there before is enough. A seed that restarts has a new id, and may have found
// other nodes that have restarted, or that are new.
//
// The id of the cluster decides: the present one, or that from the time when the lost member
// was still here. A node of another implementation has none. It counts as ours if its table
// has one more member, besides itself, by the name and at the address that this node knows:
// its own name is no evidence, because many clusters have a "web-1".
//
// A node that is alone has no other member in its table. Its own name and address are enough if it has no
// id, or if the program has given its address to Join: it may have restarted, and then it
// has a new id. They are also enough soon after a crash, because the quick verdict has left the
// member no time to restart. But then the node must still be alone at the next attempt, because a
// node of another cluster needs time to join its own.
//
// Without a label, a node of another cluster that has got such a name and address, and is still
// alone, is therefore taken in. Its own Join then merges the two clusters. If it has joined its own
// cluster first, they stay apart, but its acks keep the stopped member listed for up to 35 s after
// the first push/pull with it.
//
// An attacker with the key who reaches both sides of a partition can answer in the names of the
// lost members, at its own address. The sides may then stay apart until the program calls Join.
func (h *Search) Recognize(now time.Time, kind swim.DialKind, to swim.Endpoint, peer *swim.PeerInfo, cluster swim.ClusterIDs) (ours, report bool) {
	if kind == swim.DialSeed && peer.HasLeft() {
		return false, false // its process has not ended yet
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
	mayHaveRestarted := alone && (len(seeds) > 0 || stillAlone) // then it has a new cluster id
	namesSuffice := len(ids) == 0 || mayHaveRestarted
	if namesSuffice && h.listsKnownMember(to, peer, alone) {
		return true, false
	}

	if kind == swim.DialPushPull {
		return false, false // this node was not looking for a lost member there: see package admit
	}
	justCrashed := lostMember != nil && lostMember.crashed && now.Sub(lostMember.since) <= restartIntervals*h.p.ProbeInterval
	if alone && justCrashed {
		lostMember.alone = true // the next attempt decides
		return false, false
	}
	return false, h.foundNonMember(to, peer, seeds)
}

// isFormerSeedNode reports whether the seen node has the name of a resident of these seeds.
func isFormerSeedNode(seen *swim.PeerInfo, seeds []*seed) bool {
	itself := seen.Itself()
	if itself == nil {
		return false
	}
	return slices.ContainsFunc(seeds, func(s *seed) bool { return s.had(string(itself.Name)) })
}

// listsKnownMember reports whether the table that was seen has a member by a name and at an address
// that this node knows. The table's owner counts only if it is alone.
func (h *Search) listsKnownMember(to swim.Endpoint, seen *swim.PeerInfo, alone bool) bool {
	return slices.ContainsFunc(seen.States, func(r wire.NodeState) bool {
		at := swim.AddrPort(r.Addr, h.p.PortOf(r.Port))
		isOwner := at == seen.At.Addr || string(r.Name) == to.Name
		return (alone || !isOwner) && h.KnewAt(r.Name, at)
	})
}

// foundNonMember ends the search at an address where a dial has found another cluster. A seed that has answered is
// tried on, because its member may get the address back.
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

// seedsAt returns the seeds through which a dial has reached that address, or that are that address.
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
