package memberlist_test

import (
	"errors"
	"io"
	"log"
	"log/slog"
	"net"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	metrics "github.com/hashicorp/go-metrics"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/nodetest"
)

// defaults holds the fields of a Config that are not zero, by name.
type defaults map[string]any

func TestDefaultsOfTheThreeProfiles(t *testing.T) {
	hostname, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	lan := defaults{
		"Name": hostname, "BindAddr": "0.0.0.0", "BindPort": 7946, "AdvertisePort": 7946,
		"ProtocolVersion": uint8(2), "TCPTimeout": 10 * time.Second, "IndirectChecks": 3, "RetransmitMult": 4,
		"SuspicionMult": 4, "SuspicionMaxTimeoutMult": 6, "PushPullInterval": 30 * time.Second,
		"ProbeInterval": time.Second, "ProbeTimeout": 500 * time.Millisecond, "AwarenessMaxMultiplier": 8,
		"GossipInterval": 200 * time.Millisecond, "GossipNodes": 3, "GossipToTheDeadTime": 30 * time.Second,
		"GossipVerifyIncoming": true, "GossipVerifyOutgoing": true, "EnableCompression": true,
		"DNSConfigPath": "/etc/resolv.conf", "HandoffQueueDepth": 1024, "UDPBufferSize": 1400,
		"QueueCheckInterval": 30 * time.Second,
	}
	but := func(changes defaults) defaults {
		d := make(defaults)
		for field, value := range lan {
			d[field] = value
		}
		for field, value := range changes {
			d[field] = value
		}
		return d
	}
	for _, profile := range []struct {
		name string
		make func() *memberlist.Config
		want defaults
	}{
		{"LAN", memberlist.DefaultLANConfig, lan},
		{"WAN", memberlist.DefaultWANConfig, but(defaults{
			"TCPTimeout": 30 * time.Second, "SuspicionMult": 6, "PushPullInterval": 60 * time.Second,
			"ProbeInterval": 5 * time.Second, "ProbeTimeout": 3 * time.Second, "GossipInterval": 500 * time.Millisecond,
			"GossipNodes": 4, "GossipToTheDeadTime": 60 * time.Second,
		})},
		{"Local", memberlist.DefaultLocalConfig, but(defaults{
			"TCPTimeout": time.Second, "IndirectChecks": 1, "RetransmitMult": 2, "SuspicionMult": 3,
			"PushPullInterval": 15 * time.Second, "ProbeTimeout": 200 * time.Millisecond,
			"GossipInterval": 100 * time.Millisecond, "GossipToTheDeadTime": 15 * time.Second,
		})},
	} {
		c := profile.make()
		v := reflect.ValueOf(*c)
		exported := 0
		for i := range v.NumField() {
			field := v.Type().Field(i)
			if !field.IsExported() {
				continue
			}
			exported++
			got := v.Field(i).Interface()
			if want, ok := profile.want[field.Name]; ok && got != want {
				t.Errorf("%s: %s = %v, want %v", profile.name, field.Name, got, want)
			} else if !ok && !v.Field(i).IsZero() {
				t.Errorf("%s: %s = %v, want the zero value", profile.name, field.Name, got)
			}
		}
		if exported != 48 {
			t.Errorf("Config has %d exported fields; programs that walk them know 48", exported)
		}
		if additions := v.FieldByName("extraConfig"); !additions.IsZero() {
			t.Errorf("%s: additions must default to zero: %+v", profile.name, additions)
		}
		if err := c.Validate(); err != nil {
			t.Errorf("%s: %v", profile.name, err)
		}
		if profile.make() == c {
			t.Errorf("%s: two calls share a Config", profile.name)
		}
	}
}

