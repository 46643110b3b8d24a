package serf

import (
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/serf/internal/core"
	"github.com/swimguard/memberlist/serf/internal/message"
)

// TagsOf returns the tags in a node's metadata, or nil if the metadata is something else.
func TagsOf(n *memberlist.Node) map[string]string {
	if tags, err := message.DecodeTags(n.Meta); err == nil && message.IsTags(n.Meta) {
		return tags
	}
	return nil
}

// Member is a node of the cluster at one moment. It belongs to the program, which may modify it.
type Member struct {
	Name   string
	Addr   net.IP
	Port   uint16
	Tags   map[string]string // never nil
	Status MemberStatus

	ProtocolMin, ProtocolMax, ProtocolCur uint8 // its versions of memberlist's protocol
	DelegateMin, DelegateMax, DelegateCur uint8 // its versions of this package's protocol
}

// Address returns Addr and Port in the form that Join takes.
func (m Member) Address() string { return net.JoinHostPort(m.Addr.String(), strconv.Itoa(int(m.Port))) }

// MemberStatus says whether a member is there, and if not, why.
//
// A member that is marked as leaving but keeps running counts as alive again after 36 s by default,
// and a crash in that time is reported as a leave. If a member of hashicorp/serf leaves and
// returns, and is still listed as leaving, it must call Join again.
type MemberStatus int

// The states of a member.
const (
	StatusNone    MemberStatus = iota // not a member yet
	StatusAlive                       // it is there
	StatusLeaving                     // it still runs, but has said that it leaves
	StatusLeft                        // it is gone on purpose
	StatusFailed                      // it has stopped answering without a leave
)

// String returns a word such as "alive". It panics for other values than the constants.
func (s MemberStatus) String() string {
	if s < StatusNone || s > StatusFailed {
		panic(fmt.Sprintf("unknown MemberStatus: %d", s))
	}
	return [...]string{"none", "alive", "leaving", "left", "failed"}[s]
}

func newMember(m core.Member) Member {
	tags, _ := message.DecodeTags(m.Meta) // logChange reports the error
	return Member{
		Name: m.Name, Addr: slices.Clone(m.Addr), Port: m.Port, Tags: tags, Status: MemberStatus(m.Status),
		ProtocolMin: m.PMin, ProtocolMax: m.PMax, ProtocolCur: m.PCur,
		DelegateMin: m.DMin, DelegateMax: m.DMax, DelegateCur: m.DCur,
	}
}

func newMembers(from []core.Member) []Member {
	members := make([]Member, len(from))
	for i, m := range from {
		members[i] = newMember(m)
	}
	return members
}

// candidate converts a memberlist node, which need not be in Members, to a Member.
func candidate(n *memberlist.Node) Member {
	m := newMember(core.Member{Node: (*core.Node)(n)})
	if n.State == memberlist.StateLeft {
		m.Status = StatusLeft
	}
	return m
}

// Members returns all members in no order: this node too, and those that have failed or left and
// are not reaped yet. The event about a change may reach the program later than Members shows it.
func (s *Serf) Members() []Member { return newMembers(read(s, (*core.Core).Members)) }

// NumNodes returns len(Members()).
func (s *Serf) NumNodes() (numNodes int) { return read(s, (*core.Core).NumMembers) }

// LocalMember returns this node, also after Leave and Shutdown. If Config.Merge has refused it,
// its status is StatusNone.
func (s *Serf) LocalMember() Member {
	if m, ok := s.member(s.conf.NodeName); ok {
		return newMember(m)
	}
	return candidate(s.Memberlist().LocalNode())
}

func (s *Serf) member(name string) (core.Member, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.core.Member(name)
}

// SetTags replaces all tags of this node, and waits until the change has been sent. After a
// *SizeError nothing has changed. After BroadcastTimeout the error is memberlist.ErrTimeout, and
// the members are still being told.
func (s *Serf) SetTags(tags map[string]string) error {
	ctx, cancel := context.WithTimeout(context.Background(), s.broadcastTimeout())
	defer cancel()
	return s.SetTagsContext(ctx, tags)
}

// SetTagsContext is SetTags limited by ctx instead of BroadcastTimeout.
func (s *Serf) SetTagsContext(ctx context.Context, tags map[string]string) error {
	meta, err := encodeTags(tags, s.ProtocolVersion())
	if err != nil {
		return err
	}
	s.mu.Lock()
	s.meta = meta
	s.callersConf.Tags = maps.Clone(tags)
	s.callersConf.Init() // never leave Tags nil: programs write into the map
	s.mu.Unlock()
	return s.Memberlist().UpdateNodeContext(ctx)
}

func encodeTags(tags map[string]string, version uint8) ([]byte, error) {
	meta := message.EncodeTags(tags, version)
	if len(meta) > memberlist.MetaMaxSize {
		return nil, &SizeError{len(meta), memberlist.MetaMaxSize, "Encoded length of tags exceeds limit of %d bytes"}
	}
	return meta, nil
}

// ForceLeave tells all members that a failed member has left, so that they stop looking for it.
// With prune they also remove it from Members. The member may join again.
//
// After ErrUnknownMember and ErrMemberAlive nothing has changed. Otherwise ForceLeave waits until
// the message has been sent, or until ctx ends. It does not wait if no other member is alive.
func (s *Serf) ForceLeave(ctx context.Context, name string, prune bool) error {
	m, known := s.member(name)
	if m.Live() || read(s, func(c *core.Core) bool { return c.IsHidden(name) }) {
		return fmt.Errorf("%w: %q", ErrMemberAlive, name)
	}
	if !known && !read(s, func(c *core.Core) bool { return c.Reconnects(name) }) {
		return fmt.Errorf("%w: %q", ErrUnknownMember, name)
	}
	return s.forceLeave(ctx, name, prune)
}

// RemoveFailedNode is ForceLeave for any name, limited by BroadcastTimeout. A living member refutes
// it, and stays a member.
func (s *Serf) RemoveFailedNode(node string) error { return s.removeNode(node, false) }

// RemoveFailedNodePrune is RemoveFailedNode that also removes the member from Members.
func (s *Serf) RemoveFailedNodePrune(node string) error { return s.removeNode(node, true) }

func (s *Serf) removeNode(name string, prune bool) error {
	ctx, cancel := context.WithTimeoutCause(context.Background(), s.broadcastTimeout(), errRemovalTimeout)
	defer cancel()
	return s.forceLeave(ctx, name, prune)
}

func (s *Serf) forceLeave(ctx context.Context, name string, prune bool) error {
	return s.broadcast(ctx, func(c *core.Core, now time.Time) core.Ticket { return c.ForceLeave(now, name, prune) })
}

// reap erases the members that have been gone for long enough.
func (s *Serf) reap() {
	for _, m := range read(s, (*core.Core).Stopped) {
		conf := s.live()
		timeout := setting(conf.TombstoneTimeout, defaults.TombstoneTimeout)
		if m.Status == core.Failed {
			timeout = setting(conf.ReconnectTimeout, defaults.ReconnectTimeout)
		}
		if override := conf.ReconnectTimeoutOverride; override != nil {
			timeout = override.ReconnectTimeout(new(newMember(m)), timeout)
		}
		if time.Since(m.GoneAt) > timeout {
			s.step(func(c *core.Core, now time.Time) { c.Reap(now, m) })
		}
	}
}
