package serf

import (
	"cmp"
	"fmt"
	"io"
	"log"
	"log/slog"
	"os"
	"strings"
	"time"

	metrics "github.com/hashicorp/go-metrics"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/serf/internal/core"
)

const (
	// ProtocolVersionMin is the lowest value of Config.ProtocolVersion.
	ProtocolVersionMin uint8 = 2

	// ProtocolVersionMax is the highest value of Config.ProtocolVersion.
	ProtocolVersionMax = 5

	// MaxNodeNameLength is the longest name that Config.ValidateNodeNames allows.
	MaxNodeNameLength int = 128

	// UserEventSizeLimit is the highest value of Config.UserEventSizeLimit.
	UserEventSizeLimit = 9 * 1024
)

// ProtocolVersionMap gives memberlist's protocol version for each protocol version of this package.
var ProtocolVersionMap = map[uint8]uint8{2: 2, 3: 2, 4: 2, 5: 2}

// Config has the settings of a node. Begin with DefaultConfig. A number that is zero or less means
// its default, unless its comment says otherwise.
//
// Create keeps the pointer, and the node reads most fields at each use, as hashicorp/serf does:
//
//   - Only methods read Tags, ProtocolVersion, BroadcastTimeout, LeavePropagateDelay,
//     QueryTimeoutMult, DisableCoordinates and the three size limits. So the program may change
//     them between its calls. Answers about keys and names read QueryResponseSizeLimit too.
//   - The node's goroutines read the other intervals and timeouts, the queue depths, KeyringFile,
//     Merge, ReconnectTimeoutOverride, ValidateNodeNames and EnableNameConflictResolution. A change
//     takes effect, within a ReapInterval or a QueueCheckInterval, but is a data race.
//   - Only Create reads the rest, and decides whether there are coordinates and a Merge at all.
//
// A Config also has the fields of [ConfigAdditions]. Set them by assignment, not in a composite
// literal.
type Config struct {
	// NodeName must be unique in the cluster. DefaultConfig sets the host's name. Create
	// replaces an empty one by "unnamed", and logs a warning.
	NodeName string

	// Tags describe this node to all members. Together they have about 500 bytes at most. SetTags
	// replaces this field, so read them with Serf.LocalMember.
	Tags map[string]string

	// EventCh receives a MemberEvent, a UserEvent or a *Query for each event. It may be nil, and is
	// never closed.
	EventCh chan<- Event

	// ProtocolVersion is 2 to 5, by default 4. Tags other than "role" need 3, and Query needs 4.
	ProtocolVersion uint8

	// BroadcastTimeout (5 s) is how long Leave, SetTags and RemoveFailedNode wait for their message
	// to be sent.
	BroadcastTimeout time.Duration

	// LeavePropagateDelay is how long Leave goes on answering pings at its end. DefaultConfig sets
	// 1 s. Zero means no delay.
	LeavePropagateDelay time.Duration

	// If both are positive, events about members wait until none has come for QuiescentPeriod, but
	// for CoalescePeriod at most. Then one event lists many members, and repeated changes of a
	// member are left out. Zero means no waiting.
	CoalescePeriod  time.Duration
	QuiescentPeriod time.Duration

	// These do the same for user events that were sent with coalesce. Only the newest ones of each
	// name are delivered.
	UserCoalescePeriod  time.Duration
	UserQuiescentPeriod time.Duration

	// ReapInterval (15 s) is how often ReconnectTimeout and TombstoneTimeout are checked.
	ReapInterval time.Duration

	// ReconnectInterval (30 s) is how often some member tries to join each failed one.
	ReconnectInterval time.Duration

	// ReconnectTimeout (24 h) is how long a failed member stays in Members.
	ReconnectTimeout time.Duration

	// TombstoneTimeout (24 h) is how long a member that has left stays in Members.
	TombstoneTimeout time.Duration

	// FlapTimeout (1 min) is how soon a failed member must return to count for the metric
	// serf.member.flap.
	FlapTimeout time.Duration

	// QueueCheckInterval (30 s) is how often the three queues for gossip are measured. A warning is
	// logged if a queue holds at least QueueDepthWarning (128) messages.
	QueueCheckInterval time.Duration
	QueueDepthWarning  int

	// MaxQueueDepth (4,096) bounds each of these queues. If MinQueueDepth is positive, the bound is
	// twice the number of members instead, and at least MinQueueDepth.
	MaxQueueDepth int
	MinQueueDepth int

	// RecentIntentTimeout (5 min) is how long the join or leave of an unknown member is remembered.
	RecentIntentTimeout time.Duration

	// EventBuffer (512) is how many user events are kept for members that have missed them.
	// EventBuffer and QueryBuffer (512) are also how many messages are remembered to recognize
	// copies. In a burst, more are remembered. If a setting is below 512, a message is dropped when
	// its Lamport time is more than the setting behind the clock.
	EventBuffer int
	QueryBuffer int

	// QueryTimeoutMult (16) is a factor of Serf.DefaultQueryTimeout.
	QueryTimeoutMult int

	// These bound the encoded size of an answer and of a query, by default to 1,024 bytes. The
	// envelopes take about 50 and 130 bytes, and the node's name.
	QueryResponseSizeLimit int
	QuerySizeLimit         int

	// MemberlistConfig has the addresses, keys and timing; nil means memberlist.DefaultLANConfig.
	// Create sets its name, versions, delegates and metric labels, and raises HandoffQueueDepth to
	// 8,192 if that has its default. It has its own Logger and LogOutput.
	MemberlistConfig *memberlist.Config

	// The log goes to Slog, or else to Logger, or else to LogOutput, or else to standard error.
	// Logger and LogOutput do not get the lines of memberlist.
	LogOutput io.Writer
	Logger    *log.Logger

	// SnapshotPath is the file with which this node finds its cluster after a restart. Its folder
	// must exist, and each node needs a file of its own. Empty means no file.
	SnapshotPath string

	// RejoinAfterLeave makes a node join the members of its snapshot even if it had called Leave.
	RejoinAfterLeave bool

	// EnableNameConflictResolution shuts this node down if it finds, within a minute after its
	// first successful Join, that a living member has its name. That member goes on. DefaultConfig
	// sets it. See also OnConflict.
	EnableNameConflictResolution bool

	// DisableCoordinates saves 130 bytes in each ack. GetCoordinate then fails.
	DisableCoordinates bool

	// KeyringFile is written whenever a KeyManager has changed this node's keys: a JSON list of
	// them in base64, the primary one first. The program must read it at its start, with
	// ReadKeyringFile. Its folder must exist. A file that has one key on each line, as for
	// memberlist.KeyFile, keeps that form. Empty means no file.
	KeyringFile string

	// Merge may refuse members. It may be nil.
	Merge MergeDelegate

	// UserEventSizeLimit (512, at most 9,216) bounds the name and payload of a user event, together
	// with an envelope of about 30 bytes.
	UserEventSizeLimit int

	// ReconnectTimeoutOverride can change ReconnectTimeout and TombstoneTimeout for each member. It
	// may be nil.
	ReconnectTimeoutOverride ReconnectTimeoutOverrider

	// ValidateNodeNames allows only letters, digits, '-' and '.' in NodeName. With Merge, it also
	// refuses members with other names.
	ValidateNodeNames bool

	// MetricLabels are added to every metric.
	MetricLabels []metrics.Label

	// MsgpackUseNewTimeFormat has no effect, because no message contains a time.
	MsgpackUseNewTimeFormat bool

	extraConfig
	reader *Serf // the node that reads its live settings from this Config
}