func TestValidateNamesFieldValueAndRange(t *testing.T) {
	logger := log.New(io.Discard, "", 0)
	_, v4, _ := net.ParseCIDR("10.0.0.0/8")
	for _, test := range []struct {
		change func(c *memberlist.Config)
		field  string
		want   string
	}{
		{func(c *memberlist.Config) { c.ProtocolVersion = 0 }, "ProtocolVersion",
			"protocol version '0' too low. Must be in range: [1, 5]"},
		{func(c *memberlist.Config) { c.ProtocolVersion = 6 }, "ProtocolVersion",
			"protocol version '6' too high. Must be in range: [1, 5]"},
		{func(c *memberlist.Config) { c.DelegateProtocolVersion = 3 }, "DelegateProtocolVersion",
			"memberlist: DelegateProtocolVersion 3 is outside the range of DelegateProtocolMin to DelegateProtocolMax: [0, 0]"},
		{func(c *memberlist.Config) { c.SecretKey = []byte("short") }, "SecretKey",
			"key size must be 16, 24 or 32 bytes"},
		{func(c *memberlist.Config) { c.Logger, c.LogOutput = logger, io.Discard }, "Logger",
			"cannot specify both LogOutput and Logger; please choose a single log configuration setting"},
		{func(c *memberlist.Config) { c.Slog, c.Logger = slog.Default(), logger }, "Slog",
			"memberlist: cannot specify both Slog and Logger; please choose a single log configuration setting"},
		{func(c *memberlist.Config) { c.Slog, c.LogOutput = slog.Default(), io.Discard }, "Slog",
			"memberlist: cannot specify both Slog and LogOutput; please choose a single log configuration setting"},
		{func(c *memberlist.Config) { c.Name = "" }, "Name",
			"memberlist: Name is empty: every member needs a name of its own, 1 to 1024 bytes"},
		{func(c *memberlist.Config) { c.Name = strings.Repeat("n", 1025) }, "Name",
			"memberlist: Name of 1025 bytes is too long: at most 1024"},
		{func(c *memberlist.Config) { c.Label = strings.Repeat("l", 256) }, "Label",
			`could not use "` + strings.Repeat("l", 256) + `" as a label: too long`},
		{func(c *memberlist.Config) { c.BindAddr = "localhost" }, "BindAddr", `memberlist: BindAddr "localhost" is not an IP address`},
		{func(c *memberlist.Config) { c.AdvertiseAddr = "1.2.3" }, "AdvertiseAddr", `failed to get final advertise address: failed to parse advertise address "1.2.3"`},
		{func(c *memberlist.Config) { c.AdvertiseAddr = "::" }, "AdvertiseAddr",
			`memberlist: AdvertiseAddr "::" is not an address at which others can reach this node`},
		{func(c *memberlist.Config) { c.AdvertiseAddr = "fe80::1%eth0" }, "AdvertiseAddr",
			`memberlist: AdvertiseAddr "fe80::1%eth0" is not an address at which others can reach this node`},
		{func(c *memberlist.Config) { c.BindPort = 65536 }, "BindPort", "memberlist: BindPort 65536 is not a port: must be 0 to 65535"},
		{func(c *memberlist.Config) { c.AdvertisePort = -1 }, "AdvertisePort", "memberlist: AdvertisePort -1 is not a port: must be 0 to 65535"},
		{func(c *memberlist.Config) { c.CIDRsAllowed = []net.IPNet{*v4, {}} }, "CIDRsAllowed",
			`memberlist: CIDRsAllowed contains "<nil>", which is not a network such as 10.0.0.0/8`},
		{func(c *memberlist.Config) { c.TCPTimeout = -1 }, "TCPTimeout", "memberlist: TCPTimeout -1ns is negative: must be 0 or more"},
		{func(c *memberlist.Config) { c.GossipInterval = 200 }, "GossipInterval", "memberlist: GossipInterval 200ns is too short; is the unit missing, such as time.Second?"},
		{func(c *memberlist.Config) { c.PauseTolerance = 2 }, "PauseTolerance", "memberlist: PauseTolerance 2ns is too short; is the unit missing, such as time.Second?"},
		{func(c *memberlist.Config) { c.FlapHold = 2 }, "FlapHold", "memberlist: FlapHold 2ns is too short; is the unit missing, such as time.Second?"},
		{func(c *memberlist.Config) { c.HealInterval = 2 }, "HealInterval", "memberlist: HealInterval 2ns is too short; is the unit missing, such as time.Second?"},
		{func(c *memberlist.Config) { c.PauseTolerance = -1 }, "PauseTolerance", "memberlist: PauseTolerance -1ns is negative: must be 0 or more"},
		{func(c *memberlist.Config) { c.HealTimeout = -1 }, "HealTimeout", "memberlist: HealTimeout -1ns is negative: must be 0 or more"},
		{func(c *memberlist.Config) { c.HealTimeout = 2 }, "HealTimeout", "memberlist: HealTimeout 2ns is too short; is the unit missing, such as time.Second?"},
		{func(c *memberlist.Config) { c.PushPullInterval = -time.Second }, "PushPullInterval", "memberlist: PushPullInterval -1s is negative: must be 0 or more"},
		{func(c *memberlist.Config) { c.ProbeInterval = -time.Second }, "ProbeInterval", "memberlist: ProbeInterval -1s is negative: must be 0 or more"},
		{func(c *memberlist.Config) { c.ProbeTimeout = -time.Second }, "ProbeTimeout", "memberlist: ProbeTimeout -1s is negative: must be 0 or more"},
		{func(c *memberlist.Config) { c.GossipInterval = -time.Second }, "GossipInterval", "memberlist: GossipInterval -1s is negative: must be 0 or more"},
		{func(c *memberlist.Config) { c.GossipToTheDeadTime = -time.Second }, "GossipToTheDeadTime", "memberlist: GossipToTheDeadTime -1s is negative: must be 0 or more"},
		{func(c *memberlist.Config) { c.DeadNodeReclaimTime = -time.Second }, "DeadNodeReclaimTime", "memberlist: DeadNodeReclaimTime -1s is negative: must be 0 or more"},
		{func(c *memberlist.Config) { c.QueueCheckInterval = -time.Second }, "QueueCheckInterval", "memberlist: QueueCheckInterval -1s is negative: must be 0 or more"},
		{func(c *memberlist.Config) { c.IndirectChecks = -1 }, "IndirectChecks", "memberlist: IndirectChecks -1 is negative: must be 0 or more"},
		{func(c *memberlist.Config) { c.RetransmitMult = -1 }, "RetransmitMult", "memberlist: RetransmitMult -1 is negative: must be 0 or more"},
		{func(c *memberlist.Config) { c.SuspicionMult = -1 }, "SuspicionMult", "memberlist: SuspicionMult -1 is negative: must be 0 or more"},
		{func(c *memberlist.Config) { c.SuspicionMaxTimeoutMult = -1 }, "SuspicionMaxTimeoutMult", "memberlist: SuspicionMaxTimeoutMult -1 is negative: must be 0 or more"},
		{func(c *memberlist.Config) { c.AwarenessMaxMultiplier = -1 }, "AwarenessMaxMultiplier", "memberlist: AwarenessMaxMultiplier -1 is negative: must be 0 or more"},
		{func(c *memberlist.Config) { c.GossipNodes = -1 }, "GossipNodes", "memberlist: GossipNodes -1 is negative: must be 0 or more"},
		{func(c *memberlist.Config) { c.HandoffQueueDepth = -1 }, "HandoffQueueDepth", "memberlist: HandoffQueueDepth -1 is negative: must be 0 or more"},
		{func(c *memberlist.Config) { c.UDPBufferSize = -1 }, "UDPBufferSize", "memberlist: UDPBufferSize -1 is negative: must be 0 or more"},
		{func(c *memberlist.Config) { c.UDPBufferSize = 40 }, "UDPBufferSize",
			"memberlist: UDPBufferSize 40 is too small to hold anything: with this Name, Label and encryption must be at least 87"},
		{func(c *memberlist.Config) { c.CompressionAlgorithm = "zip" }, "CompressionAlgorithm",
			`memberlist: unknown CompressionAlgorithm "zip"`},
	} {
		c := memberlist.DefaultLANConfig()
		c.Name = "node"
		test.change(c)
		err := c.Validate()
		if err == nil || err.Error() != test.want {
			t.Errorf("%s: got %q, want %q", test.field, err, test.want)
			continue
		}
		var ce *memberlist.ConfigError
		if !errors.As(err, &ce) || ce.Field != test.field {
			t.Errorf("%s: not a ConfigError for the field: %+v", test.field, ce)
		}
		if test.field == "SecretKey" && (ce.Value != nil || !errors.Is(err, memberlist.ValidateKey(c.SecretKey))) {
			t.Errorf("the error carries the key, or not its cause: %+v", ce)
		}
	}
}

