package memberlist

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"net/netip"
	"os"
	"time"

	"github.com/swimguard/memberlist/internal/resolve"
	"github.com/swimguard/memberlist/internal/seal"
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
		UDPBufferSize:           defaultUDPBufferSize,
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
	defaultUDPBufferSize           = 1400
	defaultQueueCheckInterval      = 30 * time.Second
	defaultPushPullNodes           = 1
	defaultWires                   = 2
	defaultHealInterval            = 30 * time.Second
	defaultFlapHold                = 30 * time.Second
	defaultProbeHistory            = 10 * time.Minute
	defaultHealTimeout             = 72 * time.Hour
)

// Validate returns everything about the Config that Create would refuse: one *ConfigError
// for each complaint, joined by errors.Join. Each names the field, its value and what is
// allowed. Validate changes nothing and opens nothing, so Create may still fail with a
// valid Config, for example because a port is taken.
func (c *Config) Validate() error {
	if c == nil {
		return &ConfigError{Field: "Config", Err: errors.New("memberlist: Config is nil")}
	}
	v := validator{c: c}
	v.versions()
	v.secrets()
	v.sealing()
	v.logs()
	v.names()
	v.identity()
	v.addresses()
	v.timing()
	v.numbers()
	v.compression()
	return errors.Join(v.errs...)
}

// validator collects the complaints of its methods, each of which checks some fields.
type validator struct {
	c    *Config
	errs []error
}

// complain adds a complaint about a field. A value that must stay secret is passed as
// nil.
func (v *validator) complain(field string, value any, format string, args ...any) {
	v.errs = append(v.errs, &ConfigError{Field: field, Value: value, Err: fmt.Errorf(format, args...)})
}

func (v *validator) versions() {
	c := v.c
	const must = "Must be in range: [%d, %d]"
	if p := c.ProtocolVersion; p < ProtocolVersionMin {
		v.complain("ProtocolVersion", p, "protocol version '%d' too low. "+must, p, ProtocolVersionMin, ProtocolVersionMax)
	} else if p > ProtocolVersionMax {
		v.complain("ProtocolVersion", p, "protocol version '%d' too high. "+must, p, ProtocolVersionMin, ProtocolVersionMax)
	}
	if d := c.DelegateProtocolVersion; d < c.DelegateProtocolMin || d > c.DelegateProtocolMax {
		v.complain("DelegateProtocolVersion", d, "DelegateProtocolVersion %d is outside the range of DelegateProtocolMin to DelegateProtocolMax: [%d, %d]",
			d, c.DelegateProtocolMin, c.DelegateProtocolMax)
	}
}

func (v *validator) secrets() {
	key := v.c.SecretKey
	if len(key) == 0 {
		return
	}
	if v.c.KeySource != nil {
		v.complain("SecretKey", nil, "SecretKey and KeySource exclude each other; keys for the case that KeySource fails at the start belong in Keyring")
	}
	if err := ValidateKey(key); err != nil {
		// No value: a key with a mistake in it is a secret, too.
		v.complain("SecretKey", nil, "SecretKey of %d bytes: %w", len(key), err)
	}
}

func (v *validator) sealing() {
	switch c := v.c; {
	case c.SealPolicy > SealRequired:
		v.complain("SealPolicy", c.SealPolicy, "%v is none of SealCompatible, SealPreferred and SealRequired", c.SealPolicy)
	case c.SealPolicy < SealRequired:
	case !c.willHaveKeys():
		v.complain("SealPolicy", c.SealPolicy, "SealRequired needs a key")
	case !c.GossipVerifyIncoming || !c.GossipVerifyOutgoing:
		v.complain("SealPolicy", c.SealPolicy, "SealRequired needs GossipVerifyIncoming and GossipVerifyOutgoing")
	}
}

// willHaveKeys reports whether the Keyring has a key after Create.
func (c *Config) willHaveKeys() bool {
	return c.EncryptionEnabled() || len(c.SecretKey) > 0 || c.KeySource != nil
}

func (v *validator) logs() {
	c := v.c
	const choose = "; please choose a single log configuration setting"
	if c.LogOutput != nil && c.Logger != nil {
		v.complain("Logger", nil, "cannot specify both LogOutput and Logger"+choose)
	}
	if c.Slog != nil && c.Logger != nil {
		v.complain("Slog", nil, "cannot specify both Slog and Logger"+choose)
	}
	if c.Slog != nil && c.LogOutput != nil {
		v.complain("Slog", nil, "cannot specify both Slog and LogOutput"+choose)
	}
}

func (v *validator) names() {
	c := v.c
	if c.Name == "" {
		v.complain("Name", "", "Name is empty: every member needs a name of its own, 1 to %d bytes", swim.MaxNameLen)
	} else if len(c.Name) > swim.MaxNameLen {
		v.complain("Name", c.Name, "Name of %d bytes is too long: at most %d", len(c.Name), swim.MaxNameLen)
	}
	if len(c.Label) > LabelMaxSize {
		v.complain("Label", c.Label, "could not use %q as a label: too long: %d bytes, at most %d", c.Label, len(c.Label), LabelMaxSize)
	}
}

