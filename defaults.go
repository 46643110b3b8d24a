package memberlist

import (
	"cmp"
	"math"
	"os"
	"time"

	"github.com/swimguard/memberlist/internal/layer"
	"github.com/swimguard/memberlist/internal/seal"
	"github.com/swimguard/memberlist/internal/shell/packet"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// DefaultLANConfig returns a new Config for members that share a local network. A silent host
// is noticed within seconds, at the price of a little steady traffic. Name is the host
// name, or empty if the system does not tell it.
func DefaultLANConfig() *Config {
	hostname, _ := os.Hostname() // Validate complains about an empty name
	return &Config{
		Name:                    hostname,
		BindAddr:                defaultBindAddr,
		BindPort:                defaultPort,
		AdvertisePort:           defaultPort,
		ProtocolVersion:         ProtocolVersion2Compatible,
		TCPTimeout:              defaultTCPTimeout,
		IndirectChecks:          3,
		RetransmitMult:          4,
		SuspicionMult:           defaultSuspicionMult,
		SuspicionMaxTimeoutMult: defaultSuspicionMaxTimeoutMult,
		PushPullInterval:        30 * time.Second,
		ProbeInterval:           time.Second,
		ProbeTimeout:            defaultProbeTimeout,
		AwarenessMaxMultiplier:  defaultAwarenessMaxMultiplier,
		GossipInterval:          200 * time.Millisecond,
		GossipNodes:             3,
		GossipToTheDeadTime:     30 * time.Second,
		GossipVerifyIncoming:    true,
		GossipVerifyOutgoing:    true,
		EnableCompression:       true,
		DNSConfigPath:           defaultDNSConfigPath,
		HandoffQueueDepth:       defaultHandoffQueueDepth,
		UDPBufferSize:           packet.DefaultSize,
		QueueCheckInterval:      defaultQueueCheckInterval,
	}
}

// DefaultWANConfig returns a new Config for members that reach each other over the
// Internet. It tolerates slow and lossy links, and notices a crash later. The rest is as
// in DefaultLANConfig.
func DefaultWANConfig() *Config {
	c := DefaultLANConfig()
	c.TCPTimeout = 30 * time.Second
	c.SuspicionMult = 6
	c.PushPullInterval = 60 * time.Second
	c.ProbeInterval = 5 * time.Second
	c.ProbeTimeout = 3 * time.Second
	c.GossipInterval = 500 * time.Millisecond
	c.GossipNodes = 4
	c.GossipToTheDeadTime = 60 * time.Second
	return c
}

// DefaultLocalConfig returns a new Config for members on one machine. It is quick, and
// assumes that hardly any packet is lost. The rest is as in DefaultLANConfig.
func DefaultLocalConfig() *Config {
	c := DefaultLANConfig()
	c.TCPTimeout = time.Second
	c.IndirectChecks = 1
	c.RetransmitMult = 2
	c.SuspicionMult = 3
	c.PushPullInterval = 15 * time.Second
	c.ProbeTimeout = 200 * time.Millisecond
	c.GossipInterval = 100 * time.Millisecond
	c.GossipToTheDeadTime = 15 * time.Second
	return c
}

// The values that replace a zero where zero cannot work.
const (
	defaultBindAddr                = "0.0.0.0"
	defaultPort                    = 7946
	defaultTCPTimeout              = 10 * time.Second
	defaultSuspicionMult           = 4
	defaultSuspicionMaxTimeoutMult = 6
	defaultProbeTimeout            = 500 * time.Millisecond
	defaultAwarenessMaxMultiplier  = 8
	defaultDNSConfigPath           = "/etc/resolv.conf"
	defaultHandoffQueueDepth       = 1024
	defaultQueueCheckInterval      = 30 * time.Second
	defaultPushPullNodes           = 1
	defaultHealInterval            = 30 * time.Second
	defaultFlapHold                = 30 * time.Second
	defaultProbeHistory            = 10 * time.Minute
	defaultHealTimeout             = 72 * time.Hour
)

// The methods below return a setting with its default in place of zero. This package
// calls them at each use, because programs change the fields at run time. A negative
// value counts as zero.

func (c *Config) bindAddr() string            { return cmp.Or(c.BindAddr, defaultBindAddr) }
func (c *Config) tcpTimeout() time.Duration   { return positive(c.TCPTimeout, defaultTCPTimeout) }
func (c *Config) probeTimeout() time.Duration { return positive(c.ProbeTimeout, defaultProbeTimeout) }
func (c *Config) handoffQueueDepth() int {
	return positive(c.HandoffQueueDepth, defaultHandoffQueueDepth)
}
func (c *Config) udpBufferSize() int    { return positive(c.UDPBufferSize, packet.DefaultSize) }
func (c *Config) dnsConfigPath() string { return cmp.Or(c.DNSConfigPath, defaultDNSConfigPath) }
func (c *Config) queueCheckInterval() time.Duration {
	return positive(c.QueueCheckInterval, defaultQueueCheckInterval)
}

// compression returns the name of the algorithm, or "" for none.
func (c *Config) compression() string {
	if !c.EnableCompression {
		return ""
	}
	return string(cmp.Or(c.CompressionAlgorithm, CompressionAlgorithmLZW))
}

func (c *Config) usesNetTransport() bool {
	_, ok := c.Transport.(*NetTransport)
	return ok || c.Transport == nil
}

// wires returns how many wires this node opens.
func (c *Config) wires() int {
	if c.Wires == 0 && c.usesNetTransport() {
		return swim.DefaultWires
	}
	return min(max(0, c.Wires), swim.MaxWires)
}

// unlessOff returns def for zero, and zero for a negative value, which switches the setting off.
func unlessOff(v, def time.Duration) time.Duration { return max(0, cmp.Or(v, def)) }

// positive returns def unless v is positive.
func positive[T ~int | ~int64](v, def T) T {
	if v <= 0 {
		return def
	}
	return v
}

// The longest durations that the protocol gets. It multiplies durations, some by the
// number of members, and a deadline that overflows would lie in the past.
const (
	longestPeriod = 365 * 24 * time.Hour
	longestProbe  = 24 * time.Hour
	longestHeal   = 240 * time.Hour

	// suspicionRoom is the largest product of SuspicionMult and ProbeInterval.
	// swim.Params.SuspicionTimes multiplies it by 1000·log10(n), which is below 6000, before
	// it divides by 1000.
	suspicionRoom = math.MaxInt64 / 6000
)

// period returns d within the range from zero to longestPeriod.
func period(d time.Duration) time.Duration { return min(max(0, d), longestPeriod) }

// A node that announces flags, for example for wires, starts at flaggedIncarnation, because v0.7.0
// starts at 1. If v0.7.0 takes the node's place, it must refute the old record. So all members learn
// that the flags are gone. Otherwise they would go on to use wires or encryption version 2 with
// v0.7.0, which logs both as errors. Versions of this library that read no short records start at 2,
// and must refute the old record too.
const flaggedIncarnation = 3

// coreParams returns the settings of the protocol. Defaults replace the zeros that cannot
// work, zero stands for everything that is switched off, nothing is negative and nothing
// overflows.
func (c *Config) coreParams() swim.Params {
	_, isSerf := c.Delegate.(layer.Tagged)
	params := swim.Params{
		Name:            c.Name,
		ProtocolVersion: c.ProtocolVersion,
		DelegateMin:     c.DelegateProtocolMin,
		DelegateMax:     c.DelegateProtocolMax,
		DelegateVersion: c.DelegateProtocolVersion,
		BindPort:        uint16(c.BindPort),

		SendsFromOwnPort: c.usesNetTransport(),
		RequiresNames:    c.RequireNodeNames,
		Seal2:            c.sealPolicy() != SealCompatible,
		Identity:         c.Identity.policy(),

		ProbeInterval:  min(period(c.ProbeInterval), longestProbe),
		ProbeTimeout:   period(c.probeTimeout()),
		ProbeHistory:   unlessOff(c.ProbeHistory, defaultProbeHistory),
		IndirectChecks: max(0, c.IndirectChecks),
		StreamPings:    !c.DisableTcpPings,
		AwarenessMax:   positive(c.AwarenessMaxMultiplier, defaultAwarenessMaxMultiplier),

		PauseTolerance:   period(c.PauseTolerance),
		FlapHold:         period(unlessOff(c.FlapHold, defaultFlapHold)),
		FlapHoldMult:     c.flapHoldMult(),
		ConfirmNewcomers: c.ConfirmNewcomers,
		KeepLossy:        c.KeepLossyMembers,

		Wires:              c.wires(),
		RestartTolerance:   c.restartTolerance(),
		FlaggedIncarnation: flaggedIncarnation,

		SuspicionMult:    positive(c.SuspicionMult, defaultSuspicionMult),
		SuspicionMaxMult: positive(c.SuspicionMaxTimeoutMult, defaultSuspicionMaxTimeoutMult),

		GossipInterval: period(c.GossipInterval),
		GossipNodes:    max(0, c.GossipNodes),
		GossipToDead:   period(c.GossipToTheDeadTime),
		RetransmitMult: max(0, c.RetransmitMult),
		UserGossip:     hasBroadcasts(c),
		UserPings:      (&program{config: c}).Wants(swim.NoticePong),
		PacketRoom:     c.packetRoom(),
		Reclaim:        period(c.DeadNodeReclaimTime),

		PushPullInterval: period(c.PushPullInterval),
		StateRepairs:     isSerf,
		PushPullNodes:    positive(c.PushPullNodes, defaultPushPullNodes),

		HealInterval: min(unlessOff(c.HealInterval, defaultHealInterval), longestHeal),
		HealFor:      positive(c.HealTimeout, defaultHealTimeout),
	}
	_, params.AlwaysCompare = c.Delegate.(StateDigester)
	if params.GossipNodes == 0 {
		params.GossipInterval = 0 // or the protocol would wake up for nothing
	}
	// Without probing, SuspicionTimes computes with an interval of 1 s. It multiplies by
	// SuspicionMaxMult after the division by 1000, so this may be 1000 times larger.
	room := int64(suspicionRoom / cmp.Or(params.ProbeInterval, time.Second))
	params.SuspicionMult = int(min(int64(params.SuspicionMult), room))
	params.SuspicionMaxMult = int(min(int64(params.SuspicionMaxMult), 1000*(room/int64(params.SuspicionMult))))
	return params
}

// maxPacketOverhead returns the largest number of bytes in a packet that are not messages.
// Compression adds none, because it only replaces what it makes smaller.
func (c *Config) maxPacketOverhead(encrypted bool) int {
	n := wire.CompoundHeaderLen + wire.ChecksumLen
	if c.Label != "" {
		n += wire.LabelHeaderLen + len(c.Label)
	}
	switch {
	case !encrypted || !c.GossipVerifyOutgoing:
		return n
	case c.SealPolicy.load() == SealCompatible:
		return n + seal.OldOverhead(c.sealVersion())
	}
	return n + max(seal.OldOverhead(c.sealVersion()), seal.Overhead)
}

// packetSize returns the size in bytes of the largest packet to fill with gossip.
func (c *Config) packetSize() int {
	if c.Transport == nil {
		return min(c.udpBufferSize(), packet.UDPPayloadMax)
	}
	return c.udpBufferSize()
}

// packetRoom returns how many bytes of messages, each with 2 more for its length, fit
// into one packet to any member.
func (c *Config) packetRoom() int {
	return max(0, c.packetSize()-c.maxPacketOverhead(c.EncryptionEnabled()))
}

const (
	// aliveOverhead is the largest size of an alive message without name and metadata: its
	// length prefix, the keys of its map, an IPv6 address, and the longest form of each
	// number and length.
	aliveOverhead = 2 + 1 + 1 +
		(5 + 1 + 16) + // Addr
		(12 + 5) + // Incarnation
		(5 + 1) + // Meta
		(5 + 3) + // Node
		(5 + 3) + // Port
		(4 + 1 + 6) // Vsn
)

// checkName enforces Config.RequireNodeNames.
func (c *Config) checkName(name string) error {
	if c.RequireNodeNames && name == "" {
		return ErrNodeNameRequired
	}
	return nil
}

func (c *Config) bindPort() uint16 { return uint16(c.BindPort) }

// startupGrace returns the duration of inbox.Startup: the time to the first gossip or probe of hashicorp/memberlist,
// and a second at most.
func (c *Config) startupGrace() time.Duration {
	return min(c.GossipInterval, positive(c.ProbeInterval, time.Second), time.Second)
}

// flapHoldMult returns the longest hold, in FlapHolds: see Config.FlapHold.
func (c *Config) flapHoldMult() int {
	if c.FlapHold == 0 {
		return 2
	}
	return 20
}