// extraConfig gives the embedded field an unexported name, as in package memberlist.
type extraConfig = ConfigAdditions

// ConfigAdditions has the fields of Config that hashicorp/serf does not have. All may be zero.
type ConfigAdditions struct {
	// OnMemberEvent and OnUserEvent are called one at a time, in the order of the events, before
	// EventCh gets the event. The first call may come before Create has returned.
	OnMemberEvent func(MemberEvent)
	OnUserEvent   func(UserEvent)

	// OnQuery is called for up to 64 queries at the same time, so that a slow answer delays no
	// other.
	OnQuery func(*Query)

	// OnConflict is told that two nodes have one name, which may be that of this node. listed is
	// the one that the cluster accepts.
	OnConflict func(listed, other Member)

	// KeyManagers names the members whose KeyManager this node obeys; nil means all. That prevents
	// mistakes, but not attacks: anybody with a key can send in any name. With an empty list that
	// is not nil, no member can read or change this node's keys.
	KeyManagers []string

	// NoReplay keeps a restart from delivering a user event again. Each event is held back until
	// its Lamport time is in the snapshot, for 500 ms at most. Without a snapshot, the node ignores
	// the earlier events of a cluster that still lists its name.
	NoReplay bool

	// Slog receives structured records, also those of memberlist unless MemberlistConfig has a log
	// of its own.
	Slog *slog.Logger
}

// MergeDelegate decides which nodes may be members.
type MergeDelegate interface {
	// NotifyMerge returns an error to refuse the members. In a join it gets all members of the
	// other side. It also gets the member of each alive message, this node included. Packets wait
	// for it, so it must be quick.
	NotifyMerge([]*Member) error
}

// ReconnectTimeoutOverrider decides how long a member that is gone stays in Members.
type ReconnectTimeoutOverrider interface {
	// ReconnectTimeout returns the time to use in place of timeout, which is
	// Config.ReconnectTimeout for a failed member and Config.TombstoneTimeout for one that has
	// left.
	ReconnectTimeout(member *Member, timeout time.Duration) time.Duration
}

