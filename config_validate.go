package memberlist

import (
	"crypto/ed25519"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/resolve"
	"github.com/swimguard/memberlist/internal/shell/identity"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// Validate returns everything about the Config that Create would refuse: one *ConfigError
// for each complaint, joined by errors.Join. Each names the field, its value and what is
// allowed, or has the text of hashicorp/memberlist. Validate changes nothing and opens nothing, so Create may still fail with a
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
	v.complainVerbatim(field, value, "memberlist: "+format, args...)
}

// complainVerbatim is complain without the prefix, for the texts of v0.7.0.
func (v *validator) complainVerbatim(field string, value any, format string, args ...any) {
	v.errs = append(v.errs, &ConfigError{Field: field, Value: value, Err: fmt.Errorf(format, args...)})
}

func (v *validator) versions() {
	c := v.c
	const must = "Must be in range: [%d, %d]"
	if p := c.ProtocolVersion; p < ProtocolVersionMin {
		v.complainVerbatim("ProtocolVersion", p, "protocol version '%d' too low. "+must, p, ProtocolVersionMin, ProtocolVersionMax)
	} else if p > ProtocolVersionMax {
		v.complainVerbatim("ProtocolVersion", p, "protocol version '%d' too high. "+must, p, ProtocolVersionMin, ProtocolVersionMax)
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
		v.complainVerbatim("SecretKey", nil, "%w", err)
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
		v.complainVerbatim("Logger", nil, "cannot specify both LogOutput and Logger"+choose)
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
		v.complainVerbatim("Label", c.Label, "could not use %q as a label: too long", c.Label)
	}
}

func (v *validator) identity() {
	id := v.c.Identity
	if id == nil {
		return
	}
	own := wire.Credential{Key: id.publicKey(), Certificate: id.Certificate}
	switch {
	case own.Key == nil:
		v.complain("Identity", nil, "Identity.Key is not an Ed25519 key; IdentityFile makes one")
	case slices.ContainsFunc(id.Authorities, func(key ed25519.PublicKey) bool { return len(key) != ed25519.PublicKeySize }):
		v.complain("Identity", nil, "each of Identity.Authorities must be an Ed25519 public key of %d bytes", ed25519.PublicKeySize)
	case len(id.Certificate) == 0:
		if id.Require && len(id.Authorities) > 0 {
			v.complain("Identity", nil, "Identity.Require with Authorities needs a Certificate: see SignMember")
		}
	case len(id.Certificate) != wire.CertificateLen:
		v.complain("Identity", nil, "Identity.Certificate has %d bytes, and SignMember returns %d", len(id.Certificate), wire.CertificateLen)
	case len(id.Authorities) > 0 && !identity.Certified(id.Authorities, []byte(v.c.Label), []byte(v.c.Name), own):
		v.complain("Identity", nil, "Identity.Certificate is not from one of the Authorities, or not for the name %q, the label %q and this key", v.c.Name, v.c.Label)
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
				v.complainVerbatim("AdvertiseAddr", a, "failed to get final advertise address: failed to parse advertise address %q", a)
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

// shortestTime is below every useful duration, and above most numbers that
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
		{"PauseTolerance", c.PauseTolerance},
		{"HealTimeout", c.HealTimeout},
		// A negative value switches these off.
		{"ProbeHistory", max(0, c.ProbeHistory)},
		{"FlapHold", max(0, c.FlapHold)},
		{"HealInterval", max(0, c.HealInterval)},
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
		v.complain("CompressionAlgorithm", algo, `unknown CompressionAlgorithm "%s"`, algo)
	}
}
