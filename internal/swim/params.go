package swim

import (
	"time"

	"github.com/swimguard/memberlist/internal/wire"
)

// Params are the settings and the identity of a Core. The shell makes them from Config,
// with the defaults in place of zeros. It makes them anew before each timer step, because
// programs change a Config while it is in use.
type Params struct {
	Name            string // never changes
	ProtocolVersion uint8
	DelegateMin     uint8
	DelegateMax     uint8
	DelegateVersion uint8
	BindPort        uint16 // used for members that announce port 0

	// SendsFromOwnPort says that the transport sends packets from the port at which it listens.
	SendsFromOwnPort bool

	// RequiresNames says that the shell cannot send to an address without the name of the node there.
	RequiresNames bool

	// Seal2 makes this node ask the other members for encryption version 2.
	Seal2 bool

	Identity IdentityPolicy // never changes

	ProbeInterval  time.Duration // 0: no probing
	ProbeTimeout   time.Duration
	ProbeHistory   time.Duration // how far back the probe log goes; only Start reads it
	IndirectChecks int
	StreamPings    bool
	AwarenessMax   int // health scores stay below this; at least 1

	SuspicionMult    int
	SuspicionMaxMult int
	PauseTolerance   time.Duration // upper limit for the shortest suspicion; 0: no limit

	Wires            int           // how many this node opens, at most MaxWires; never changes
	RestartTolerance time.Duration // a crash check declares no member dead before this time

	// FlaggedIncarnation is the first incarnation of a node that announces flags. Zero means 1.
	FlaggedIncarnation uint32

	GossipInterval time.Duration // 0: gossip travels only with pings and acks
	GossipNodes    int           // members in each round; 0: as with GossipInterval 0
	GossipToDead   time.Duration // Config.GossipToTheDeadTime: how long dead members get gossip
	RetransmitMult int
	UserPings      bool          // probes call a PingDelegate of the program
	UserGossip     bool          // a Delegate may have broadcasts, so rounds are sent without updates too
	PacketRoom     int           // bytes of messages, each with its length prefix, that fit into one datagram
	Reclaim        time.Duration // Config.DeadNodeReclaimTime: how long a dead member keeps its name for its old address

	PushPullInterval time.Duration // 0: no periodic push/pull
	PushPullNodes    int           // members in each round; 0 means 1
	AlwaysCompare    bool          // small tables are compared too
	StateRepairs     bool          // the user state brings the broadcasts that a member has missed

	FlapHold     time.Duration // how long a member that keeps failing is held after its return, the first time; 0: never
	FlapHoldMult int           // the longest hold, in FlapHolds

	ConfirmNewcomers bool // a newcomer is reported when it has answered
	KeepLossy        bool // no member is hidden because it loses packets

	HealInterval time.Duration // longest pause between attempts to reach lost members; 0: no attempts
	HealFor      time.Duration // how long a lost member is looked for

	Off Mechanism // what an experiment has switched off
}

// LAN returns the values of DefaultLANConfig. Scripts and simulations begin with them. A
// test compares the two.
func LAN() Params {
	return Params{
		ProtocolVersion: 2, BindPort: 7946, SendsFromOwnPort: true,
		ProbeInterval: time.Second, ProbeHistory: 10 * time.Minute, ProbeTimeout: 500 * time.Millisecond, IndirectChecks: 3, StreamPings: true, AwarenessMax: 8,
		SuspicionMult: 4, SuspicionMaxMult: 6, Wires: 2,
		GossipInterval: 200 * time.Millisecond, GossipNodes: 3, GossipToDead: 30 * time.Second, RetransmitMult: 4,
		PacketRoom:       1400 - wire.CompoundHeaderLen - wire.ChecksumLen,
		PushPullInterval: 30 * time.Second, PushPullNodes: 1,
		FlapHold:     30 * time.Second,
		FlapHoldMult: 2,
		HealInterval: 30 * time.Second, HealFor: 72 * time.Hour,
	}
}

// These limits bound what the network can make a core keep. Each is far beyond what a
// working cluster needs. What exceeds one is refused and counted.
const (
	MaxNameLen = 1024    // bytes; a name shares a datagram with its metadata
	MaxMeta    = 512     // bytes of metadata
	MaxMembers = 1 << 18 // table entries, dead members included: about 50 MB
)

// Sizes of a cluster at which the rules change.
const (
	// Up to FewMembers, tables are sent whole in each PushPullInterval, and gossip has no rules for load.
	FewMembers = 32

	// Above ManyMembers there are referrals, and the rules for a mass start.
	ManyMembers = 1000
)

// MaxWires is the highest value of Params.Wires.
const MaxWires = 4

// DefaultWires is the number of wires of a node on real sockets.
const DefaultWires = 2

// A write that takes SlowWrite or longer is slow.
const SlowWrite = 100 * time.Millisecond

// IdentityPolicy says how this node treats the keys of members. The zero value ignores them.
type IdentityPolicy struct {
	On        bool
	Authority bool // the shell checks certificates; otherwise they mean nothing here
	Require   bool // a member needs a key, and with Authority a certificate
}

// Selection is what a NodeSelectionDelegate has chosen for gossip and push/pull. The zero
// value allows every member.
type Selection struct {
	Pool      map[string]bool // names of the members allowed; nil allows all
	Preferred string          // name of the member to contact first, or empty
}

// Allows reports whether the member of that name is in the pool.
func (s *Selection) Allows(name string) bool { return s.Pool == nil || s.Pool[name] }

// PortOf returns the port in a message, or BindPort if that port is 0.
func (p *Params) PortOf(port uint16) uint16 {
	if port == 0 {
		return p.BindPort
	}
	return port
}

// Zoning says what effect the zones have. It is zero until the shell has asked for zones.
type Zoning struct {
	Preferred int    // members of this node's zone, itself included, if it prefers them
	Warning   string // why it does not, or how many members have no zone
	Missing   bool   // this node has none
}

// Flags returns the flags that the settings ask for.
func (p *Params) Flags() (flags uint8) {
	if p.Seal2 {
		flags |= FlagSeal2
	}
	canCheckCrashes := p.ProbeInterval > 0 && p.StreamPings
	if p.Wires > 0 && canCheckCrashes && p.Has(MechWires) {
		flags |= FlagWires
	}
	if flags != 0 || p.Identity.On { // otherwise the record has no tail, like that of v0.7.0
		flags |= FlagShort
	}
	return flags
}

// EndpointOf returns the address and the name in a state of a push/pull.
func (p *Params) EndpointOf(s *wire.NodeState) Endpoint {
	return Endpoint{Addr: AddrPort(s.Addr, p.PortOf(s.Port)), Name: string(s.Name)}
}

// PingsOverStream reports whether this node may ping n over a stream. Nodes answer such pings
// since protocol version 3.
func (p *Params) PingsOverStream(n *Node) bool { return p.StreamPings && n.PMax >= 3 }

// FirstIncarnation returns the incarnation with which this node starts.
func (p *Params) FirstIncarnation() uint32 {
	if p.Flags() == 0 {
		return 1
	}
	return max(1, p.FlaggedIncarnation)
}

// Unnamed is the name of a node that is configured with the empty one. Members refuse the empty name,
// because every node answers a ping for it. Like the empty name in v0.7.0, Unnamed stays the
// same after a restart, and two nodes with it are in conflict.
const Unnamed = "unnamed"

// ShortOutage is the longest outage of a node's link that its own updates, events and queries survive without a push/pull.
const ShortOutage = time.Second