func TestValidateReportsEverythingAtOnce(t *testing.T) {
	err := new(memberlist.Config).Validate()
	want := "protocol version '0' too low. Must be in range: [1, 5]\n" +
		"memberlist: Name is empty: every member needs a name of its own, 1 to 1024 bytes"
	if err == nil || err.Error() != want {
		t.Errorf("zero Config: got %q, want %q", err, want)
	}
	if err := (*memberlist.Config)(nil).Validate(); err == nil {
		t.Error("nil Config is valid")
	}
}

func TestValidateLeavesAddressesToACustomTransport(t *testing.T) {
	c := memberlist.DefaultLANConfig()
	c.Name, c.BindAddr, c.AdvertiseAddr = "node", "gateway", "node.dc1"
	c.Transport = struct{ memberlist.Transport }{}
	if err := c.Validate(); err != nil {
		t.Error(err)
	}
}

func TestBuildVsnArray(t *testing.T) {
	c := &memberlist.Config{ProtocolVersion: 3, DelegateProtocolMin: 4, DelegateProtocolMax: 6, DelegateProtocolVersion: 5}
	a := c.BuildVsnArray()
	if want := []uint8{1, 5, 3, 4, 6, 5}; !slices.Equal(a, want) {
		t.Errorf("got %v, want %v", a, want)
	}
	a[0] = 9
	if c.BuildVsnArray()[0] != 1 {
		t.Error("two calls share a slice")
	}
}