// DefaultConfig returns the settings for a local network.
func DefaultConfig() *Config {
	listConf := memberlist.DefaultLANConfig()
	return new(Config{
		NodeName:                     listConf.Name,
		MemberlistConfig:             listConf,
		LeavePropagateDelay:          time.Second,
		LogOutput:                    os.Stderr,
		EnableNameConflictResolution: true,
	}.withDefaults())
}

// Init makes the map Tags if it is nil.
func (c *Config) Init() {
	if c.Tags == nil {
		c.Tags = map[string]string{}
	}
}

func (c Config) withDefaults() Config {
	orDefault(&c.ProtocolVersion, 4)
	orDefault(&c.BroadcastTimeout, 5*time.Second)
	c.LeavePropagateDelay = max(0, c.LeavePropagateDelay)
	orDefault(&c.ReapInterval, 15*time.Second)
	orDefault(&c.ReconnectInterval, 30*time.Second)
	orDefault(&c.ReconnectTimeout, 24*time.Hour)
	orDefault(&c.TombstoneTimeout, 24*time.Hour)
	orDefault(&c.FlapTimeout, time.Minute)
	orDefault(&c.QueueCheckInterval, 30*time.Second)
	orDefault(&c.QueueDepthWarning, 128)
	orDefault(&c.MaxQueueDepth, 4096)
	orDefault(&c.RecentIntentTimeout, 5*time.Minute)
	orDefault(&c.EventBuffer, core.DefaultBuffer)
	orDefault(&c.QueryBuffer, core.DefaultBuffer)
	orDefault(&c.QueryTimeoutMult, 16)
	orDefault(&c.QueryResponseSizeLimit, 1024)
	orDefault(&c.QuerySizeLimit, 1024)
	orDefault(&c.UserEventSizeLimit, 512)
	return c
}

func orDefault[T ~int | ~int64 | ~uint8](setting *T, value T) {
	if *setting <= 0 {
		*setting = value
	}
}

func (c *Config) validate() error {
	switch v := c.ProtocolVersion; {
	case v < ProtocolVersionMin:
		return fmt.Errorf("Protocol version '%d' too low. Must be in range: [%d, %d]", v, ProtocolVersionMin, ProtocolVersionMax)
	case v > ProtocolVersionMax:
		return fmt.Errorf("Protocol version '%d' too high. Must be in range: [%d, %d]", v, ProtocolVersionMin, ProtocolVersionMax)
	case c.UserEventSizeLimit > UserEventSizeLimit:
		return fmt.Errorf("user event size limit exceeds limit of %d bytes", UserEventSizeLimit)
	}
	_, err := encodeTags(c.Tags, c.ProtocolVersion)
	return cmp.Or(err, c.validateName(c.NodeName))
}

func (c *Config) validateName(name string) error {
	const allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-."
	switch {
	case !c.ValidateNodeNames:
	case strings.Trim(name, allowed) != "":
		return fmt.Errorf("Node name contains invalid characters %s , Valid characters include all alpha-numerics and dashes and '.' ", name)
	case len(name) > MaxNodeNameLength:
		return fmt.Errorf("Node name is %d characters. Valid length is between 1 and %d characters", len(name), MaxNodeNameLength)
	}
	return nil
}

const (
	// envelopeRoom is an upper bound for the bytes that a message adds to its contents, even with
	// the longest node name.
	envelopeRoom = 2048

	largestPacket = 1 << 16
)

func (c *Config) coreParams() core.Params {
	listConf := c.MemberlistConfig
	p := core.Params{
		Name: c.NodeName, RetransmitMult: listConf.RetransmitMult, GossipInterval: listConf.GossipInterval, PacketSize: listConf.UDPBufferSize,
		GossipNodes: listConf.GossipNodes,
		MaxMessage:  max(UserEventSizeLimit, min(max(c.QuerySizeLimit, listConf.UDPBufferSize), largestPacket)) + envelopeRoom,
		MaxReply:    largestPacket + envelopeRoom,
		EventBuffer: c.EventBuffer, QueryBuffer: c.QueryBuffer,
		MaxQueueDepth: c.MaxQueueDepth, MinQueueDepth: c.MinQueueDepth,
		LeaveTime: min(c.BroadcastTimeout, time.Hour) + min(c.LeavePropagateDelay, time.Hour), IntentTimeout: c.RecentIntentTimeout,
		ReconnectInterval: c.ReconnectInterval,
		MemberCoalescing:  core.Coalescing{Longest: c.CoalescePeriod, Quiet: c.QuiescentPeriod},
		UserCoalescing:    core.Coalescing{Longest: c.UserCoalescePeriod, Quiet: c.UserQuiescentPeriod},
	}
	lan := lanDefaults()
	orDefault(&p.RetransmitMult, lan.RetransmitMult)
	orDefault(&p.GossipInterval, lan.GossipInterval)
	orDefault(&p.GossipNodes, lan.GossipNodes)
	orDefault(&p.PacketSize, lan.UDPBufferSize)
	return p
}