func (v *validator) addresses() {
	c := v.c
	v.port("BindPort", c.BindPort)
	v.port("AdvertisePort", c.AdvertisePort)
	if c.Transport == nil {
		// A custom transport gives these texts a meaning of its own, or none.
		if _, err := resolve.ParseIP(c.bindAddr()); err != nil {
			v.complain("BindAddr", c.BindAddr, "BindAddr %q is not an IP address", c.BindAddr)
		}
		if a := c.AdvertiseAddr; a != "" {
			ip, err := netip.ParseAddr(a)
			if err != nil {
				v.complain("AdvertiseAddr", a, "AdvertiseAddr %q is not an IP address", a)
			} else if ip.IsUnspecified() || ip.Zone() != "" {
				v.complain("AdvertiseAddr", a, "AdvertiseAddr %q is not an address at which others can reach this node", a)
			}
		}
	}
	for _, n := range c.CIDRsAllowed {
		if len(n.IP) == 0 || len(n.IP) != len(n.Mask) {
			v.complain("CIDRsAllowed", n, "CIDRsAllowed contains %q, which is not a network such as 10.0.0.0/8", n.String())
		}
	}
}

func (v *validator) port(field string, port int) {
	if port < 0 || port > 65535 {
		v.complain(field, port, "%s %d is not a port: must be 0 to 65535", field, port)
	}
}

// shortestTime is below every duration that somebody would choose, and above most numbers that
// have lost their unit.
const shortestTime = 10 * time.Microsecond

func (v *validator) timing() {
	c := v.c
	for _, f := range []struct {
		field string
		value time.Duration
	}{
		{"TCPTimeout", c.TCPTimeout},
		{"PushPullInterval", c.PushPullInterval},
		{"ProbeInterval", c.ProbeInterval},
		{"ProbeTimeout", c.ProbeTimeout},
		{"GossipInterval", c.GossipInterval},
		{"GossipToTheDeadTime", c.GossipToTheDeadTime},
		{"DeadNodeReclaimTime", c.DeadNodeReclaimTime},
		{"RestartTolerance", c.RestartTolerance},
		{"QueueCheckInterval", c.QueueCheckInterval},
		// These may be negative.
		{"PauseTolerance", max(0, c.PauseTolerance)},
		{"ProbeHistory", max(0, c.ProbeHistory)},
		{"FlapHold", max(0, c.FlapHold)},
		{"HealInterval", max(0, c.HealInterval)},
		{"HealTimeout", max(0, c.HealTimeout)},
	} {
		if f.value < 0 {
			v.complain(f.field, f.value, "%s %v is negative: must be 0 or more", f.field, f.value)
		} else if f.value > 0 && f.value < shortestTime {
			v.complain(f.field, f.value, "%s %v is too short; is the unit missing, such as time.Second?", f.field, f.value)
		}
	}
}

func (v *validator) numbers() {
	c := v.c
	for _, f := range []struct {
		field string
		value int
	}{
		{"IndirectChecks", c.IndirectChecks},
		{"RetransmitMult", c.RetransmitMult},
		{"SuspicionMult", c.SuspicionMult},
		{"SuspicionMaxTimeoutMult", c.SuspicionMaxTimeoutMult},
		{"AwarenessMaxMultiplier", c.AwarenessMaxMultiplier},
		{"GossipNodes", c.GossipNodes},
		{"HandoffQueueDepth", c.HandoffQueueDepth},
	} {
		if f.value < 0 {
			v.complain(f.field, f.value, "%s %d is negative: must be 0 or more", f.field, f.value)
		}
	}
	if b := c.UDPBufferSize; b < 0 {
		v.complain("UDPBufferSize", b, "UDPBufferSize %d is negative: must be 0 or more", b)
	} else if need := c.maxPacketOverhead(c.willHaveKeys()) + aliveOverhead + c.Identity.overhead() + len(c.Name); c.packetSize() < need {
		v.complain("UDPBufferSize", b, "UDPBufferSize %d is too small to hold anything: with this Name, Label and encryption must be at least %d",
			c.packetSize(), need)
	}
}

func (v *validator) compression() {
	switch algo := v.c.CompressionAlgorithm; algo {
	case "", CompressionAlgorithmLZW, CompressionAlgorithmSnappy:
	default:
		v.complain("CompressionAlgorithm", algo, `memberlist: unknown CompressionAlgorithm "%s"`, algo)
	}
}

// The methods below return a setting with its default in place of zero. This package
// calls them at each use, because programs change the fields at run time. A value that
// Validate would refuse counts as zero.