func TestIPAllowed(t *testing.T) {
	networks, err := memberlist.ParseCIDRs([]string{"10.0.0.0/8", "fd00::/8"})
	if err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		allowed []net.IPNet
		ip      net.IP
		want    string
	}{
		{nil, net.ParseIP("1.2.3.4"), ""},
		{[]net.IPNet{}, net.ParseIP("1.2.3.4"), ""},
		{nil, nil, ""},
		{networks, net.ParseIP("10.1.2.3"), ""},
		{networks, net.ParseIP("10.1.2.3").To4(), ""},
		{networks, net.ParseIP("fd12::1"), ""},
		{networks, net.ParseIP("11.1.2.3"), "11.1.2.3 is not allowed"},
		{networks, net.ParseIP("fe80::1"), "fe80::1 is not allowed"},
		{networks, nil, "<nil> is not allowed"},
		{networks[:1], net.ParseIP("fd12::1"), "fd12::1 is not allowed"},
		{[]net.IPNet{{}}, net.ParseIP("1.2.3.4"), "1.2.3.4 is not allowed"},
	} {
		c := &memberlist.Config{CIDRsAllowed: test.allowed}
		if got := nodetest.ErrorText(c.IPAllowed(test.ip)); got != test.want {
			t.Errorf("%v in %v: got %q, want %q", test.ip, test.allowed, got, test.want)
		}
		if got, want := c.IPMustBeChecked(), len(test.allowed) > 0; got != want {
			t.Errorf("%v: must be checked: %v", test.allowed, got)
		}
	}
}

