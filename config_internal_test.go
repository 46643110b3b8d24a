package memberlist

import (
	"errors"
	"math"
	"net"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
)

// The smallest UDPBufferSize that Validate accepts holds the alive message of this node,
// and not a byte more.
func TestSmallestUDPBufferSizeHoldsAnAliveMessage(t *testing.T) {
	for _, change := range []func(c *Config){
		func(c *Config) {},
		func(c *Config) { c.Name = strings.Repeat("n", 300) },
		func(c *Config) { c.Label = "label" },
		func(c *Config) { c.SecretKey = make([]byte, 32) },
		func(c *Config) { c.SecretKey, c.ProtocolVersion = make([]byte, 32), 1 },
	} {
		c := DefaultLANConfig()
		c.Name = "node"
		change(c)
		for c.UDPBufferSize = 1; c.Validate() != nil; c.UDPBufferSize++ {
		}
		framing := c.maxPacketOverhead(len(c.SecretKey) > 0)
		if got := c.UDPBufferSize - framing; got != aliveOverhead+len(c.Name) {
			t.Errorf("UDPBufferSize %d leaves %d bytes, want %d", c.UDPBufferSize, got, aliveOverhead+len(c.Name))
		}
	}
}

func TestPacketRoomCountsAllFraming(t *testing.T) {
	for _, test := range []struct {
		name   string
		change func(c *Config)
		want   int
	}{
		{"plain", func(c *Config) {}, 1400 - 2 - 5},
		{"zero size", func(c *Config) { c.UDPBufferSize = 0 }, 1400 - 2 - 5},
		{"label", func(c *Config) { c.Label = "abc" }, 1400 - 2 - 5 - 5},
		{"tiny", func(c *Config) { c.UDPBufferSize = 5 }, 0},
		{"negative", func(c *Config) { c.UDPBufferSize = -5 }, 1400 - 2 - 5},
		{"beyond UDP", func(c *Config) { c.UDPBufferSize = 10 << 20 }, 65507 - 2 - 5},
		{"custom transport", func(c *Config) { c.UDPBufferSize, c.Transport = 10<<20, struct{ Transport }{} }, 10<<20 - 2 - 5},
	} {
		c := DefaultLANConfig()
		test.change(c)
		if got := c.packetRoom(); got != test.want {
			t.Errorf("%s: %d, want %d", test.name, got, test.want)
		}
	}
}

func TestZeroThatCannotWorkMeansTheLANDefault(t *testing.T) {
	lan := DefaultLANConfig()
	want := lan.coreParams()
	got := (&Config{
		Name: lan.Name, BindPort: lan.BindPort, ProtocolVersion: lan.ProtocolVersion,
		// For these fields zero is a valid setting and does not mean the default.
		IndirectChecks: lan.IndirectChecks, RetransmitMult: lan.RetransmitMult, PushPullInterval: lan.PushPullInterval,
		ProbeInterval: lan.ProbeInterval, GossipInterval: lan.GossipInterval, GossipNodes: lan.GossipNodes,
		GossipToTheDeadTime: lan.GossipToTheDeadTime,
	}).coreParams()
	if got != want {
		t.Errorf("got %+v\nwant %+v", got, want)
	}

	zero := new(Config)
	if zero.bindAddr() != "0.0.0.0" {
		t.Errorf("zero Config: bind address = %q, want 0.0.0.0", zero.bindAddr())
	}
	if zero.tcpTimeout() != 10*time.Second {
		t.Errorf("zero Config: TCP timeout = %v, want 10s", zero.tcpTimeout())
	}
	if zero.handoffQueueDepth() != 1024 {
		t.Errorf("zero Config: handoff queue depth = %d, want 1024", zero.handoffQueueDepth())
	}
	if zero.dnsConfigPath() != "/etc/resolv.conf" {
		t.Errorf("zero Config: DNS configuration = %q, want /etc/resolv.conf", zero.dnsConfigPath())
	}
	if zero.queueCheckInterval() != 30*time.Second {
		t.Errorf("zero Config: queue check interval = %v, want 30s", zero.queueCheckInterval())
	}
	if zero.coreParams().PushPullNodes != 1 {
		t.Errorf("zero Config: PushPullNodes = %d, want 1", zero.coreParams().PushPullNodes)
	}
	if (&Config{EnableCompression: true}).compression() != "lzw" {
		t.Errorf("zero Config: EnableCompression selects %q, want lzw", (&Config{EnableCompression: true}).compression())
	}
}