func (c *Config) bindAddr() string            { return cmp.Or(c.BindAddr, defaultBindAddr) }
func (c *Config) tcpTimeout() time.Duration   { return positive(c.TCPTimeout, defaultTCPTimeout) }
func (c *Config) probeTimeout() time.Duration { return positive(c.ProbeTimeout, defaultProbeTimeout) }
func (c *Config) handoffQueueDepth() int {
	return positive(c.HandoffQueueDepth, defaultHandoffQueueDepth)
}
func (c *Config) udpBufferSize() int    { return positive(c.UDPBufferSize, defaultUDPBufferSize) }
func (c *Config) dnsConfigPath() string { return cmp.Or(c.DNSConfigPath, defaultDNSConfigPath) }
func (c *Config) pushPullNodes() int    { return positive(c.PushPullNodes, defaultPushPullNodes) }
func (c *Config) queueCheckInterval() time.Duration {
	return positive(c.QueueCheckInterval, defaultQueueCheckInterval)
}

func (c *Config) compressionAlgorithm() CompressionAlgorithm {
	return cmp.Or(c.CompressionAlgorithm, CompressionAlgorithmLZW)
}

// healInterval returns zero when healing is switched off, by a negative value.
func (c *Config) healInterval() time.Duration {
	return max(0, cmp.Or(c.HealInterval, defaultHealInterval))
}

// flapHold returns zero when damping is switched off, by a negative value.
func (c *Config) flapHold() time.Duration { return max(0, cmp.Or(c.FlapHold, defaultFlapHold)) }

func (c *Config) usesNetTransport() bool {
	_, ok := c.Transport.(*NetTransport)
	return ok || c.Transport == nil
}

// wires returns how many wires this node opens.
func (c *Config) wires() int {
	if c.Wires == 0 && c.usesNetTransport() {
		return defaultWires
	}
	return min(max(0, c.Wires), swim.MaxWires)
}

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
	p := swim.Params{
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
		ProbeHistory:   max(0, cmp.Or(c.ProbeHistory, defaultProbeHistory)),
		IndirectChecks: max(0, c.IndirectChecks),
		StreamPings:    !c.DisableTcpPings,
		AwarenessMax:   positive(c.AwarenessMaxMultiplier, defaultAwarenessMaxMultiplier),

		PauseTolerance: period(c.PauseTolerance), FlapHold: period(c.flapHold()), ConfirmNewcomers: c.ConfirmNewcomers,

		Wires: c.wires(), RestartTolerance: period(c.RestartTolerance), FlaggedIncarnation: flaggedIncarnation,

		SuspicionMult:    positive(c.SuspicionMult, defaultSuspicionMult),
		SuspicionMaxMult: positive(c.SuspicionMaxTimeoutMult, defaultSuspicionMaxTimeoutMult),

		GossipInterval: period(c.GossipInterval),
		GossipNodes:    max(0, c.GossipNodes),
		GossipToDead:   period(c.GossipToTheDeadTime),
		RetransmitMult: max(0, c.RetransmitMult),
		UserGossip:     c.Delegate != nil,
		PacketRoom:     c.packetRoom(),
		Reclaim:        period(c.DeadNodeReclaimTime),

		PushPullInterval: period(c.PushPullInterval),
		PushPullNodes:    c.pushPullNodes(),

		HealInterval: min(c.healInterval(), longestHeal),
		HealFor:      positive(c.HealTimeout, defaultHealTimeout),
	}
	_, p.AlwaysCompare = c.Delegate.(StateDigester)
	if p.GossipNodes == 0 {
		p.GossipInterval = 0 // or the protocol would wake up for nothing
	}
	// Without probing, SuspicionTimes computes with an interval of 1 s. It multiplies by
	// SuspicionMaxMult after the division by 1000, so this may be 1000 times larger.
	room := int64(suspicionRoom / cmp.Or(p.ProbeInterval, time.Second))
	p.SuspicionMult = int(min(int64(p.SuspicionMult), room))
	p.SuspicionMaxMult = int(min(int64(p.SuspicionMaxMult), 1000*(room/int64(p.SuspicionMult))))
	return p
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
		return n + sealOverhead(c.sealVersion())
	}
	return n + max(sealOverhead(c.sealVersion()), seal.Overhead)
}

// packetSize returns the size in bytes of the largest packet to fill with gossip.
func (c *Config) packetSize() int {
	if c.Transport == nil {
		return min(c.udpBufferSize(), udpPayloadMax)
	}
	return c.udpBufferSize()
}

// packetRoom returns how many bytes of messages, each with 2 more for its length, fit
// into one packet to any member.
func (c *Config) packetRoom() int {
	return max(0, c.packetSize()-c.maxPacketOverhead(c.EncryptionEnabled()))
}

// sealVersion returns which of the encryption versions 0 and 1 this node sends. Receivers
// understand both.
func (c *Config) sealVersion() uint8 {
	if c.ProtocolVersion == 1 {
		return sealPadded
	}
	return sealUnpadded
}

const (
	// udpPayloadMax is what one UDP datagram over IPv4 carries: 65535 less 20
	// bytes of IP and 8 of UDP header.
	udpPayloadMax = 65535 - 20 - 8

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