func TestParseCIDRs(t *testing.T) {
	for _, test := range []struct {
		in   []string
		want []string
		err  string
	}{
		{nil, []string{}, ""},
		{[]string{}, []string{}, ""},
		{[]string{" 10.1.2.3/8 ", "fd00::/8"}, []string{"10.0.0.0/8", "fd00::/8"}, ""},
		{[]string{"10.0.0.0"}, []string{}, "1 error occurred:\n\t* invalid cidr: 10.0.0.0\n\n"},
		{[]string{"x", "10.0.0.0/8", ""}, []string{"10.0.0.0/8"}, "2 errors occurred:\n\t* invalid cidr: x\n\t* invalid cidr: \n\n"},
	} {
		got, err := memberlist.ParseCIDRs(test.in)
		if got == nil {
			t.Errorf("%q: nil slice", test.in)
		}
		texts := make([]string, 0, len(got))
		for _, n := range got {
			texts = append(texts, n.String())
		}
		if !slices.Equal(texts, test.want) || nodetest.ErrorText(err) != test.err {
			t.Errorf("%q: got %q, %q", test.in, texts, nodetest.ErrorText(err))
		}
		if err != nil {
			each := err.(interface{ Unwrap() []error }).Unwrap()
			if len(each)+len(got) != len(test.in) {
				t.Errorf("%q: unwraps to %d errors", test.in, len(each))
			}
		}
	}
}

func TestCloneSharesNothingThatTheOriginalCanChange(t *testing.T) {
	c := memberlist.DefaultLANConfig()
	c.SecretKey = make([]byte, 16)
	c.MetricLabels = []metrics.Label{{Name: "a", Value: "b"}}
	c.CIDRsAllowed, _ = memberlist.ParseCIDRs([]string{"10.0.0.0/8"})
	c.Keyring = new(memberlist.Keyring)
	c.PushPullNodes = 3
	clone := c.Clone()
	if !reflect.DeepEqual(c, clone) {
		t.Fatalf("got %+v\nwant %+v", clone, c)
	}
	if clone.Keyring != c.Keyring {
		t.Error("the keyring is not shared")
	}
	c.SecretKey[0], c.MetricLabels[0].Name, c.CIDRsAllowed[0].IP[0], c.CIDRsAllowed[0].Mask[0] = 1, "x", 1, 0
	c.BindPort = 1
	if clone.SecretKey[0] != 0 {
		t.Errorf("the clone changed with the original: SecretKey[0] = %d, want 0", clone.SecretKey[0])
	}
	if clone.MetricLabels[0].Name != "a" {
		t.Errorf("the clone changed with the original: metric label %q, want a", clone.MetricLabels[0].Name)
	}
	if clone.CIDRsAllowed[0].String() != "10.0.0.0/8" {
		t.Errorf("the clone changed with the original: CIDRsAllowed[0] = %s, want 10.0.0.0/8", clone.CIDRsAllowed[0].String())
	}
	if clone.BindPort != 7946 {
		t.Errorf("the clone changed with the original: BindPort = %d, want 7946", clone.BindPort)
	}

	// A nil slice stays nil, and an empty one stays empty.
	clone = (&memberlist.Config{CIDRsAllowed: []net.IPNet{}}).Clone()
	if clone.CIDRsAllowed == nil || clone.SecretKey != nil || clone.MetricLabels != nil {
		t.Errorf("cloned CIDRsAllowed = %#v, SecretKey = %#v, MetricLabels = %#v; want empty, nil, nil", clone.CIDRsAllowed, clone.SecretKey, clone.MetricLabels)
	}
	if (*memberlist.Config)(nil).Clone() != nil {
		t.Error("the clone of nil is not nil")
	}
}