func TestZeroThatCanWorkIsKept(t *testing.T) {
	p := new(Config).coreParams()
	for name, d := range map[string]time.Duration{
		"probeInterval": p.ProbeInterval, "gossipInterval": p.GossipInterval, "pushPullInterval": p.PushPullInterval,
		"gossipToDead": p.GossipToDead, "reclaim": p.Reclaim,
	} {
		if d != 0 {
			t.Errorf("%s = %v, want 0", name, d)
		}
	}
	if p.IndirectChecks != 0 || p.GossipNodes != 0 || p.RetransmitMult != 0 {
		t.Errorf("IndirectChecks = %d, GossipNodes = %d, RetransmitMult = %d; want 0 for each", p.IndirectChecks, p.GossipNodes, p.RetransmitMult)
	}
	if p.UserGossip || !p.StreamPings {
		t.Errorf("UserGossip = %v, StreamPings = %v; want false, true", p.UserGossip, p.StreamPings)
	}

	c := DefaultLANConfig()
	c.GossipNodes = 0
	if p := c.coreParams(); p.GossipInterval != 0 {
		t.Error("GossipNodes is 0, but gossip is still on")
	}
}

// H25: with a multiplier of zero, suspicions and probes would time out at once.
func TestZeroMultipliersGiveRealTimeouts(t *testing.T) {
	c := DefaultLANConfig()
	c.SuspicionMult, c.SuspicionMaxTimeoutMult, c.AwarenessMaxMultiplier, c.ProbeTimeout = 0, 0, 0, 0
	p := c.coreParams()
	k, shortest, longest := p.SuspicionTimes(10)
	if k != 2 || shortest != 4*time.Second || longest != 24*time.Second {
		t.Errorf("suspicions last %v to %v with %d confirmations", shortest, longest, k)
	}
	if p.AwarenessMax != 8 || p.ProbeTimeout != 500*time.Millisecond {
		t.Errorf("health scores stay below %d, acks are awaited for %v", p.AwarenessMax, p.ProbeTimeout)
	}
}

// The program may set fields after Create, when Validate no longer checks them.
func TestCoreParamsAreNeverNegative(t *testing.T) {
	p := (&Config{
		TCPTimeout: -1, IndirectChecks: -1, RetransmitMult: -1, SuspicionMult: -1, SuspicionMaxTimeoutMult: -1,
		PushPullInterval: -1, ProbeInterval: -1, ProbeTimeout: -1, AwarenessMaxMultiplier: -1, GossipInterval: -1,
		GossipNodes: -1, GossipToTheDeadTime: -1, UDPBufferSize: math.MinInt, DeadNodeReclaimTime: -1,
	}).coreParams()
	v := reflect.ValueOf(p)
	for i := range v.NumField() {
		if f := v.Field(i); f.CanInt() && f.Int() < 0 {
			t.Errorf("%s = %d, want 0 or more", v.Type().Field(i).Name, f.Int())
		}
	}
}

func TestCoreParamsReadTheConfigLive(t *testing.T) {
	c := DefaultLANConfig()
	c.DisableTcpPings, c.Delegate, c.DelegateProtocolMax, c.DelegateProtocolVersion = true, struct{ Delegate }{}, 3, 2
	p := c.coreParams()
	if p.StreamPings {
		t.Error("StreamPings is on despite DisableTcpPings")
	}
	if !p.UserGossip {
		t.Error("UserGossip is off despite a Delegate")
	}
	if p.DelegateMax != 3 || p.DelegateVersion != 2 || p.DelegateMin != 0 {
		t.Errorf("DelegateMax = %d, DelegateVersion = %d, DelegateMin = %d; want 3, 2, 0", p.DelegateMax, p.DelegateVersion, p.DelegateMin)
	}
}

func TestSuspicionTimesDoNotOverflow(t *testing.T) {
	for _, c := range []Config{
		{SuspicionMult: math.MaxInt}, {SuspicionMaxTimeoutMult: math.MaxInt}, {ProbeInterval: math.MaxInt64},
		{SuspicionMult: math.MaxInt, SuspicionMaxTimeoutMult: math.MaxInt, ProbeInterval: math.MaxInt64},
	} {
		p := c.coreParams()
		for _, n := range []int{1, 100, 1 << 18} {
			_, shortest, longest := p.SuspicionTimes(n)
			if shortest < 4*time.Second || longest < shortest {
				t.Errorf("%d × %d × %v for %d members: %v to %v", p.SuspicionMult, p.SuspicionMaxMult, p.ProbeInterval, n, shortest, longest)
			}
		}
	}
}

func TestGossipMayBeSwitchedOffWhileRunning(t *testing.T) {
	for name, off := range map[string]func(c *Config){
		"GossipNodes":    func(c *Config) { c.GossipNodes = 0 },
		"GossipInterval": func(c *Config) { c.GossipInterval = 0 },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				network := new(MockNetwork)
				c := testConfig(network, "a")
				c.Delegate = msgFunc(func([]byte) {}) // makes gossip go on without updates
				a, b := start(t, c), start(t, testConfig(network, "b"))
				join(t, a, b)
				time.Sleep(time.Second)
				synctest.Wait()                                       // driver.Run may have woken at the same instant
				a.driver.Step(func(*core.Core, time.Time) { off(c) }) // between two reads by driver.Run
				time.Sleep(10 * time.Second)
				if n := a.NumMembers(); n != 2 {
					t.Errorf("%d members", n)
				}
			})
		})
	}
}

