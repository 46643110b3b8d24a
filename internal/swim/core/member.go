package core

import (
	"bytes"
	"net/netip"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/gossip"
	"github.com/swimguard/memberlist/internal/swim/table"
	"github.com/swimguard/memberlist/internal/wire"
)

// member is what this node knows about one member, or about itself.
type member = table.Member

// details holds the fields that are zero for most members, so that a member stays small.
type details struct {
	probe      *probe          // in flight
	suspicion  *suspicion      // not nil exactly while the state is Suspect
	leaveCheck *leaveCheck     // the member's leave message, which this node does not believe yet
	history    *history        // read with historyOf, write with editHistory
	nackTime   table.RoundTrip // how long the member, as a helper, takes to send a nack
	hidden     bool            // users are not told about the member
	unverified bool            // read with Core.heard
	shared     bool            // other members have these details too: see setUnverified
	connBroke  bool            // a wire had broken when this node declared the member dead: see brokenConnApplies
	pinged     bool            // the member is unheard and has got a ping: see checkReachability
	mayBeSlow  bool            // its last ack took over ProbeTimeout, or it has refuted since: see recheckRoundTrip
}

// newLocal returns a member's Local with these details, in one allocation.
func newLocal(d details) *table.Local {
	both := &struct {
		table.Local
		details
	}{details: d}
	both.Value = &both.details
	return &both.Local
}

// keptDetails returns the details of m, or nil if all are zero. They may be shared, so only editDetails writes them.
func keptDetails(m *member) *details {
	if m.Local == nil {
		return nil
	}
	return m.Local.Value.(*details)
}

// detailsOf returns a copy of the details of m.
func detailsOf(m *member) details {
	if kept := keptDetails(m); kept != nil {
		return *kept
	}
	return details{}
}

// editDetails lets f change the details of m. If all are zero then, their memory is freed.
// f gets a copy, because a pointer would cost an allocation.
func editDetails(m *member, f func(details) details) {
	r := f(detailsOf(m))
	r.shared = false
	switch kept := keptDetails(m); {
	case r == details{}:
		m.Local = nil
	case kept == nil || kept.shared:
		m.Local = newLocal(r)
	default:
		*kept = r
	}
}

// history is what this node remembers about a member that was in doubt, has moved, has a key, or
// announces more than this node understands.
type history struct {
	answered        time.Time        // when the member last answered while another node claimed its name
	claimant        netip.AddrPort   // that node
	finalProbeAt    time.Time        // when a verdict last made this node probe the member
	oldAddressCheck *oldAddressCheck // the owner of the name before it moved, or nil
	evidence        []swim.Evidence  // the last maxEvidence pieces
	versions        []byte           // read with extendedVersions
	signed          *signed          // read with signedOf

	laterStart uint32 // see recordLaterStart
	forgotten  bool   // the program has forgotten the member since it died
}

// historyOf returns a copy of m's history.
func historyOf(m *member) history {
	if kept := detailsOf(m).history; kept != nil {
		return *kept
	}
	return history{}
}

// editHistory returns m's history for writing.
func editHistory(m *member) *history {
	if detailsOf(m).history == nil {
		editDetails(m, func(r details) details { r.history = new(history); return r })
	}
	return keptDetails(m).history
}

// versionsOf returns the version bytes for gossip about m, which may be in room.
func versionsOf(m *member, room *swim.Versions) []byte {
	if foreign := extendedVersions(m); foreign != nil {
		return foreign
	}
	return m.Record().Versions(room)
}

// extendedVersions returns m's version bytes if they have a foreign tail, or nil.
func extendedVersions(m *member) []byte {
	if kept := keptDetails(m); kept != nil && kept.history != nil {
		return kept.history.versions
	}
	return nil
}

// keepForeignVersions remembers version bytes that m's Record has no room for.
func keepForeignVersions(m *member, vsn []byte) {
	if swim.HasForeignTail(vsn) {
		editHistory(m).versions = bytes.Clone(vsn)
	} else if extendedVersions(m) != nil {
		editHistory(m).versions = nil
	}
}

// areOwnVersions reports whether vsn are the version bytes of this node. They may have lost flags on their way.
func (c *Core) areOwnVersions(vsn []byte) bool {
	r := c.self.Record()
	foreign := swim.HasForeignTail(vsn)
	if c.p.Identity.On {
		key := c.credentialOf(vsn).key
		foreign = key != nil && !bytes.Equal(key, c.signing.own.Key)
		if wire.HasIdentity(vsn) && r.HasChannel() && swim.FlagsOf(vsn)&swim.FlagChannel == 0 {
			return false // the tail was not lost, so a former process has signed this; members would keep that record
		}
	}
	return bytes.HasPrefix(vsn, r.Vsn()) && !foreign && swim.FlagsOf(vsn)&^r.Flags == 0
}

// addFlags notes that m has these flags, although its incarnation is the known one: the first
// copy of the update had lost its tail, or m has restarted with this library in place of v0.7.0.
func (c *Core) addFlags(now time.Time, m *member, flags uint8) {
	if flags&^m.Record().Flags == 0 || m.State() != swim.Alive || detailsOf(m).leaveCheck != nil {
		return
	}
	n := m.Record().Copy()
	n.Flags |= flags
	c.notify(swim.NoticeChanged, m, c.table.Set(m, n, now))
	if !c.merge.running || m.Update != nil { // the queue must know the new length of the update
		c.queueNewMember(now, m, gossip.Suspicion, false)
	}
}

// AnnounceFlag sets or clears a flag of this node, and tells the cluster if that is a change.
func (c *Core) AnnounceFlag(now time.Time, flag uint8, set bool) {
	if c.self == nil || c.leaving {
		return
	}
	if isSet := c.self.Record().Flags&flag != 0; isSet == set {
		return
	}
	if renewed := c.renew(0); !renewed {
		return
	}
	n := c.self.Record().Copy()
	n.Flags ^= flag
	c.notify(swim.NoticeChanged, c.self, c.table.Set(c.self, n, now))
	c.announce(now)
}