// The simulations of internal/swim run with the settings that programs get.
func TestCoreParamsOfTheLANDefault(t *testing.T) {
	p := DefaultLANConfig().coreParams()
	p.Name = ""
	p.FlaggedIncarnation = 0 // simulations count from 1; the first number matters only to v0.7.0
	if p != swim.LAN() {
		t.Errorf("DefaultLANConfig gives %+v, simulations run with %+v", p, swim.LAN())
	}
}

func TestHideRestartsKeepsWhatTheProgramSets(t *testing.T) {
	const s = time.Second
	nothing := func(*Config) {}
	for name, tt := range map[string]struct {
		before, after   func(*Config)
		tolerance, hold time.Duration
	}{
		"defaults":         {nothing, nothing, 4 * s, 0},
		"a later interval": {nothing, func(c *Config) { c.ProbeInterval = s / 10 }, 4 * s / 10, 0},
		"no probing first": {func(c *Config) { c.ProbeInterval = 0 }, func(c *Config) { c.ProbeInterval = 2 * s }, 8 * s, 0},
		"set before":       {func(c *Config) { c.RestartTolerance, c.FlapHold = s, 9*s }, nothing, s, 9 * s},
		"reset afterwards": {nothing, func(c *Config) { c.RestartTolerance, c.FlapHold = 0, 0 }, 0, defaultFlapHold},
	} {
		c := DefaultLANConfig()
		tt.before(c)
		c.HideRestarts()
		tt.after(c)
		c = c.Clone()
		c.HideRestarts()
		if p := c.coreParams(); p.RestartTolerance != tt.tolerance || p.FlapHold != tt.hold {
			t.Errorf("%s: RestartTolerance %v, FlapHold %v", name, p.RestartTolerance, p.FlapHold)
		}
	}
	(*Config)(nil).HideRestarts()
}

func TestSizeErrorsMatchAndCount(t *testing.T) {
	if err := metaTooLarge(513); !errors.Is(err, ErrMetaTooLarge) ||
		err.Error() != "memberlist: node metadata is longer than the limit: 513 bytes, at most 512" {
		t.Error(err)
	}
	if err := reason.MessageTooLarge(7, 5); !errors.Is(err, ErrMessageTooLarge) ||
		err.Error() != "memberlist: message too large: 7 bytes, at most 5" {
		t.Error(err)
	}
}

func TestStatusSaysWhyThereIsNoQuickDetection(t *testing.T) {
	for _, tt := range []struct {
		witnessing swim.Witnessing
		goos, want string
		inString   bool
	}{
		{swim.Witnessed, "linux", "", false},
		{swim.WiresOff, "windows", "no wires", false},
		{swim.WiresNotOpen, "linux", "not open yet", false},
		{swim.Witnessed, "windows", "Windows resets", true},
		{swim.WiresProxied, "linux", "a proxy", true},
		{swim.WiresFromElsewhere, "darwin", "another address", true},
		{swim.TooFewWithWires, "linux", "too few", true},
	} {
		s := Status{NoQuickDetection: noQuickDetection(tt.witnessing, tt.goos)}
		if got := s.NoQuickDetection; !strings.Contains(got, tt.want) || (got == "") != (tt.want == "") || strings.Contains(s.String(), "quick") != tt.inString {
			t.Errorf("%+v: %q, in one line %q", tt, got, s)
		}
	}
}

func TestNumberOfWires(t *testing.T) {
	for _, tc := range []struct {
		transport Transport
		set, want int
	}{{nil, 0, 2}, {new(NetTransport), 0, 2}, {new(MockTransport), 0, 0}, {new(MockTransport), 1, 1}, {nil, -1, 0}, {nil, 5, 4}} {
		c := DefaultLANConfig()
		c.Transport, c.Wires = tc.transport, tc.set
		if got := c.wires(); got != tc.want {
			t.Errorf("Wires %d with %T means %d, want %d", tc.set, tc.transport, got, tc.want)
		}
	}
}

func TestMistakesThatCreateTolerates(t *testing.T) {
	for name, change := range map[string]func(*Config){
		"an unspecified address": func(c *Config) { c.AdvertiseAddr = "0.0.0.0" },
		"a negative buffer":      func(c *Config) { c.UDPBufferSize = -1 },
		"a network without mask": func(c *Config) { c.CIDRsAllowed = []net.IPNet{{IP: net.IPv4(10, 0, 0, 0)}} },
	} {
		c := DefaultLANConfig()
		c.Name = "a"
		change(c)
		if v := c.check(); len(v.tolerated) != 1 || len(v.fatal) > 0 {
			t.Errorf("%s: %v, of which %v are fatal", name, v.errs, v.fatal)
		}
	}
}

func TestSealRequiredAloneProtectsAChannel(t *testing.T) {
	for policy, want := range map[SealPolicy]bool{SealCompatible: false, SealRequired: true} {
		c := &Config{GossipVerifyOutgoing: true}
		c.Keyring, _ = NewKeyring(nil, make([]byte, 16))
		c.SealPolicy = policy
		if (&Channel{config: c}).Encrypted() != want {
			t.Errorf("%v: Encrypted is %v", policy, !want)
		}
	}
}
